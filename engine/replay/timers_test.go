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

const touching = `
tables:
  cells: {columns: {id: {type: int}, by: {type: string, default: "''"}}, key: [id]}
procedures:
  add: {steps: [{each: {in: "[1, 2, 3]", as: i, do: [{insert: {table: cells, row: {id: i}}}]}}]}
  touch:
    params: {id: int}
    steps:
      - update: {table: cells, key: [params.id], set: {by: tx.id}}
      # more
schedules:
  add: {every: 1d, call: add}
  touch: {every: 1d, call: touch, over: cells}
`

func TestScheduledRunsOverATableAreRehearsed(t *testing.T) {
	rehearse := func(recorded, next string) *Rehearsal {
		n := newNode(t)
		n.apply(entry.Encode(&entry.Format{TimeMillis: n.now, Version: engine.NewestFormat}))
		n.record(true)
		n.schema(recorded)
		last := n.now
		n.now += 1000
		more := timer.Continue("touch", n.now, 0)
		for _, op := range []program.Typed{timer.RunSchedule("add", last, n.now), timer.RunSchedule("touch", last, n.now), more, more, more} {
			n.counter++
			n.batch(entry.Item{ID: entry.ID{Session: 7, Counter: n.counter}, Proc: int32(op.Proc), Params: op.Params, Source: op.Source})
		}
		report := replayOf(t, n.done(), Options{Schema: []byte(next)})
		if !report.Equal {
			t.Error("the replay differs")
		}
		return report.Rehearsal
	}
	with := func(old, text string) string { return strings.Replace(touching, old, text, 1) }
	costly := with("# more", `- each: {in: "[`+strings.Repeat("0,", 99)+`0]", as: i, do: [{scan: {table: cells, as: all}}]}`)
	for _, pair := range [][2]string{{touching, costly}, {costly, touching}} {
		if r := rehearse(pair[0], pair[1]); !r.Equal {
			t.Errorf("only the cost differs: %+v", r)
		}
	}
	if r := rehearse(touching, with("# more", `- require: {expr: "params.id != 2", code: broken}`)); r.Different != 1 || r.Outcomes[0].Procedure != "timer.continue touch" {
		t.Errorf("a row aborts: %+v", r)
	}
	// The later operations are stale on both sides only if the new run was finished at once.
	if r := rehearse(with("over: cells", "params: {id: 1}"), touching); r.Different != 1 {
		t.Errorf("the schedule gets over: %+v", r)
	}
}
