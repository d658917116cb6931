package engine

import (
	"bytes"
	"crypto/sha256"

	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/engine/keyspace"
	"lockstep/engine/outcome"
	"lockstep/engine/overlay"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// One node evaluates the statements of a SQL transaction on a snapshot (Draft). The log has what they
// read and the rows to write, but no SQL. Each replica reads the same keys again (certify.go). If it
// finds the same revisions, the transaction happens here in the log. If not, nothing is recorded.
// Simple writes by key need no snapshot: the log has their expressions instead (program.Direct).

// digestBytes is the length of the digests in an Evaluation.
const digestBytes = 16

// runSQL runs a SQL transaction on the rows that its caller may write.
func (e *executor) runSQL(it *entry.Item, prog *program.Program, rows program.State) (result value.Value, abort *program.Abort, err error) {
	if prog.IsDirect() {
		if e.directRun == nil {
			e.directRun = program.NewSQLRun(&e.frame, nil, &e.limits, nil)
		}
		result, abort, err = e.directRun.RunDirect(prog, rows, access.Denied)
	} else {
		result, abort, err = e.runEvaluated(it, prog, program.NewSQLRun(&e.frame, rows, &e.limits, e.markSQL))
	}
	if stale, ok := err.(*program.StaleError); ok {
		e.stale = true
		return value.Value{}, &program.Abort{Code: outcome.CodeStale, Step: stale.Key, Message: stale.Why}, nil
	}
	return result, abort, err
}

func (e *executor) runEvaluated(it *entry.Item, prog *program.Program, run *program.SQLRun) (result value.Value, abort *program.Abort, err error) {
	ev := prog.Evaluation(e.frame.Slots[0])
	if ev == nil {
		return result, &program.Abort{Code: program.CodeInvalid, Step: "statements", Message: "the transaction does not fit the group's schema"}, nil
	}
	who := access.Who{Name: it.ID.Caller, Token: it.Token}
	cost, err := e.certify(who, ev)
	switch {
	case err != nil:
	case ev.Batch != nil:
		result, abort, err = e.runBatch(who, ev, run)
	case ev.Attempt != nil:
		result = ev.Attempt.Result()
		e.endings, abort, err = run.RunFunction(ev, e.functionRights(who, prog), e.trying)
	default:
		result, abort, err = run.Run(ev, e.trying)
	}
	e.meter.Used += cost // it has its own limit
	return result, abort, err
}

func (e *executor) functionRights(who access.Who, prog *program.Program) program.FunctionRights {
	seesAll := func(table string) bool { return e.callers.judge == nil || e.callers.judge.SeesAll(who, 0, table) }
	return program.FunctionRights{Denied: access.Denied, NameValues: func(a *program.Abort) { prog.NameValues(a, seesAll) }}
}

// sqlSavepoint implements program.Savepoint.
type sqlSavepoint struct {
	e *executor
	savepoint
}

func (e *executor) markSQL() program.Savepoint { return &sqlSavepoint{e, e.savepoint()} }

func (p *sqlSavepoint) Undo()    { p.e.rollbackTo(p.savepoint) }
func (p *sqlSavepoint) Advance() { p.savepoint = p.e.savepoint() }

// Effect leaves out the revision, which the node can't know.
func (p *sqlSavepoint) Effect(t *schema.Table) []byte {
	h := sha256.New()
	var buf []byte
	for _, u := range p.changes() {
		if keyspace.NumberOf(u.Slot.Key) != t.ID {
			continue
		}
		buf = value.AppendBinary(buf[:0], value.OfBytes(u.Slot.Key))
		if row := u.Slot.Row; !row.IsNull() {
			buf = keyspace.AppendRow(buf, t, 1, row)
		}
		h.Write(append(buf, 0))
	}
	return bytes.Clone(h.Sum(buf[:0])[:digestBytes])
}

func (p *sqlSavepoint) changes() []overlay.Change { return p.e.rows.Changes(p.rows) }
