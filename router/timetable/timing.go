package timetable

import (
	"errors"
	"math"
	"sync"
	"time"

	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/schema/tree"
	"lockstep/engine/timer"
	"lockstep/policy/cron"
	"lockstep/router/zones"
)

// maxCached limits the parsed timings, because dry runs can bring any number of them.
const maxCached = 4096

// calendar is a parsed timing with cron.
type calendar struct {
	cron             *cron.Expression
	zone             *time.Location
	cronErr, zoneErr error
}

// timing is a schedule's timing under one release of the zones' rules.
type timing struct {
	program.Timing
	rules interface {
		Load(name string) (*time.Location, error)
	}
}

var cache struct {
	sync.Mutex
	calendars map[timing]*calendar
}

func (t timing) calendar() *calendar {
	cache.Lock()
	defer cache.Unlock()
	c := cache.calendars[t]
	if c == nil {
		c = &calendar{}
		c.cron, c.cronErr = cron.Parse(t.Cron)
		c.zone, c.zoneErr = t.rules.Load(t.TimeZone)
		if cache.calendars == nil || len(cache.calendars) >= maxCached {
			cache.calendars = map[timing]*calendar{}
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
		c := timing{s.Timing, zones.Current}.calendar()
		report("cron", c.cronErr)
		report("time_zone", c.zoneErr)
	}
	return problems
}

// next returns the first due time after one. It fails if this version of the program can't read the
// timing. was says what the clock showed at afterMillis, if that was a due time.
func (t timing) next(afterMillis int64, was timer.Clock) (int64, error) {
	if t.EveryMillis > 0 {
		return (afterMillis/t.EveryMillis + 1) * t.EveryMillis, nil
	}
	c := t.calendar()
	switch {
	case c.cronErr != nil:
		return 0, c.cronErr
	case c.zoneErr != nil:
		return 0, c.zoneErr
	}
	seen := int64(math.MinInt64)
	if was.Zone == t.TimeZone && t.followsClock() {
		// If other rules gave that due time, they count as a change of the clocks right after it.
		seen = afterMillis + was.OffsetMillis
		if due, ok := c.cron.Next(seen); ok && due <= afterMillis+offsetAt(c.zone, afterMillis) {
			return afterMillis + 1, nil
		}
	}
	return c.next(afterMillis, seen)
}

// followsClock reports whether other rules could repeat a run. A schedule for all hours keeps its pace.
func (t timing) followsClock() bool {
	if t.EveryMillis > 0 {
		return false
	}
	c := t.calendar()
	return c.cronErr == nil && c.zoneErr == nil && c.zone != time.UTC && !c.cron.EveryHour()
}

// clockAt returns what the timing's clock shows at a due time, or nothing if that doesn't matter.
func (t timing) clockAt(dueMillis int64) timer.Clock {
	if !t.followsClock() {
		return timer.Clock{}
	}
	return timer.Clock{Zone: t.TimeZone, OffsetMillis: offsetAt(t.calendar().zone, dueMillis)}
}

// next searches one period between changes of the clocks after the other. It leaves out what a clock
// has shown up to seenMillis.
func (c *calendar) next(afterMillis, seenMillis int64) (int64, error) {
	once := !c.cron.EveryHour()
	for within := afterMillis; ; {
		offset := offsetAt(c.zone, within)
		start, end := period(c.zone, within)
		shown := max(afterMillis+offset, seenMillis)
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
