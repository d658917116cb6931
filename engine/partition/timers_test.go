package partition

import (
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/schema"
	"lockstep/engine/timer"
)

func TestSkippingATimersCallPausesTheTimers(t *testing.T) {
	c := openTest(t, newDisk(), defect)
	defer c.close()
	p := &bench{Partition: c.Partition, b: t}
	doc, _ := schema.Parse([]byte(`
tables: {t: {key: [id], columns: {id: {type: int}}}}
procedures: {purge: {steps: [{delete: {table: t, key: [1], optional: true}}]}}
schedules: {purge: {every: 1s, call: purge}}`))
	p.apply(entry.Encode(&entry.Format{TimeMillis: 1000, Version: engine.FormatTimers}))
	p.apply(entry.Encode(&entry.Schema{TimeMillis: 1000, Document: doc.Canonical()}))
	p.operate(2000, timer.RunSchedule("purge", 1000, 2000))
	if p.Fault() == nil {
		t.Fatal("the call has not halted the replica")
	}
	p.apply(skip(0, p.Fault()).Cmd)
	if a, _, err := p.Agenda(3000, 1); err != nil || p.Fault() != nil || !a.Summary.Paused || len(a.Schedules) > 0 {
		t.Errorf("after the skip: %+v, %v, fault %v", a, err, p.Fault())
	}
}
