package engine_test

import (
	"fmt"
	"testing"

	"lockstep/engine"
	"lockstep/engine/timer"
)

const callErrorsSchema = `
tables:
  queue: {key: [id], columns: {id: {type: string}}}
procedures:
  greet: {steps: [{scan: {table: queue, as: all}}, {require: {expr: "size(all) == 0 || int(all[0].id) > 0", code: never}}]}
`

// newCallErrors returns a group whose calls quote a deleted row in their errors. One waits for its next attempt, and one has failed.
// The calls before them take a sweep more than one step.
func newCallErrors(t *testing.T, format uint32) *clinic {
	c := &clinic{quietGroup: &quietGroup{lab: newLab(t, format, callErrorsSchema)}, planted: map[string]string{}, waited: map[string]bool{}}
	c.pass(1)
	c.keepIDsFor(10 * eraseMinute)
	for i := range 2100 {
		c.do(`{"later": {"id": "'a%d'", "in": "1000d", "call": "greet"}}`, i)
	}
	row := c.plant("error of a call")
	c.put("queue", row)
	c.do(`{"later": {"id": "'waits'", "in": "1s", "call": "greet", "retry": {"attempts": 5, "after": "1h"}}}`)
	c.do(`{"later": {"id": "'failed'", "in": "1s", "call": "greet"}}`)
	c.millis += 2000
	for _, id := range []string{"waits", "failed"} {
		c.must(c.run("", timer.MakeCall(id)))
		c.wantIn(c.view().Timers().Call(id).Message, row)
	}
	c.remove("queue", row)
	return c
}

func TestAnErasureClearsTheErrorsOfDelayedCalls(t *testing.T) {
	for format, want := range map[uint32]string{engine.FormatTenants: "[error of a call]", engine.FormatSafety: "[]"} {
		c := newCallErrors(t, format)
		before := *c.view().Timers().Call("waits")
		c.serveUntilReady(c.begin())
		if left := fmt.Sprint(c.found()); left != want {
			t.Errorf("format %d leaves %s, want %s", format, left, want)
		}
		after := c.view().Timers().Call("waits")
		if after.Code != before.Code || after.AtMillis != before.AtMillis || after.Aborted != before.Aborted {
			t.Errorf("the call %+v became %+v", before, after)
		}
	}
}

func TestAForkWithoutHistoryHasNoErrorsOfDelayedCalls(t *testing.T) {
	for _, format := range []uint32{engine.FormatTenants, engine.FormatSafety} {
		c := newCallErrors(t, format)
		f := &forked{lab: c.lab, planted: c.planted}
		f.forkWithoutHistory(engine.Home{})
		if left := f.found(); left != nil {
			t.Errorf("the fork of format %d has %q", format, left)
		}
		f.wantIn(f.view().Timers().Call("waits").Message, "the details were erased")
	}
}
