package replay

import (
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/program"
	"lockstep/engine/timer"
)

const ticking = `
tables:
  runs: {columns: {due: {type: timestamp}, ends: {type: timestamp}}, key: [due], expires: ends}
  bells: {columns: {n: {type: int}}, key: [n]}
procedures:
  tick:
    steps:
      - insert: {table: runs, row: {due: tx.due, ends: "tx.due + duration('2s')"}}
      - later: {id: "'bell'", in: 1s, call: ring}
  ring:
    steps:
      - require: {expr: "true", code: broken}
      - insert: {table: bells, row: {n: tx.revision}}
schedules:
  second: {every: 1s, call: tick}
`

// recordedTimers records a schema with timers and five seconds of their work.
func recordedTimers(t *testing.T) []byte {
	n := newNode(t)
	n.apply(entry.Encode(&entry.Format{TimeMillis: n.now, Version: engine.NewestFormat}))
	n.record(true)
	n.schema(ticking)
	operate := func(op program.Typed) {
		n.counter++
		n.batch(entry.Item{ID: entry.ID{Session: 7, Counter: n.counter}, Proc: int32(op.Proc), Params: op.Params, Source: op.Source})
	}
	last := n.now
	for range 5 {
		n.now += 1000
		due := n.now / 1000 * 1000
		operate(timer.MakeCall("bell"))
		operate(timer.RunSchedule("second", last, due))
		operate(timer.RunSchedule("second", last, due)) // as after a failover
		operate(timer.Expire("runs", 10))
		last = due
	}
	return n.done()
}

func TestTimersAreRehearsed(t *testing.T) {
	raw := recordedTimers(t)
	report := replayOf(t, raw, Options{Schema: []byte(ticking)})
	if r := report.Rehearsal; !report.Equal || !r.Equal || r.Transactions != 20 {
		t.Errorf("the same schema: %+v", r)
	}
	r := replayOf(t, raw, Options{Schema: []byte(strings.Replace(ticking, `"true"`, `"false"`, 1))}).Rehearsal
	if r.Different != 4 || len(r.Outcomes) != 1 || r.Outcomes[0].Procedure != "timer.call" {
		t.Errorf("a call that aborts: %+v", r)
	}
}
