package timer

import (
	"slices"

	"lockstep/engine/program"
	"lockstep/engine/value"
)

const (
	opCall = "timer.call"
	opRun  = "timer.run"
	opMiss = "timer.miss"
	// These also record a Clock.
	opRunIn  = "timer.run_in"
	opMissIn = "timer.miss_in"

	opStart    = "timer.start"
	opContinue = "timer.continue"

	opExpire = "timer.expire"
	opTick   = "timer.tick"
	opPause  = "timer.pause"
	opResume = "timer.resume"
	opRerun  = "timer.rerun"
	opRetry  = "timer.retry"
	opForget = "timer.forget"
	opPut    = "timer.put"

	opForgetIf = "timer.forget_if"
)

// Operations declares the operations of timers. Times are in Unix milliseconds.
func Operations() program.Operations {
	id, count := program.StringParam("id"), program.IntParam("count")
	after, due, until := program.IntParam("after"), program.IntParam("due"), program.IntParam("until")
	zone, offset := program.StringParam("zone"), program.IntParam("zone_offset")
	return program.Operations{
		opCall:     {Params: []program.Param{id}},
		opRun:      {Targets: 1, Params: []program.Param{after, due}},
		opMiss:     {Targets: 1, Params: []program.Param{after, count, until}},
		opRunIn:    {Targets: 1, Since: 7, Params: []program.Param{after, due, zone, offset}},
		opMissIn:   {Targets: 1, Since: 7, Params: []program.Param{after, count, until, zone, offset}},
		opStart:    {Targets: 1, Since: 7},
		opContinue: {Targets: 1, Since: 7, Params: []program.Param{due, program.IntParam("rows")}},
		opExpire:   {Targets: 1, Params: []program.Param{program.IntParam("rows")}},
		opTick:     {},
		opPause:    {Targets: 1},
		opResume:   {Targets: 1, Params: []program.Param{program.BoolParam("skip")}},
		opRerun:    {Targets: 1},
		opRetry:    {Params: []program.Param{id}},
		opForget:   {Params: []program.Param{id}},
		opForgetIf: {Since: 9, Params: []program.Param{id, program.UintParam("revision")}},
		opPut: {Since: 9, Params: []program.Param{
			id, program.BoolParam("overdue"), program.UintParam("replaces"), program.UintParam("revision"), program.BytesParam("stored"),
		}},
	}
}

// The codes of operations that abort. They had no effect.
const (
	// CodeStale means that the work was done already, is paused or is not due.
	CodeStale           = "stale"
	CodeUnknownSchedule = "unknown_schedule"
	CodeUnknownCall     = "unknown_call"
	// CodeNotFailed means that there is nothing to retry.
	CodeNotFailed = "not_failed"
	// CodeNotReady means that a schedule is paused, or has an unfinished run.
	CodeNotReady = "schedule_not_ready"
)

// The results of MakeCall, RunSchedule and Continue. A batch of rows has a BatchResult.
const (
	ResultCommitted = "committed"
	ResultAborted   = "aborted"
	ResultBegun     = "begun" // a run over a table
	ResultHeld      = "held"  // by a transaction across groups; that counts as no attempt
)

// MaxExpiredRows limits the rows that one Expire removes.
const MaxExpiredRows = 2000

// Only the group may run these operations. Whoever submits one for a caller must first check that
// the caller may operate the group.
func request(name string, targets []string, params ...value.Value) program.Typed {
	return program.NewOperation(name, targets, params...).Own()
}

// MakeCall makes the next attempt of a delayed call that is due.
func MakeCall(id string) program.Typed { return request(opCall, nil, value.OfString(id)) }

// RunSchedule makes the run that follows the due time after, or the next attempt of the unfinished run.
func RunSchedule(name string, afterMillis, dueMillis int64) program.Typed {
	return Clock{}.RunSchedule(name, afterMillis, dueMillis)
}

// RunSchedule also records the clock of a run that begins.
func (c Clock) RunSchedule(name string, afterMillis, dueMillis int64) program.Typed {
	return c.request(opRun, opRunIn, name, value.OfInt(afterMillis), value.OfInt(dueMillis))
}

// Start adds a run that is due now. Continue makes it.
func Start(schedule string) program.Typed { return request(opStart, []string{schedule}) }

// Continue makes the next attempt or batch of the unfinished run. Unlike RunSchedule, it never adds a
// run. Primaries give 0 rows. Tests and rehearsals can ask for a number, whatever that costs.
func Continue(schedule string, dueMillis int64, rows int) program.Typed {
	return request(opContinue, []string{schedule}, value.OfInt(dueMillis), value.OfInt(int64(rows)))
}

// IsContinue reports whether an operation is that of Continue.
func IsContinue(op *program.Operation) bool { return op.Name == opContinue }

// MissRuns records that count runs after one due time and up to another will never be made.
func MissRuns(name string, afterMillis, count, untilMillis int64) program.Typed {
	return Clock{}.MissRuns(name, afterMillis, count, untilMillis)
}

// MissRuns also records the clock of the last one.
func (c Clock) MissRuns(name string, afterMillis, count, untilMillis int64) program.Typed {
	return c.request(opMiss, opMissIn, name, value.OfInt(afterMillis), value.OfInt(count), value.OfInt(untilMillis))
}

func (c Clock) request(plain, withClock, schedule string, params ...value.Value) program.Typed {
	if c.Zone == "" {
		return request(plain, []string{schedule}, params...)
	}
	return request(withClock, []string{schedule}, append(params, value.OfString(c.Zone), value.OfInt(c.OffsetMillis))...)
}

// clockIn returns the Clock that follows an operation's other params.
func clockIn(rest []value.Value) Clock {
	if len(rest) == 0 {
		return Clock{}
	}
	return Clock{rest[0].Str(), rest[1].Int()}
}

// Continues reports whether an operation moves a schedule on. Its first param is the due time before.
func Continues(op *program.Operation) bool {
	return slices.Contains([]string{opRun, opRunIn, opMiss, opMissIn}, op.Name)
}

// Expire removes up to some expired rows of a table. Its result is their number.
func Expire(table string, rows int) program.Typed {
	return request(opExpire, []string{table}, value.OfInt(int64(rows)))
}

// Tick only moves the group's time.
func Tick() program.Typed { return request(opTick, nil) }

// Pause pauses a schedule. Without a name, it pauses all schedules and delayed calls.
func Pause(schedule string) program.Typed { return request(opPause, []string{schedule}) }

// Resume ends the Pause of the same name. With skip, the runs that are due by now count as missed.
func Resume(schedule string, skip bool) program.Typed {
	return request(opResume, []string{schedule}, value.OfBool(skip))
}

// Rerun gives the last run of a schedule new attempts, if it has failed; or else its failed rows.
func Rerun(schedule string) program.Typed { return request(opRerun, []string{schedule}) }

// Retry gives a failed call new attempts.
func Retry(id string) program.Typed { return request(opRetry, nil, value.OfString(id)) }

// Forget deletes a delayed call.
func Forget(id string) program.Typed { return request(opForget, nil, value.OfString(id)) }

// ForgetIf is like Forget, but spares a call with another revision, which has taken over the id.
func ForgetIf(id string, revision uint64) program.Typed {
	return request(opForgetIf, nil, value.OfString(id), value.OfUint(revision))
}
