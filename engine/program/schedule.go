package program

import (
	"cmp"
	"slices"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/schema"
	"lockstep/engine/schema/tree"
	"lockstep/engine/value"
)

// Missed says what a schedule does with runs that could not be made on time.
type Missed string

// The values of the field missed.
const (
	CatchUp Missed = "catch_up" // make all of them, in order
	Latest  Missed = "latest"   // make only the last one that is due
	Skip    Missed = "skip"     // make none that is more than a minute late
)

// Timing says when a schedule is due. It has either Cron and TimeZone, or EveryMillis.
//
// The engine never interprets Cron and TimeZone, because the rules of time zones change between
// versions of the program. Nodes check them before they propose a schema, and log each due time.
type Timing struct {
	Cron, TimeZone string
	EveryMillis    int64
}

// Schedule is a declared schedule.
type Schedule struct {
	Name string
	Timing
	Missed Missed
	Over   *Over // nil: a run is one call

	invocation
	slots    int
	mistakes []schema.Problem // like those of a Program
}

// Procedure returns the name of the procedure that the schedule calls.
func (s *Schedule) Procedure() string { return s.name }

// Retry returns how a failed run is tried again.
func (s *Schedule) Retry() Retry { return s.retry }

// Call returns the call of one run. The call has no params if their evaluation aborts.
func (s *Schedule) Call(tx *lang.Tx, meter *lang.Meter) (Call, *Abort) {
	call, abort := s.evaluate(s.frame(tx, meter), "params")
	call.Sender = BySchema
	return call, abort
}

func (s *Schedule) frame(tx *lang.Tx, meter *lang.Meter) *lang.Frame {
	f := lang.Frame{Slots: make([]value.Value, s.slots), Tx: tx, Meter: meter}
	f.Slots[schema.ParamsSlot], f.Slots[callerSlot] = value.OfObject(emptyParams().Shape, nil), Caller("", nil)
	return &f
}

// Schedule returns the schedule with a name, or nil. c may be nil.
func (c *Compiled) Schedule(name string) *Schedule {
	if c == nil {
		return nil
	}
	i, ok := slices.BinarySearchFunc(c.Schedules, name, func(s *Schedule, name string) int { return strings.Compare(s.Name, name) })
	if !ok {
		return nil
	}
	return c.Schedules[i]
}

// MakesCalls reports whether the schema has a schedule, or a procedure with a delayed call.
func (c *Compiled) MakesCalls() bool {
	return len(c.Schedules) > 0 || slices.ContainsFunc(c.Procs, func(p *Program) bool { return p.UsesTimers })
}

// ExpiresRows reports whether the rows of any table expire.
func (c *Compiled) ExpiresRows() bool {
	return slices.ContainsFunc(c.Tables, func(t *schema.Table) bool { return t.Expiry != nil })
}

func (c *Compiled) compileSchedules(section tree.Cursor, z *compileBudget) {
	if !section.Here() || !schema.NeedTimers(section, c.env.Version(), "the field schedules") {
		return
	}
	entries := section.Entries()
	if len(entries) > MaxSchedules {
		section.Fail(tree.Invalid, "%d schedules; a schema has at most %d", len(entries), MaxSchedules)
		return
	}
	fields := []string{"cron", "time_zone", "every", "params", "missed", "retry"}
	if c.env.Version() >= lang.ApplicationsVersion {
		fields = append(fields, "over")
	}
	for _, e := range entries {
		at := e.Value
		if schema.Name(at, "schedule", e.Key) && at.Object([]string{"call"}, fields...) {
			comp := c.newCompiler(lang.TxFull, emptyParams(), z)
			s := &Schedule{Name: e.Key, Timing: readTiming(at), Missed: readMissed(at.Field("missed"))}
			if at.Field("over").Here() && slices.Contains(fields, "over") {
				c.compileOverSchedule(s, comp, at)
			} else {
				s.invocation = comp.invocation(at)
			}
			s.slots, s.mistakes, c.Schedules = comp.next, comp.mistakes, append(c.Schedules, s)
		}
	}
}

func readTiming(at tree.Cursor) (t Timing) {
	cron, zone, every := at.Field("cron"), at.Field("time_zone"), at.Field("every")
	switch {
	case cron.Here() == every.Here():
		at.Fail(tree.Invalid, `a schedule has either cron, such as "0 3 * * *", or every, such as 10s`)
	case every.Here() && zone.Here():
		zone.Fail(tree.Invalid, "only cron has a time zone; every counts plain time")
	case every.Here():
		var ok bool
		if t.EveryMillis, ok = schema.ParseDuration(every.Node.Text); !ok || t.EveryMillis < minEveryMillis {
			every.Fail(tree.Invalid, "a duration of at least a second is wanted here, such as 10s, 5m or 1d")
		}
	default:
		t.Cron, t.TimeZone = shortText(cron), cmp.Or(shortText(zone), "UTC")
	}
	return t
}

func shortText(at tree.Cursor) string {
	text, ok := at.Text()
	if ok && (text == "" || len(text) > maxCronBytes) {
		at.Fail(tree.Invalid, "text of 1 to %d bytes is wanted here", maxCronBytes)
	}
	return text
}

func readMissed(at tree.Cursor) Missed {
	text, ok := at.Text()
	if !ok {
		return CatchUp
	}
	if !slices.Contains([]Missed{CatchUp, Latest, Skip}, Missed(text)) {
		at.Fail(tree.Invalid, "missed is %s, %s or %s", CatchUp, Latest, Skip)
	}
	return Missed(text)
}
