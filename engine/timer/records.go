package timer

import (
	"cmp"

	"lockstep/engine/program"
	"lockstep/engine/zone"
)

// These limits are part of the meaning of the log.
const (
	// MaxCalls and MaxBytes limit the delayed calls of a group, including the failed ones.
	MaxCalls = 10_000_000
	MaxBytes = 10 << 30
	// KeptRuns is how many runs of a schedule are remembered.
	KeptRuns = 10
	// KeptTimings is how many former timings of a schedule can still owe runs.
	KeptTimings = 100
	// floorEvery is the number of dequeued calls after which the queue's floor is raised.
	floorEvery = 1024
	// maxMessageBytes limits the message of a failure.
	maxMessageBytes = 300
)

// Summary has what concerns all timers of a group.
type Summary struct {
	// Paused stops schedules and delayed calls, but not the expiry of rows.
	Paused bool
	// Pending and Failed count the delayed calls that exist, and Bytes is their size.
	Pending, Failed, Bytes int64
	// These count since the group began: delayed calls that committed, their attempts that
	// aborted, and removed rows.
	Made, Aborted, Expired int64
	// RowsAside counts the delayed calls that exist for rows of schedules.
	RowsAside int64

	// floor is a key before which the queue is empty, so that scans needn't pass over the deleted
	// keys there. It is raised after some calls have been dequeued.
	floor    string
	dequeued int
}

func (s *Summary) fields(c *codec) {
	c.flag(&s.Paused)
	numbers(c, &s.Pending, &s.Failed, &s.Bytes, &s.Made, &s.Aborted, &s.Expired)
	numbers(c, &s.dequeued)
	c.texts(&s.floor)
	if c.more(s.RowsAside != 0) {
		numbers(c, &s.RowsAside)
	}
}

// Failure is the abort of an attempt. Its Code is empty if there was none.
type Failure struct{ Code, Step, Message string }

// Attempts says how far a call has come.
type Attempts struct {
	AtMillis int64 // of the next attempt; 0: there is none
	Aborted  int   // attempts so far
	Failure        // of the last one
}

func (a *Attempts) fields(c *codec) {
	numbers(c, &a.AtMillis)
	numbers(c, &a.Aborted)
	c.texts(&a.Code, &a.Step, &a.Message)
}

// Delayed is a delayed call.
type Delayed struct {
	program.Call
	Attempts
	Row *Row // nil: a later step has stored it

	bytes int // of the stored record; 0: it is not stored
}

// Failed reports whether the call has used up its attempts.
func (d *Delayed) Failed() bool { return d.AtMillis == 0 }

func (d *Delayed) fields(c *codec) {
	c.texts(&d.Procedure)
	d.Params = c.value(d.Params)
	numbers(c, &d.DueMillis, &d.Retry.AfterMillis)
	numbers(c, &d.Retry.Attempts)
	numbers(c, &d.Revision)
	d.Attempts.fields(c)
	if c.section(d.Row != nil) {
		d.Row = cmp.Or(d.Row, &Row{})
		d.Row.fields(c)
	}
	if c.more(d.Sender != "") {
		c.texts(&d.Sender)
	}
}

// EncodeCall returns a call in the form that a prepared part keeps; nil for nil.
func EncodeCall(c *program.Call) []byte {
	if c == nil {
		return nil
	}
	return encode(&Delayed{Call: *c})
}

// DecodeCall reverses EncodeCall.
func DecodeCall(id string, raw []byte) (*program.Call, error) {
	if raw == nil {
		return nil, nil
	}
	d := Delayed{Call: program.Call{ID: id}}
	if !decode(raw, &d) {
		return nil, errDamaged
	}
	return &d.Call, nil
}

// Run is a run of a schedule, or some that were missed one after the other.
type Run struct {
	DueMillis  int64 // of the last one, if they were missed
	Missed     int64 // 0: the run was made
	TimeMillis int64 // tx.now of its last attempt
	Revision   uint64
	Attempts
	Manual bool // Start has added it, so it is none of the timing's due times
	Rows   Progress
}

func (r *Run) fields(c *codec) {
	numbers(c, &r.DueMillis, &r.Missed, &r.TimeMillis)
	numbers(c, &r.Revision)
	r.Attempts.fields(c)
	if c.section(r.Manual || r.OverTable()) {
		c.flag(&r.Manual)
		r.Rows.fields(c)
	}
}

// Schedule is the state of a declared schedule.
type Schedule struct {
	*program.Schedule
	// LastDueMillis is the last due time that was begun or missed, or else the time at which the
	// schedule got its timing. No run begins at or before it.
	LastDueMillis int64
	// SkipUntilMillis makes the runs up to that time count as missed.
	SkipUntilMillis int64
	Paused          bool
	// These count runs that committed, that used up their attempts, and that were missed.
	Committed, Failed, Missed int64
	Runs                      []Run // newest first
	// Former has the earlier timings that may still owe runs, oldest first.
	Former []FormerTiming
	// Clock belongs to the last due time that was begun or missed. It is empty if the log didn't say.
	Clock Clock
	// KeepsClock means that the group's format can record a Clock. It is not stored.
	KeepsClock bool
	// Zones has the rules of the zones that the schema declares. They are stored with it.
	Zones map[string]*zone.Rules
}

// Clock says what the clocks of a zone showed at a due time, by the rules of the primary that logged it.
type Clock struct {
	Zone         string
	OffsetMillis int64 // ahead of UTC
}

// FormerTiming is a timing that a schema change has replaced. It still gives the due times up to then.
type FormerTiming struct {
	program.Timing
	UntilMillis int64
}

// Unfinished returns the run that waits for another attempt or batch, or nil. Later runs wait behind it.
func (s *Schedule) Unfinished() *Run {
	if len(s.Runs) > 0 && s.Runs[0].AtMillis != 0 {
		return &s.Runs[0]
	}
	return nil
}

// Failing returns the last run that was made if its last attempt aborted, and otherwise nil.
func (s *Schedule) Failing() *Run {
	for i := range s.Runs {
		if r := &s.Runs[i]; r.Code != "" {
			return r
		} else if r.Missed == 0 && r.AtMillis == 0 {
			break
		}
	}
	return nil
}

func (s *Schedule) fields(c *codec) {
	numbers(c, &s.LastDueMillis, &s.SkipUntilMillis, &s.Committed, &s.Failed, &s.Missed)
	c.flag(&s.Paused)
	n := len(s.Runs)
	if numbers(c, &n); c.reading {
		s.Runs = make([]Run, min(max(n, 0), KeptRuns))
	}
	for i := range s.Runs {
		s.Runs[i].fields(c)
	}
	if c.more(s.Clock.Zone != "" || len(s.Former) > 0) {
		c.texts(&s.Clock.Zone)
		numbers(c, &s.Clock.OffsetMillis)
	}
	for i := 0; c.more(i < len(s.Former)); i++ {
		if c.reading {
			s.Former = append(s.Former, FormerTiming{})
		}
		f := &s.Former[i]
		c.texts(&f.Cron, &f.TimeZone)
		numbers(c, &f.EveryMillis, &f.UntilMillis)
	}
}
