package schematest

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"go.yaml.in/yaml/v3"

	"lockstep/cmd/lockstep/testfile"
	"lockstep/engine/program"
	"lockstep/engine/timer"
	"lockstep/engine/value"
	"lockstep/router/timetable"
)

// maxTimerRuns limits the runs, calls and removals of one test, so that a test always ends soon.
const maxTimerRuns = 10_000

// rowsPerRun is how many rows of a schedule count as one towards maxTimerRuns.
const rowsPerRun = 10

// errTooManyTimers ends a test that has reached maxTimerRuns.
var errTooManyTimers = errors.New("too many timers")

// abortedCall is a call of a timer that has aborted.
type abortedCall struct {
	call timer.Delayed // without an ID if a schedule made it
	by   string        // the schedule, or empty
}

// pass moves the time forward. On the way it does all work of timers and topics at its due time.
func (r *testRun) pass(d time.Duration) (failed []abortedCall, err error) {
	g := r.replica
	until := g.stamp.millis + d.Milliseconds()
	for {
		agenda, err := g.machine.Agenda(g.stamp.millis, 1)
		if err != nil {
			return nil, err
		}
		work := timetable.Plan(agenda, g.stamp.millis, timetable.Limits{Runs: 1, Rows: timer.MaxExpiredRows})
		if err := errors.Join(work.Unreadable...); err != nil {
			return nil, err
		}
		if len(work.Operations) == 0 {
			if work.NextMillis == 0 || work.NextMillis > until {
				return failed, g.moveTo(until)
			}
			if err := g.moveTo(work.NextMillis); err != nil {
				return nil, err
			}
			continue
		}
		if r.timerRuns++; r.timerRuns > maxTimerRuns {
			return nil, errTooManyTimers
		}
		var end abortedCall
		switch {
		case work.Runs > 0:
			end, err = r.runSchedule(agenda.Schedules)
		case work.Calls > 0:
			end, err = r.makeCall(agenda.Calls[0])
		default:
			_, err = g.runTimer(work.Operations[0])
		}
		if err != nil {
			return nil, err
		}
		if end.call.Code != "" {
			failed = append(failed, end)
		}
	}
}

// runTimer applies an operation of a timer, and returns its result.
func (r *replica) runTimer(op program.Typed) (result any, err error) {
	got, err := r.apply(op)
	if err == nil && got.Status != committed {
		err = fmt.Errorf("running a timer: %s", got)
	}
	return testfile.JSONValue(got.Result), err
}

// call applies an operation that calls a procedure, and counts the call for the coverage. failure
// finds the abort in the state, because the operation itself commits.
func (r *testRun) call(op program.Typed, procedure string, failure func(*timer.Reader) timer.Failure) (f timer.Failure, err error) {
	r.replica.trace = r.under.coverage.tracer(procedure)
	result, err := r.replica.runTimer(op)
	r.replica.trace = nil
	if err != nil || result == nil || result == timer.ResultBegun { // nil: runs were missed
		return f, err
	}
	got := response{Status: committed}
	if result != timer.ResultCommitted {
		err = r.replica.readTimers(func(t *timer.Reader) { f = failure(t) })
		got = response{Status: aborted, Step: f.Step}
	}
	r.under.coverage.recordCall(procedure, got)
	return f, err
}

// runSchedule makes the next operation of the first schedule that is due.
func (r *testRun) runSchedule(all []*timer.Schedule) (end abortedCall, err error) {
	for _, s := range all {
		work := timetable.Plan(timer.Agenda{Schedules: []*timer.Schedule{s}}, r.replica.stamp.millis, timetable.Limits{Runs: 1})
		if work.Runs == 0 {
			continue
		}
		if run := s.Unfinished(); run != nil && run.OverTable() {
			return r.passRow(s.Name, run)
		}
		end.by, end.call.Procedure = s.Name, s.Procedure()
		end.call.Failure, err = r.call(work.Operations[0], s.Procedure(), func(t *timer.Reader) (f timer.Failure) {
			if now := t.Schedule(s.Name); now != nil {
				end.call.DueMillis, f = now.Runs[0].DueMillis, now.Runs[0].Failure
			}
			return f
		})
		break
	}
	return end, err
}

// passRow continues a run over a table by one row, so that each call has its own coverage and abort.
func (r *testRun) passRow(name string, before *timer.Run) (end abortedCall, err error) {
	procedure := r.replica.machine.Compiled().Schedule(name).Procedure()
	r.replica.trace = r.under.coverage.tracer(procedure)
	_, err = r.replica.runTimer(timer.Continue(name, before.DueMillis, 1))
	if r.replica.trace = nil; err != nil {
		return end, err
	}
	err = r.replica.readTimers(func(t *timer.Reader) {
		s := t.Schedule(name)
		if s == nil {
			return
		}
		rows := &s.Runs[0].Rows
		if rows.Called > before.Rows.Called {
			if r.under.coverage.recordCall(procedure, response{Status: committed}); rows.Called%rowsPerRun != 0 {
				r.timerRuns--
			}
		} else if d := t.Call(rows.LastCall(name)); d != nil && d.ID != before.Rows.LastCall(name) {
			end.call = *d
			r.under.coverage.recordCall(procedure, response{Status: aborted, Step: d.Step})
		}
	})
	return end, err
}

func (r *testRun) makeCall(id string) (end abortedCall, err error) {
	read := func(t *timer.Reader) timer.Failure {
		if d := t.Call(id); d != nil {
			end.call = *d
		}
		return end.call.Failure
	}
	if err := r.replica.readTimers(func(t *timer.Reader) { read(t) }); err != nil {
		return end, err
	}
	f, err := r.call(timer.MakeCall(id), end.call.Procedure, read)
	end.call.Failure = f
	return end, err
}

func (r *replica) readTimers(read func(*timer.Reader)) error {
	v, err := r.view()
	if err != nil {
		return err
	}
	t := v.Timers()
	read(t)
	return t.Err()
}

// listedCall has the fields of a call that a test can expect.
type listedCall = map[string]any

func describe(d *timer.Delayed) listedCall {
	return listedCall{"id": d.ID, "call": d.Procedure, "due": time.UnixMilli(d.DueMillis).UTC().Format(time.RFC3339Nano)}
}

// expectAborts compares the calls of timers that aborted before an action. By default there are none.
func (r *testRun) expectAborts(e *expectation, failed []abortedCall, place string) error {
	var list []listedCall
	for _, f := range failed {
		c := describe(&f.call)
		c["schedule"], c["code"], c["step"], c["message"] = f.by, f.call.Code, f.call.Step, f.call.Message
		if row := f.call.Row; row != nil {
			c["schedule"], c["key"] = row.Schedule, testfile.JSONValue(value.AppendJSON(nil, row.Key))
		}
		list = append(list, c)
	}
	if e.fields["timer_aborts"] == nil {
		if len(failed) > 0 {
			first := &failed[0].call
			got := response{Status: aborted, Code: first.Code, Step: first.Step, Message: first.Message}
			called := first.Procedure
			if first.Row != nil {
				called += " for the row " + program.KeyText(first.Row.Key.Elems())
			}
			r.Diff.Add(e.action.node, fmt.Sprintf("%s%s, due at %s", place, called, list[0]["due"]), "committed, or listed in expect.timer_aborts", got.String())
		}
		return nil
	}
	return r.expectCalls(e.fields["timer_aborts"], list, place+"timer_aborts", "code", "call", "id", "schedule", "key", "due", "step", "message")
}

// expectPending compares the delayed calls that wait for an attempt, in the order of their ids.
func (r *testRun) expectPending(n *yaml.Node, place string) error {
	if n == nil {
		return nil
	}
	var list []listedCall
	err := r.replica.readTimers(func(t *timer.Reader) {
		for _, d := range t.Calls("", math.MaxInt, false) {
			if !d.Failed() {
				c := describe(d)
				c["params"] = testfile.JSONValue(value.AppendJSON(nil, d.Params))
				list = append(list, c)
			}
		}
	})
	if err != nil {
		return err
	}
	return r.expectCalls(n, list, place+"pending", "id", "call", "due", "params")
}

// expectCalls compares a list of calls. Each element has some of the fields, or is the value of the first.
func (r *testRun) expectCalls(n *yaml.Node, calls []listedCall, place string, fields ...string) error {
	wanted := r.reader.List(n, place)
	got := []any{}
	for i, c := range calls {
		if i >= len(wanted) || testfile.Follow(wanted[i]).Kind != yaml.MappingNode {
			got = append(got, c[fields[0]])
			continue
		}
		named := r.reader.Fields(wanted[i], "a call", fields...)
		maps.DeleteFunc(c, func(name string, _ any) bool { return named[name] == nil })
		got = append(got, c)
	}
	var d testfile.Differ
	if d.Compare(n, got, place); !r.update || len(d.List) == 0 {
		r.Diff.List = slices.Concat(r.Diff.List, d.List)
		return nil
	}
	if err := testfile.OwnCopy(n); err != nil {
		return err
	}
	testfile.Amend(n, got)
	r.Changed = true
	return nil
}
