package timers

import (
	"cmp"
	"time"

	"lockstep/engine/timer"
	"lockstep/router/node/process"
	"lockstep/router/node/replica"
	"lockstep/router/timetable"
)

// The kinds of work, as the metrics name them.
const (
	kindSchedules = "schedules"
	kindCalls     = "calls"
	kindRows      = "rows"
)

var kinds = []string{kindSchedules, kindCalls, kindRows}

// findings is the state of a group's timers. It is read-only.
type findings struct {
	timer.Summary
	schedules  []*timer.Schedule
	unreadable map[string]error // by schedule
	firstDue   map[string]int64 // by kind, without paused work
}

// behind returns how long the oldest work of a kind has been due.
func (f *findings) behind(kind string, nowMillis int64) time.Duration {
	at := cmp.Or(f.firstDue[kind], nowMillis)
	return time.Duration(max(nowMillis-at, 0)) * time.Millisecond
}

func (f *findings) noteDue(kind string, millis int64) {
	if millis != 0 {
		f.firstDue[kind] = min(cmp.Or(f.firstDue[kind], millis), millis)
	}
}

// find reads a replica's timers. It returns nil for a group that has none, without opening a view.
func find(c *replica.Replica) (*findings, error) {
	agenda, _, err := c.State.Agenda(0, 0)
	if err != nil || agenda.Summary == (timer.Summary{}) && !declaresTimers(c) {
		return nil, err
	}
	f := &findings{Summary: agenda.Summary, schedules: agenda.Schedules, unreadable: map[string]error{}, firstDue: map[string]int64{}}
	if len(f.schedules) != len(c.State.Compiled().Schedules) { // the agenda lacks the paused ones
		v, err := c.State.View()
		if err != nil {
			return nil, err
		}
		defer v.Close()
		r := v.Timers()
		if f.schedules = r.Schedules(); r.Err() != nil {
			return nil, r.Err()
		}
	}
	for _, s := range agenda.Schedules {
		at, err := timetable.Upcoming(s)
		if f.noteDue(kindSchedules, at); err != nil {
			f.unreadable[s.Name] = err
		}
	}
	f.noteDue(kindCalls, agenda.NextCallMillis)
	for _, e := range agenda.Expiries {
		f.noteDue(kindRows, e.AtMillis)
	}
	return f, nil
}

// survey holds a replica's last findings, or nil.
type survey struct{ replica.Survey[*findings] }

// refresh is [replica.Survey.Refresh] for a group that may have timers.
func (s *survey) refresh(self *process.Process, c *replica.Replica, maxAge time.Duration) <-chan struct{} {
	if !mayHaveTimers(c) {
		return nil
	}
	return s.Refresh(self, maxAge, func() *findings {
		found, _ := find(c) // an unreadable replica is reported by itself
		return found
	})
}
