package golden

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/timer"
)

// stopwatch is a group whose tests give times in milliseconds since its start.
type stopwatch struct{ *partGroup }

func newStopwatch(t *testing.T, schedules string) stopwatch {
	p := newTimed(t, 1, 0, schedules)
	t.Cleanup(p.close)
	return stopwatch{p}
}

// at logs an operation and compares its result or code.
func (w stopwatch) at(millis int64, op program.Typed, want string) {
	w.t.Helper()
	w.now = beginMillis + millis
	if o := w.operateAt(w.now, op); o.Code+strings.Trim(string(o.Result), `"`) != want {
		w.t.Fatalf("%s at %d gave %s%s (%s), want %s", op.Source, millis, o.Result, o.Code, o.Message, want)
	}
}

func (w stopwatch) call(millis int64, doc, want string) {
	w.t.Helper()
	w.at(millis, w.typed(doc), want)
}

// notes compares the text and due time of all notes.
func (w stopwatch) notes(want string) {
	w.t.Helper()
	doc := fmt.Sprintf(`{"steps": [{"scan": {"table": "notes", "as": "all"}}], "return": "all.map(n, n.text + '@' + string(int(n.due) - %d)).join(' ')"}`, beginMillis/1000)
	w.call(w.now-beginMillis, doc, want)
}

func (w stopwatch) read(f func(*timer.Reader) any, want string) {
	w.t.Helper()
	v, err := w.View()
	w.must(err)
	defer v.Close()
	r := v.Timers()
	got := fmt.Sprint(f(r))
	if w.must(r.Err()); got != want {
		w.t.Fatalf("got %s, want %s", got, want)
	}
}

func counts(r *timer.Reader) any {
	s := r.Summary()
	return fmt.Sprintf("%d pending, %d failed, %d made, %d aborted, has bytes: %t", s.Pending, s.Failed, s.Made, s.Aborted, s.Bytes != 0)
}

func beats(r *timer.Reader) any {
	s := r.Schedule("beat")
	return fmt.Sprintf("%d committed, %d failed, %d missed, failing: %t", s.Committed, s.Failed, s.Missed, s.Failing() != nil)
}

func runBeat(after, due int64) program.Typed {
	return timer.RunSchedule("beat", beginMillis+after, beginMillis+due)
}

const (
	block   = `{"procedure": "set", "params": {"id": 0, "n": 0}}`
	unblock = `{"steps": [{"delete": {"table": "cells", "key": [0]}}]}`
)

func TestADelayedCallHappensOnceAndNeverEarly(t *testing.T) {
	w := newStopwatch(t, "")
	w.call(0, timed("remind", 1, 7, 2000), "null")
	w.call(0, timed("remind", 2, 8, 2000), "null")
	w.call(0, timed("remind", 3, 9, 2000), "null")
	w.call(1000, timed("remind", 2, 5, 3000), "null") // replaces the call
	w.call(1000, timed("cancel", 3, 0, 0), "true")
	w.call(1000, timed("cancel", 3, 0, 0), "false")
	w.at(1999, timer.MakeCall("1"), timer.CodeStale)
	w.move()
	w.at(3000, timer.MakeCall("1"), timer.ResultCommitted)
	for _, id := range []string{"1", "2", "3"} {
		w.at(3000, timer.MakeCall(id), timer.CodeStale)
	}
	w.at(4000, timer.Pause(""), "null")
	w.at(4000, timer.MakeCall("2"), timer.CodeStale)
	w.at(5000, timer.Resume("", false), "null")
	w.at(5000, timer.MakeCall("2"), timer.ResultCommitted)
	w.notes("7@2 5@4")
	w.read(counts, "0 pending, 0 failed, 2 made, 0 aborted, has bytes: false")
}

func TestAFailedCallStaysUntilItIsRetried(t *testing.T) {
	w := newStopwatch(t, "")
	w.call(0, block, "0")
	w.call(0, timed("remind", 1, 7, 1000), "null")
	w.at(0, timer.Retry("1"), timer.CodeNotFailed)
	for _, at := range []int64{1000, 2000, 4000} { // the pause doubles
		w.at(at-1, timer.MakeCall("1"), timer.CodeStale)
		w.at(at, timer.MakeCall("1"), timer.ResultAborted)
	}
	w.at(60_000, timer.MakeCall("1"), timer.CodeStale)
	w.notes("")
	w.read(counts, "0 pending, 1 failed, 0 made, 3 aborted, has bytes: true")
	w.read(func(r *timer.Reader) any { return r.Calls("", 10, true)[0].Failure }, "{blocked steps[2] not true: blocker == null}")
	w.call(60_000, unblock, "null")
	w.at(60_000, timer.Retry("1"), "null")
	w.at(60_000, timer.MakeCall("1"), timer.ResultCommitted)
	w.at(60_000, timer.Forget("1"), timer.CodeUnknownCall)
	w.notes("7@1")
}

func TestDelayedCallsOutlastChangesOfTheirProcedure(t *testing.T) {
	w := newStopwatch(t, "")
	declare := func(procedure string) { w.schema(fmt.Sprintf(timersSchema, expires, procedure, ""), nil) }
	const steps = `steps: [{later: {id: "'next'", in: 1s, call: note, params: {text: "params.lines[0].sku"}}}]`
	declare(`ship: {params: {lines: [{sku: string}], "gift?": bool}, ` + steps + `}`)
	for _, id := range []string{"a", "b"} {
		w.call(0, `{"steps": [{"later": {"id": "'`+id+`'", "in": "1s", "call": "ship", "params": {"lines": "[{'sku': 'x'}]"}}}]}`, "null")
	}
	declare(`send: {renamed_from: ship, params: {"by?": string, lines: [{"count?": int, sku: string}]}, ` + steps + `}`)
	w.at(1000, timer.MakeCall("a"), timer.ResultCommitted)
	w.at(2000, timer.MakeCall("next"), timer.ResultCommitted)
	w.notes("x@2")
	declare("")
	w.at(2000, timer.MakeCall("b"), timer.ResultAborted)
	w.read(func(r *timer.Reader) any { return r.Call("b").Code }, program.CodeUnknownProcedure)
}

func TestAScheduleNeverRunsUpToItsLastDueTimeAgain(t *testing.T) {
	w := newStopwatch(t, beat)
	w.at(999, runBeat(0, 1000), timer.CodeStale)
	w.at(1000, runBeat(0, 1000), timer.ResultCommitted)
	for _, op := range []program.Typed{runBeat(0, 1000), runBeat(1000, 1000), runBeat(1000, 500), runBeat(0, 2000)} {
		w.at(2000, op, timer.CodeStale)
	}
	w.at(9000, timer.MissRuns("beat", beginMillis+1000, 7, beginMillis+8000), "null")
	w.at(9000, runBeat(1000, 2000), timer.CodeStale)
	w.at(3000, runBeat(8000, 9000), timer.ResultCommitted) // the clock was set back
	w.at(12_000, timer.Resume("beat", true), "null")
	w.at(12_000, runBeat(9000, 10_000), timer.CodeStale)
	w.read(beats, "2 committed, 0 failed, 7 missed, failing: false")

	w.schema(fmt.Sprintf(timersSchema, expires, "", ""), nil)
	w.at(12_000, timer.Pause("beat"), timer.CodeUnknownSchedule)
	w.schema(fmt.Sprintf(timersSchema, expires, "", beat), nil)
	w.read(func(r *timer.Reader) any { return r.Schedule("beat").LastDueMillis >= beginMillis+12_000 }, "true")
	w.notes("beat@1 beat@9")
}

func TestLaterRunsWaitBehindAFailingOne(t *testing.T) {
	w := newStopwatch(t, beat)
	w.call(0, block, "0")
	w.at(1000, runBeat(0, 1000), timer.ResultAborted)
	w.at(2000, runBeat(1000, 2000), timer.CodeStale)
	w.at(5999, runBeat(1000, 1000), timer.CodeStale)
	w.at(6000, runBeat(1000, 1000), timer.ResultAborted)
	w.at(20_000, runBeat(1000, 1000), timer.CodeStale)
	w.read(beats, "0 committed, 1 failed, 0 missed, failing: true")
	w.call(20_000, unblock, "null")
	w.at(20_000, timer.Rerun("beat"), "null")
	w.at(20_000, runBeat(1000, 1000), timer.ResultCommitted)
	w.at(20_000, timer.Rerun("beat"), timer.CodeNotFailed)
	w.at(20_000, runBeat(1000, 2000), timer.ResultCommitted)
	w.read(beats, "2 committed, 1 failed, 0 missed, failing: false")
	w.notes("beat@1 beat@2")
}

func TestTimersRespectPreparedParts(t *testing.T) {
	w := newStopwatch(t, "")
	w.call(0, timed("remind", 1, 7, 1000), "null")
	w.call(0, timed("remind", 2, 8, 1000), "null")
	w.call(0, timed("add", 5, 5, 1000), "null")
	w.call(0, timed("add", 6, 6, 1000), "null")
	for _, doc := range []string{timed("cancel", 1, 0, 0), timed("remind", 3, 9, 1000), timed("set", 5, 0, 60_000)} {
		w.expect(w.prepare("a", doc), passes)
	}
	w.expect(w.prepare("b", block), passes)
	w.move()
	w.call(0, timed("remind", 3, 0, 0), isHeld)
	w.at(1000, timer.MakeCall("3"), timer.CodeStale)
	w.at(1000, timer.MakeCall("2"), timer.ResultHeld)
	w.at(1000, timer.Expire("cells", 10), "1")
	w.decide("b", false)
	w.at(2000, timer.MakeCall("1"), timer.ResultHeld)
	w.decide("a", true)
	w.at(3000, timer.MakeCall("1"), timer.CodeStale)
	w.at(3000, timer.MakeCall("2"), timer.ResultCommitted)
	w.at(3000, timer.MakeCall("3"), timer.ResultCommitted)
	w.at(3000, timer.Expire("cells", 10), "0")
	w.call(3000, timed("get", 5, 0, 0), "5")
	w.notes("8@1 9@1")
	w.read(counts, "0 pending, 0 failed, 2 made, 0 aborted, has bytes: false")
}

func TestLaterNeedsTheRightToCall(t *testing.T) {
	w := newStopwatch(t, "")
	table := access.Table{On: true, Roles: []string{
		`{"role": "limited", "group": "*", "call": ["remind", {"procedure": "note", "rows": {"notes": "false"}}]}`,
		`{"role": "noting", "group": "*", "call": [{"procedure": "note", "when": "params.text == 'mine'"}]}`,
		`{"role": "reminding", "group": "*", "call": ["remind", "cancel"]}`,
	}}
	for _, role := range []string{"limited", "noting", "reader", "reminding", "writer"} {
		table.Callers = append(table.Callers, access.Caller{ID: role, Name: role, Roles: []string{role}})
	}
	w.order(entry.Encode(&entry.Access{Origin: w.origin(), TimeMillis: w.now, Version: 1, Table: table.Append(nil)}))
	later := func(id, text string) string {
		return fmt.Sprintf(`{"steps": [{"later": {"id": "'%s'", "in": "1s", "call": "note", "params": {"text": "'%s'"}}}]}`, id, text)
	}
	forget := func(id string) string { return `{"steps": [{"forget": {"id": "'` + id + `'"}}]}` }
	for _, c := range []struct{ caller, doc, code string }{
		{"writer", later("w", "other"), passes},
		{"noting", later("n", "mine"), passes},
		{"noting", later("x", "other"), access.Code},
		{"noting", later("w", "mine"), access.Code},
		{"noting", forget("w"), access.Code},
		{"noting", forget("n"), passes},
		{"reader", `{"steps": [{"later": {"id": "'r'", "in": "1s", "call": "get", "params": {"id": 1, "n": 1, "life": "duration('1s')"}}}]}`, access.Code},
		{"reminding", timed("remind", 1, 1, 1000), access.Code},
		{"limited", later("l", "mine"), access.Code},
		{"limited", timed("remind", 1, 1, 1000), passes},
		{"limited", timed("remind", 2, 1, 1000), passes},
		{"reminding", timed("cancel", 2, 0, 0), passes},
	} {
		it := w.item(c.doc)
		it.ID.Caller, it.Token = c.caller, c.caller
		b := entry.Batch{Origin: w.origin(), TimeMillis: w.now, SchemaVersion: w.Compiled().Version, Items: []entry.Item{it}}
		if o := w.order(entry.AppendBatch(nil, &b))[0].Outcome; o.Code != c.code {
			t.Errorf("%s: %s gave %q (%s), want %q", c.caller, c.doc, o.Code, o.Message, c.code)
		}
	}
	// The calls run as the group, although all tokens are revoked.
	w.order(entry.Encode(&entry.Access{Origin: w.origin(), TimeMillis: w.now, Version: 2, Table: (&access.Table{On: true}).Append(nil)}))
	w.at(1000, timer.MakeCall("w"), timer.ResultCommitted)
	w.at(1000, timer.MakeCall("1"), timer.ResultCommitted)
	w.read(counts, "0 pending, 0 failed, 2 made, 0 aborted, has bytes: false")
}

func TestAScanPaysForExpiredRows(t *testing.T) {
	w := newStopwatch(t, "")
	for batch := range 11 {
		ids := make([]string, 1000)
		for i := range ids {
			ids[i] = fmt.Sprint(batch*1000 + i)
		}
		w.call(0, `{"params": {"ids": [`+strings.Join(ids, ",")+`]}, "types": {"ids": ["int"]}, "steps": [{"each": {"in": "params.ids", "as": "i",
			"do": [{"insert": {"table": "cells", "row": {"id": "i", "n": "i", "until": "tx.now"}}}]}}]}`, "null")
	}
	w.call(0, timed("find", 0, 0, 0), program.CodeCostExceeded)
	for _, want := range []string{"2000", "2000", "2000", "2000", "2000", "1000", "0"} {
		w.at(0, timer.Expire("cells", 1<<30), want)
	}
	w.call(0, timed("find", 0, 0, 0), "[0]")
}

// Rehearsals compare tables in this way.
func TestRowsOfAViewLeaveOutExpiredOnes(t *testing.T) {
	w := newStopwatch(t, "")
	for id, life := range []int{1000, 5000, 1000, 5000, 1000} {
		w.call(0, timed("add", id, id, life), "null")
	}
	w.at(1000, timer.Tick(), "null")
	v, err := w.View()
	w.must(err)
	defer v.Close()
	var ids []int64
	rows := v.Rows(v.Compiled().Table("cells"))
	for rows.Next() {
		ids = append(ids, rows.Row().Field(0).Int())
	}
	if w.must(rows.Close()); fmt.Sprint(ids) != "[1 3]" {
		t.Errorf("got the rows %v, want [1 3]", ids)
	}
}

func TestTimersNeedTheirFormat(t *testing.T) {
	p := stillPartGroup(t)
	p.expect(p.order(entry.Encode(&entry.Language{Origin: p.origin(), TimeMillis: p.now, Version: 6}))[0].Outcome, passes)
	doc, _ := schema.Parse(fmt.Appendf(nil, timersSchema, expires, "", ""))
	p.expect(p.order(entry.Encode(&entry.Schema{Origin: p.origin(), TimeMillis: p.now, Document: doc.Canonical()}))[0].Outcome, engine.CodeInvalid)
	b := entry.Batch{Origin: p.origin(), TimeMillis: p.now, SchemaVersion: p.Compiled().Version, Items: []entry.Item{p.item(`{"steps": [{"forget": {"id": "'a'"}}]}`)}}
	if v := p.order(entry.AppendBatch(nil, &b))[0]; v.Kind != outcome.StaleSchema {
		t.Errorf("format 4 executed a forget step: %+v", v)
	}
}

// Scans begin at a floor that rises as timers are done. Timers that arrive below it must lower it.
func TestTimersBelowTheFloorAreFound(t *testing.T) {
	w := newStopwatch(t, "")
	w.call(0, timed("add", 1, 1, 5000), "null")
	w.expect(w.prepare("a", timed("add", 2, 2, 1000)), passes)
	w.at(6000, timer.Expire("cells", 10), "1")
	w.decide("a", true)
	w.at(6000, timer.Expire("cells", 10), "1")
	w.call(6000, timed("add", 3, 3, -60_000), "null")
	w.at(6000, timer.Expire("cells", 10), "1")

	w.call(6000, timed("remind", 1, 1, 60_000), "null")
	many := `{"params": {"all": [` + strings.Repeat("1,", 1100) + `1]}, "types": {"all": ["int"]}, "steps": [{"each": {"in": "params.all", "as": "i",
		"do": [{"later": {"id": "'2'", "in": "1h", "call": "note", "params": {"text": "''"}}}]}}]}`
	w.call(6000, many, "null")
	w.call(6000, timed("remind", 3, 1, 1000), "null")
	w.read(func(r *timer.Reader) any { ids, _ := r.Due(w.now+3_600_000, 10); return ids }, "[3 1 2]")
}
