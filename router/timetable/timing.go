package timetable

import (
	"errors"
	"sync"
	"time"

	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/schema/tree"
	"lockstep/policy/cron"
)

// maxCached limits the parsed timings, because dry runs can bring any number of them.
const maxCached = 4096

// calendar is a parsed timing with cron.
type calendar struct {
	cron             *cron.Expression
	zone             *time.Location
	cronErr, zoneErr error
}

var cache struct {
	sync.Mutex
	calendars map[program.Timing]*calendar
}

func calendarOf(t program.Timing) *calendar {
	cache.Lock()
	defer cache.Unlock()
	c := cache.calendars[t]
	if c == nil {
		c = &calendar{}
		c.cron, c.cronErr = cron.Parse(t.Cron)
		c.zone, c.zoneErr = loadZone(t.TimeZone)
		if cache.calendars == nil || len(cache.calendars) >= maxCached {
			cache.calendars = map[program.Timing]*calendar{}
		}
		cache.calendars[t] = c
	}
	return c
}

// Check returns what is wrong with the cron and the time zones of schedules.
func Check(schedules []*program.Schedule) (problems []schema.Problem) {
	for _, s := range schedules {
		if s.EveryMillis > 0 {
			continue
		}
		report := func(field string, err error) {
			if err != nil {
				problems = append(problems, schema.Problem{
					Fault: tree.Invalid, Pointer: "schedules." + s.Name + "." + field, JSONPointer: "/schedules/" + s.Name + "/" + field, Detail: err.Error(),
				})
			}
		}
		c := calendarOf(s.Timing)
		report("cron", c.cronErr)
		report("time_zone", c.zoneErr)
	}
	return problems
}

// Next returns the first due time after one. It fails if this version of the program can't read the
// timing.
func Next(t program.Timing, afterMillis int64) (int64, error) {
	if t.EveryMillis > 0 {
		return (afterMillis/t.EveryMillis + 1) * t.EveryMillis, nil
	}
	c := calendarOf(t)
	switch {
	case c.cronErr != nil:
		return 0, c.cronErr
	case c.zoneErr != nil:
		return 0, c.zoneErr
	}
	return c.next(afterMillis)
}

// next searches one period between changes of the clocks after the other.
func (c *calendar) next(afterMillis int64) (int64, error) {
	once := !c.cron.EveryHour()
	for within := afterMillis; ; {
		offset := offsetAt(c.zone, within)
		start, end := period(c.zone, within)
		shown := afterMillis + offset
		if once && start != 0 {
			// The clocks have shown these times before they were set back.
			shown = max(shown, start-1+offsetAt(c.zone, start-1))
		}
		due, ok := c.cron.Next(shown)
		switch {
		case !ok:
			return 0, errors.New("cron has no further time before the year 2100")
		case end == 0 || due-offset < end:
			return due - offset, nil
		case once && due < end+offsetAt(c.zone, end):
			return end, nil // the clocks jump over it
		}
		afterMillis, within = end-1, end
	}
}
