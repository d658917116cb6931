package engine

import (
	"cmp"
	"fmt"
	"slices"

	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/engine/program"
	"lockstep/engine/prose"
	"lockstep/engine/value"
)

// These limits end a batch of a run early, so that other transactions wait only briefly.
// They are part of the meaning of the log.
const (
	overCost    = program.CostLimit / 5
	overRowCost = 50 // for each row, without the call
	overBytes   = 1 << 20
	overFailed  = 100
)

const overStep = "over"

// overBatch is one transaction of a run over a table. It calls a procedure for the next rows
// in key order and moves the cursor past them. The group has the only cursor, so repeated
// and concurrent batches never get the same row.
type overBatch struct {
	rowWalk
	program.OverBatch
	judgedAt int64
	failed   []value.Value
	doubt    string // why the progress may be that of another migration
}

func (e *executor) runOver(in *entry.Batch, it *entry.Item, o *program.Over, nowMillis, judgedAt int64) (value.Value, *program.Abort, error) {
	who := access.Who{Name: it.ID.Caller, Token: it.Token}
	if j := e.callers.judge; j != nil && !j.SeesAll(who, judgedAt, o.Table.Name) {
		return value.Value{}, &program.Abort{Code: access.Code, Step: overStep, Message: "a run needs the right to read all rows of " + o.Table.Name}, nil
	}
	b := overBatch{rowWalk: rowWalk{Over: o, e: e, entry: in, item: it, nowMillis: nowMillis}, OverBatch: o.Batch(e.frame.Slots[0]), judgedAt: judgedAt}
	var abort *program.Abort
	var err error
	if b.progress, err = loadRun(&e.rows, o); err == nil && b.progress.number == 0 && e.callers.format >= FormatUpkeep {
		err = b.recall()
	} else {
		b.doubt = b.progress.doubtAbout(e.machine.compiled, o.Procedure, o.Digest)
	}
	b.checkStarter(who)
	if err == nil && b.Rows > 0 {
		abort, err = b.run(who)
	}
	e.meter.Used = b.cost
	return b.progress.result(b.failed, b.doubt), abort, err
}

// checkStarter puts the run in doubt if it isn't the caller's to continue.
func (b *overBatch) checkStarter(who access.Who) {
	hidden := b.e.callers.hidesRun(who, b.judgedAt, b.progress.starter)
	switch {
	case hidden && b.Rows == 0: // it only asks for the progress
		b.doubt = hiddenCounts
		b.progress.called, b.progress.skipped = 0, 0
	case b.belongsToAnother(who):
		b.doubt = "the latest run was begun by another user or with other claims, so its calls may not have done what yours would"
	case hidden:
		b.doubt = hiddenRun
	}
}

// belongsToAnother reports whether another user has begun the run, and its calls may depend on who makes them.
func (b *overBatch) belongsToAnother(who access.Who) bool {
	if !b.progress.starter.isUser() || b.progress.starter == b.e.callers.asStarter(who) {
		return false
	}
	return b.Procedure.NamesCaller || b.e.callers.restricts(who, b.judgedAt)
}

// save records the progress after some work.
func (b *overBatch) save() {
	if b.progress.time = b.e.tx.Now; b.e.callers.format >= FormatUpkeep && !slices.Contains(b.progress.texts, b.Digest) {
		b.progress.note(b.e.machine.compiled, b.Procedure)
	}
	b.progress.save(&b.e.rows, b.Over)
}

// run starts or continues the run that the batch names.
func (b *overBatch) run(who access.Who) (*program.Abort, error) {
	p, constants := &b.progress, string(value.AppendJSON(nil, b.Constants))
	starts, unfinished := b.Run == p.number+1, p.number > 0 && !p.done
	// In an older format, only a fork without history has a digest. Older programs take that for other params.
	sameParams := constants == p.constants || b.e.callers.format >= FormatTenants && digestOfParams(constants) == p.constants
	switch {
	case starts && unfinished && !b.e.callers.mayDiscard(who, b.judgedAt, p.starter):
		return anothersRun(p.number), nil
	case starts:
		*p = runProgress{number: b.Run, marks: cmp.Or(p.marks, b.e.Revision()), constants: constants, time: b.e.tx.Now, versions: p.versions,
			runWork: runWork{earlier: withVersions(p.earlier, p.texts...), targets: p.targets}, starter: b.e.callers.asStarter(who)}
		b.doubt = ""
		b.e.parts.scan(b.Table)
		if err := b.findEnd(); err != nil || p.end == "" {
			p.done = true
			// Only a call proves that a caller with limited rights may start a run.
			if c := b.e.callers; c.format >= FormatUpkeep && (c.judge == nil || c.judge.Free(who, b.judgedAt)) {
				b.save()
			}
			return nil, err
		}
	case b.doubt != "":
		return runConflict("%s", b.doubt), nil
	case b.Run != p.number:
		return runConflict("the latest run is number %d, not %d", p.number, b.Run), nil
	case !sameParams && !b.e.callers.mayDiscard(who, b.judgedAt, p.starter): // they may be another tenant's
		return runConflict("the run was started with other params"), nil
	case !sameParams:
		return runConflict("the run was started with other params: %.200s", p.constants), nil
	case p.done:
		p.save(&b.e.rows, b.Over) // under the new name, if the procedure was renamed
		return nil, nil
	}
	abort, err := b.visit()
	b.save()
	return abort, err
}

func runConflict(format string, args ...any) *program.Abort {
	return &program.Abort{Code: program.CodeConflict, Step: overStep, Message: prose.Sprintf(format, args...)}
}

// visit calls the procedure for the rows of the batch. An abort concerns the whole batch.
func (b *overBatch) visit() (refused *program.Abort, err error) {
	b.e.parts.scan(b.Table)
	err = b.walk(b.Rows, func(key []value.Value, tuple string) (bool, error) {
		if b.spent() || len(b.failed) == overFailed {
			return false, nil
		}
		abort, err := b.call(key, tuple)
		switch {
		case abort == nil || err != nil:
			return true, err
		case abort.Code == access.Code: // never skipped: a caller without rights must not move the cursor
			refused = &program.Abort{Code: abort.Code, Step: abort.Step, Message: fmt.Sprintf("row %s: %.200s", program.KeyText(key), abort.Message)}
			return false, nil
		case b.crowded(abort):
			return false, nil
		}
		if b.failed = append(b.failed, failedRow(key, abort)); b.SkipFailed {
			b.progress.skipped++
		}
		return b.SkipFailed, nil
	})
	return refused, err
}

// call runs the procedure with the caller's rights. It undoes a call that aborts.
func (b *overBatch) call(key []value.Value, tuple string) (*program.Abort, error) {
	row, err := b.row(key, tuple)
	if err != nil || row.IsNull() {
		return nil, err
	}
	before := b.e.savepoint()
	b.prepare(b.Params(row, b.Constants))
	_, abort, err := b.e.runFor(b.item, b.Procedure, b.judgedAt)
	b.cost += b.e.meter.Used
	if abort != nil || err != nil {
		b.e.rollbackTo(before)
		if b.crowded(abort) {
			b.e.forgetSince(before)
		}
		return abort, err
	}
	b.called(before, tuple)
	return nil, nil
}
