package timetable

import (
	"slices"
	"time"

	"lockstep/engine/program"
	"lockstep/engine/timer"
	"lockstep/engine/zone"
	"lockstep/router/zones"
)

// Upcoming returns when a schedule has work next: another attempt of its unfinished run, or else its
// next run. That is in the past if the schedule is behind.
func Upcoming(s *timer.Schedule) (int64, error) {
	if r := s.Unfinished(); r != nil {
		return r.AtMillis, nil
	}
	return nextOf(s, s.LastDueMillis)
}

// Misdated reports whether a schedule's next run is not when the current rules of its zone would have it.
func Misdated(s *timer.Schedule) bool {
	if s.KeepsClock {
		return false
	}
	raised := *s
	raised.KeepsClock = true
	is, _ := nextOf(s, s.LastDueMillis)
	should, _ := nextOf(&raised, s.LastDueMillis)
	return is != should
}

// stored are rules from a schema.
type stored struct{ *zone.Rules }

func (s stored) Load(name string) (*time.Location, error) {
	return time.LoadLocationFromTZData(name, s.Data)
}

// ruled returns a timing of a schedule with its rules. A group that can't record clocks may have older programs
// as its next primary, and those would repeat a run that other rules have made an hour earlier.
func ruled(s *timer.Schedule, t program.Timing) timing {
	if rules := s.Zones[t.TimeZone]; rules != nil {
		return timing{t, stored{rules}}
	}
	if s.KeepsClock {
		return timing{t, zones.Current}
	}
	return timing{t, zones.Early}
}

// timingAt returns the timing that gives a schedule's due time.
func timingAt(s *timer.Schedule, dueMillis int64) program.Timing {
	for _, f := range s.Former {
		if dueMillis <= f.UntilMillis {
			return f.Timing
		}
	}
	return s.Timing
}

// clockToRecord returns what the log should say about a due time.
func clockToRecord(s *timer.Schedule, dueMillis int64) timer.Clock {
	if !s.KeepsClock {
		return timer.Clock{}
	}
	return ruled(s, timingAt(s, dueMillis)).clockAt(dueMillis)
}

// recordedClock returns what the clock showed at a time, if that is the schedule's last due time.
func recordedClock(s *timer.Schedule, millis int64) timer.Clock {
	switch {
	case millis != s.LastDueMillis || !slices.ContainsFunc(s.Runs, func(r timer.Run) bool { return r.DueMillis == millis }):
		return timer.Clock{}
	case s.Clock.Zone != "":
		return s.Clock
	}
	return timing{timingAt(s, millis), zones.Early}.clockAt(millis)
}

// nextOf returns a schedule's first due time after one. A former timing gives those up to its end.
func nextOf(s *timer.Schedule, afterMillis int64) (int64, error) {
	for _, f := range s.Former {
		// A timing that can't be read must not stop the one that has replaced it.
		if due, err := ruled(s, f.Timing).next(afterMillis, recordedClock(s, afterMillis)); err == nil && due <= f.UntilMillis {
			return due, nil
		}
		afterMillis = max(afterMillis, f.UntilMillis)
	}
	return ruled(s, s.Timing).next(afterMillis, recordedClock(s, afterMillis))
}
