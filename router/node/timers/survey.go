package timers

import (
	"cmp"
	"sync"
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

// survey holds a replica's last findings. They are read in the background, because neither a
// heartbeat nor a scrape may wait for a replica that hangs.
type survey struct {
	mu      sync.Mutex
	running chan struct{} // closed at the end of the reading; nil: there is none
	ended   time.Time
	found   *findings
}

// refresh begins a reading if the last one is older than maxAge. It returns a channel that is closed
// at the end of the reading, or nil if there is none.
func (s *survey) refresh(self *process.Process, c *replica.Replica, maxAge time.Duration) <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.running == nil && time.Since(s.ended) >= maxAge && mayHaveTimers(c) {
		s.running = make(chan struct{})
		self.GoUnlessStopping(func() {
			found, _ := find(c) // an unreadable replica is reported by itself
			s.mu.Lock()
			defer s.mu.Unlock()
			close(s.running)
			s.running, s.ended, s.found = nil, time.Now(), found
		})
	}
	return s.running
}

// last returns the last findings, or nil.
func (s *survey) last() *findings {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.found
}
