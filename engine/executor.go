package engine

import (
	"errors"

	"lockstep/engine/access"
	"lockstep/engine/across/coordinator"
	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
	"lockstep/engine/feed"
	"lockstep/engine/keyspace"
	"lockstep/engine/lang"
	"lockstep/engine/outcome"
	"lockstep/engine/overlay"
	"lockstep/engine/program"
	"lockstep/engine/value"
)

// executor runs the programs of items, one at a time, and keeps their buffers for reuse.
// It implements program.State for the programs that it runs.
type executor struct {
	rows     overlay.Overlay
	held     *tasks
	callers  *callers
	dropped  *drops
	revision uint64 // of the last item
	trace    func(*program.Trace)
	journal  *program.Journal // for the trace of a dry run
	parts    partState
	asker    asker // of the present program, if it uses timers
	lookups  access.Lookups
	began    overlay.Mark // of the program whose rights are looked up
	senders  access.Senders
	arrivals Arrivals

	observer   Observer    // nil unless the present entry is observed
	executions []Execution // of the present item

	// These are empty in speculation, which runs no operations.
	machine     *Machine
	subjects    subjectTable // a copy, because the rows' functions can't refer to the variable that holds them
	call        opCall       // of the present item
	coordinator coordinator.Coordinator

	directRun  *program.SQLRun // nil until it is needed
	stale      bool            // the present item is a SQL transaction that must be evaluated again
	trying     bool            // it is a dry run on the snapshot of its evaluation
	rehearsing bool            // it has been certified in another history

	quotaItem

	endings []program.Ending // of the last transaction function

	frame   lang.Frame
	meter   lang.Meter
	tx      lang.Tx
	limits  program.Limits
	scratch []byte
	probe   []byte
	emitted feed.Buffer
	// silent leaves the present item out of the feed. A large file would add thousands of empty events.
	silent  bool
	arena   keyspace.Arena // valid until the next commit
	results keyspace.Arena // referenced by replies; released by the garbage collector
	written int            // bytes of outcomes, rows and index entries since the last commit
}

func (e *executor) init(held *tasks, who *callers, dropped *drops, trace func(*program.Trace)) {
	e.held, e.callers, e.dropped, e.trace = held, who, dropped, trace
	e.frame.Meter, e.frame.Tx, e.frame.Arena = &e.meter, &e.tx, e.rows.Values()
}

// attempt executes an item at e.revision. Its changes are in e.rows; an aborted item has
// none. If wanted is false, the outcome's result is valid only until the next use of e.
func (e *executor) attempt(b *entry.Batch, it *entry.Item, prog *program.Program, params value.Value, nowMillis int64, wanted bool) (outcome.Outcome, error) {
	e.rows.Begin()
	e.executions, e.stale = e.executions[:0], false
	e.quotaItem = quotaItem{restores: it.Restores}
	e.emitted.Reset()
	e.prepare(b, it, prog, params, nowMillis)
	judged := nowMillis
	if e.callers.format >= formatAgreedTime { // tokens expire by the timestamps of entries: see tick
		judged = b.TimeMillis
	}
	var result value.Value
	var abort *program.Abort
	var err error
	if prog.Operation != nil {
		e.call = opCall{
			Invocation: program.Invocation{Operation: prog.Operation, Params: params, Caller: it.ID.Caller, Revision: e.revision, NowMillis: nowMillis},
			entry:      b, item: it, judgedAt: judged,
		}
	}
	e.rows.ShareIterators()
	switch {
	case prog.Over != nil:
		result, abort, err = e.runOver(b, it, prog.Over, nowMillis, judged)
	case prog.Operation != nil && prog.Operation.Own: // the group needs no rights
		result, abort, err = e.runOperation(prog)
	default:
		result, abort, err = e.runFor(it, prog, judged)
	}
	e.rows.EndSharing()
	if err != nil {
		return outcome.Outcome{}, err
	}
	o := outcome.Outcome{
		ID: it.ID, Fingerprint: it.Fingerprint, Revision: e.revision,
		TimeMillis: nowMillis, Committed: abort == nil,
	}
	if abort != nil {
		e.rows.Rollback()
		e.emitted.Reset()
		o.Code, o.Step, o.Message = abort.Code, abort.Step, abort.Message
		return o, nil
	}
	e.scratch = e.appendResult(e.scratch[:0], result)
	o.Result = e.scratch
	if wanted {
		o.Result = e.results.Keep(e.scratch)
	}
	return o, nil
}

func (e *executor) prepare(b *entry.Batch, it *entry.Item, prog *program.Program, params value.Value, nowMillis int64) {
	e.limits, e.acknowledges = program.DefaultLimits(), false
	e.meter = lang.Meter{Limit: program.CostLimit}
	e.tx = lang.Tx{
		Item: &it.ID, Revision: int64(e.revision), Seed: b.Seed,
		Now: instant(nowMillis),
	}
	if cap(e.frame.Slots) < prog.Slots {
		e.frame.Slots = make([]value.Value, prog.Slots)
	}
	e.frame.Slots = e.frame.Slots[:prog.Slots]
	clear(e.frame.Slots)
	e.frame.Slots[0] = params
	if prog.SeesCaller {
		prog.SetCaller(&e.frame, e.callers.askerOf(it, nowMillis).value())
	}
}

// run runs the program of the present item on the rows that its caller may see.
func (e *executor) run(it *entry.Item, prog *program.Program, rows program.State) (value.Value, *program.Abort, error) {
	if prog.Operation != nil {
		return e.runOperation(prog)
	}
	if abort := prog.Forges(); abort != nil && e.callers.guards() {
		return value.Value{}, abort, nil
	}
	if prog.IsSQL() {
		return e.runSQL(it, prog, rows)
	}
	if prog.ImportsInto() != nil {
		return e.runImport(prog, rows, it)
	}
	if e.trace == nil {
		return prog.Run(&e.frame, rows, &e.limits)
	}
	t := program.Trace{Journal: e.journal}
	result, abort, err := prog.RunWith(&e.frame, rows, &e.limits, program.Extras{Trace: &t})
	e.trace(&t)
	return result, abort, err
}

// savepoint is a point within an item to which its changes can be undone.
type savepoint struct {
	rows    overlay.Mark
	emitted feed.Buffer

	executions int // see forgetSince
}

func (e *executor) savepoint() savepoint {
	return savepoint{e.rows.Mark(), e.emitted, len(e.executions)}
}

func (e *executor) rollbackTo(p savepoint) {
	e.rows.RollbackTo(p.rows)
	e.emitted = p.emitted
}

// appendResult appends the result of the present item. That of a prepare keeps its doubles apart from
// its ints, and its decimals from its strings, because later parts compute with it.
func (e *executor) appendResult(dst []byte, result value.Value) []byte {
	if e.parts.prepared != nil && e.parts.request != nil && e.machine.format >= FormatGuards {
		if e.machine.compiled.Language >= lang.UpkeepVersion {
			if texts := lang.TextTypesOf(result); texts.Any() {
				return participant.Result{JSON: value.AppendPointedJSON(nil, result), TextTypes: texts.JSON()}.Append(dst)
			}
		}
		return value.AppendPointedJSON(dst, result)
	}
	return value.AppendJSON(dst, result)
}

// chargeStep adds the cost of a step to the transaction, and separates aborts from errors.
func (e *executor) chargeStep(cost uint64, err error) (*program.Abort, error) {
	var abort *program.Abort
	if err != nil && !errors.As(err, &abort) {
		return nil, err
	}
	if fault := e.meter.Charge(cost); fault != nil && abort == nil {
		abort = &program.Abort{Code: fault.Code(), Message: fault.Message(), Fault: fault}
	}
	return abort, nil
}
