package timetable

import (
	"cmp"
	"fmt"
	"slices"

	"lockstep/engine/program"
	"lockstep/engine/timer"
)

const (
	// lateMillis is how late a run may be if its schedule skips missed runs.
	lateMillis = 60_000
	// maxCounted limits the missed runs of one cron that a plan counts. The next plan continues.
	maxCounted = 2000
	// maxBatches is shared by the runs over tables in a plan. Together they cost about as much as one
	// transaction may, so clients wait no longer than behind that.
	maxBatches = 5
)

// Limits bounds a plan. The Agenda itself bounds the delayed calls.
type Limits struct {
	// Runs is shared by the schedules that are due, and Rows by the tables with expired rows. Each
	// gets at least one, so that none starves, unless the limit is 0.
	Runs, Rows int
}

// Work is what a primary has to do at a time.
type Work struct {
	// Operations must be executed in order. Plan again afterwards: they change the Agenda.
	Operations []program.Typed
	// Runs and Calls count the first operations, which are for schedules, and the delayed calls that
	// follow them. The rest remove rows.
	Runs, Calls int
	// NextMillis is when the first work is due that Operations doesn't begin; 0: there is none. It is
	// not in the future if a limit has left work over.
	NextMillis int64
	// Unreadable has an error for each schedule whose due times are unknown.
	Unreadable []error
}

func (w *Work) lookAt(millis int64) {
	if millis != 0 && (w.NextMillis == 0 || millis < w.NextMillis) {
		w.NextMillis = millis
	}
}

// Plan returns the work that is due at a time.
func Plan(a timer.Agenda, nowMillis int64, limits Limits) (w Work) {
	w.planSchedules(a.Schedules, nowMillis, limits.Runs)
	w.Runs, w.Calls = len(w.Operations), len(a.Calls)
	for _, id := range a.Calls {
		w.Operations = append(w.Operations, timer.MakeCall(id))
	}
	w.lookAt(a.NextCallMillis)
	var tables []string
	for _, e := range a.Expiries {
		if e.AtMillis <= nowMillis && limits.Rows > 0 {
			tables = append(tables, e.Table)
		} else {
			w.lookAt(e.AtMillis)
		}
	}
	for _, table := range tables {
		for rows := max(limits.Rows/len(tables), 1); rows > 0; rows -= timer.MaxExpiredRows {
			w.Operations = append(w.Operations, timer.Expire(table, min(rows, timer.MaxExpiredRows)))
		}
	}
	return w
}

// step is an operation of a schedule with its due time.
type step struct {
	op        program.Typed
	dueMillis int64
}

func (w *Work) planSchedules(all []*timer.Schedule, nowMillis int64, runs int) {
	note := func(s *timer.Schedule, nextMillis int64, err error) {
		if w.lookAt(nextMillis); err != nil {
			w.Unreadable = append(w.Unreadable, fmt.Errorf("schedule %s: %w", s.Name, err))
		}
	}
	var due []*timer.Schedule
	for _, s := range all {
		if at, err := Upcoming(s); err == nil && at <= nowMillis && runs > 0 {
			due = append(due, s)
		} else {
			note(s, at, err)
		}
	}
	var steps []step
	for _, s := range due {
		if r := s.Unfinished(); r != nil && r.OverTable() {
			for range max(min(runs, maxBatches)/len(due), 1) {
				steps = append(steps, step{timer.Continue(s.Name, r.DueMillis, 0), nowMillis}) // after the short runs
			}
			w.lookAt(nowMillis)
			continue
		}
		own, next, err := stepsOf(s, nowMillis, max(runs/len(due), 1))
		steps = append(steps, own...)
		note(s, next, err)
	}
	slices.SortStableFunc(steps, func(a, b step) int { return cmp.Compare(a.dueMillis, b.dueMillis) })
	for _, s := range steps {
		w.Operations = append(w.Operations, s.op)
	}
}

// stepsOf returns the operations of a schedule that is due, and the first due time that they leave.
func stepsOf(s *timer.Schedule, nowMillis int64, runs int) (steps []step, nextMillis int64, err error) {
	after := s.LastDueMillis
	if r := s.Unfinished(); r != nil && r.Manual {
		return []step{{timer.Continue(s.Name, r.DueMillis, 0), r.DueMillis}}, 0, nil
	} else if r != nil {
		return []step{{timer.RunSchedule(s.Name, after, r.DueMillis), r.DueMillis}}, 0, nil
	}
	count, last, all, err := missed(s, nowMillis)
	if err != nil {
		return nil, 0, err
	}
	if count > 0 {
		steps, after = append(steps, step{clockToRecord(s, last).MissRuns(s.Name, after, count, last), last}), last
	}
	if s.Over != nil {
		runs = 1 // the next one must wait for its rows
	}
	for ; ; runs-- {
		due, err := nextOf(s, after)
		if err != nil || due > nowMillis || runs == 0 || !all {
			return steps, due, err
		}
		steps, after = append(steps, step{clockToRecord(s, due).RunSchedule(s.Name, after, due), due}), due
	}
}

// missed counts the runs that will never be made, and returns the due time of the last one. all is
// false if it has not counted to the end.
func missed(s *timer.Schedule, nowMillis int64) (count, lastMillis int64, all bool, err error) {
	until := min(s.SkipUntilMillis, nowMillis)
	if s.Schedule.Missed == program.Skip {
		until = max(until, nowMillis-lateMillis-1)
	}
	latest := s.Schedule.Missed == program.Latest
	if every := s.EveryMillis; every > 0 && len(s.Former) == 0 {
		if latest {
			until = max(until, nowMillis-every)
		}
		return max(until/every-s.LastDueMillis/every, 0), until / every * every, true, nil
	}
	due, err := nextOf(s, s.LastDueMillis)
	for ; err == nil && count < maxCounted; count++ {
		var following int64
		if following, err = nextOf(s, due); err == nil && due > until && (!latest || following > nowMillis) {
			return count, lastMillis, true, nil
		}
		lastMillis, due = due, following
	}
	return count, lastMillis, false, err
}
