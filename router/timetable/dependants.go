package timetable

import (
	"fmt"

	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/timer"
)

// behindMillis is how late a run must be to count as owed. A later one is about to be made anyway.
const behindMillis = 5000

// Dependants returns the schedules whose owed runs a new schema would lose. keepsOwed says whether
// the group's format keeps them when a timing changes.
func Dependants(schedules []*timer.Schedule, allPaused bool, next *program.Compiled, nowMillis int64, keepsOwed bool) (all []schema.Dependant) {
	for _, s := range schedules {
		until, remedy := nowMillis, "resume it first"
		if !s.Paused && !allPaused {
			until, remedy = nowMillis-behindMillis, "let it catch up first"
		}
		if is := next.Schedule(s.Name); is != nil && s.Strands(is) {
			all = append(all, schema.Dependant{Kind: schema.OnSchedule, Name: s.Name, Count: 1,
				Detail: fmt.Sprintf("the schedule %s will end its run before the last row, because over changes; %s", s.Name, remedy)})
		}
		var count uint64
		switch is := next.Schedule(s.Name); {
		case is == nil && s.Unfinished() != nil:
			count++
		case is == nil:
		case is.Timing == s.Timing, keepsOwed && len(s.Former) < timer.KeptTimings:
			continue
		case keepsOwed:
			until = s.Former[0].UntilMillis
		default:
			remedy += ", or run lockstep cluster format 7, which keeps them"
		}
		due, err := nextOf(s, s.LastDueMillis)
		for ; err == nil && due <= until && count < maxCounted; count++ {
			due, err = nextOf(s, due)
		}
		runs := fmt.Sprintf("%d runs", count)
		switch count {
		case 0:
			continue
		case 1:
			runs = "a run"
		case maxCounted:
			runs = "at least " + runs
		}
		all = append(all, schema.Dependant{Kind: schema.OnSchedule, Name: s.Name, Count: count,
			Detail: fmt.Sprintf("the schedule %s will lose %s that it owes; %s", s.Name, runs, remedy)})
	}
	return all
}
