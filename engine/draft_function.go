package engine

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"lockstep/engine/entry"
	"lockstep/engine/program"
	"lockstep/engine/value"
)

// The Draft of a transaction function goes on after a statement that fails. It still checks no rights, and writes
// only if something reads. So Try executes it once more as the log would, and only that tells how each statement ends.

// Shown is what a function sees of one statement.
type Shown struct {
	Result  []byte // in JSON; nil after a failure
	Failure *program.Abort
}

func (d *Draft) isFunction() bool { return d.BeganMillis != 0 }

// Settle ends statement i of a function. failed is the error of its evaluation, if any. With caught, the function
// has seen it fail, so it is undone. No statement may follow unless goesOn. An abort as the error is that of a limit.
func (d *Draft) Settle(i int, failed error, caught bool) (goesOn bool, err error) {
	failed = cmp.Or(d.readErr, failed)
	abort, aborted := errors.AsType[*program.Abort](failed)
	switch {
	case d.ev.Open && len(d.statements) <= i: // an earlier statement has aborted
		return false, nil
	case d.ev.Open:
	case aborted && program.IsLimit(abort):
		return false, &program.Abort{Code: abort.Code, Step: program.StatementStep(i), Message: abort.Message}
	case aborted:
		d.present().failWith(abort)
	case failed != nil:
		return false, failed
	}
	if !caught {
		return failed == nil, nil
	}
	d.ev.Open, d.readErr = false, nil
	d.present().Caught = true
	d.undoFrom(i)
	return true, nil
}

// failWith notes an abort that the engine won't find by itself.
func (s *draftStatement) failWith(abort *program.Abort) {
	s.Failure = program.Abort{Code: abort.Code, Message: abort.Message}
	s.pending, s.Partial = nil, true
	if s.hasReadOwnRows() {
		s.noteEffects()
	} else {
		s.Writes = nil
	}
}

// RollBack adds a statement that undoes all from an earlier one on.
func (d *Draft) RollBack(to int) {
	d.Begin(nil, false, -1)
	d.present().Undoes = len(d.statements) - 1 - to
	d.undoFrom(to)
}

func (d *Draft) undoFrom(first int) {
	var earliest program.Savepoint
	for _, s := range d.statements[first:] {
		if earliest == nil && !s.undone {
			earliest = s.before
		}
		s.undone = true
	}
	if earliest == nil {
		return
	}
	earliest.Undo()
	d.run.Abandon()
	d.changes = changedKeys{}
	d.changes.add(&d.scratch.rows, d.scratch.began)
	d.rebuilt += d.changes.values.Len()
}

// UndoCost returns what undoing has cost since the last call, in the units of queries.
func (d *Draft) UndoCost() uint64 {
	const changeCost = 20
	cost := uint64(d.rebuilt) * changeCost
	d.rebuilt = 0
	return cost
}

// checkReturning refuses columns that the function can't know, because they depend on the revision of its commit.
func (d *Draft) checkReturning(s *draftStatement, columns []int) error {
	t := s.table
	for _, column := range columns {
		if column == t.RevisionIndex() {
			return &program.Abort{Code: program.CodeInvalid,
				Message: "a transaction function can't return _revision, which is known only at the commit: take the revision of the outcome"}
		}
		for _, w := range s.pending {
			for i, c := range t.Columns {
				isUnknown := w.Kind == program.Insert && !w.given[i] && program.UsesRevision(c.Default)
				isShown := i == column || t.Columns[column].Computed.Uses(i)
				if isUnknown && isShown {
					return d.needsRevision(t.Table, i)
				}
			}
		}
	}
	return nil
}

// Try executes a function's statements on the snapshot, with the caller's rights. It returns what the function
// sees of them, up to a new failure. An abort as the error is about the whole transaction, such as a limit or a forbidden table.
func (d *Draft) Try(o DryRunOptions) (shown []Shown, cost uint64, err error) {
	o.TimeMillis = d.TimeMillis
	d.collect()
	typed := d.attempt("").Typed()
	m, err := d.base.scratchMachine(o.Judge)
	if err != nil {
		return nil, 0, fmt.Errorf("prepare to try a function: %w", err)
	}
	it := entry.Item{ID: entry.ID{Key: d.ID.Key, Caller: o.Who.Name}, Token: o.Who.Token, Proc: -1, Params: typed.Params, Source: typed.Source}
	prog, params, ok := m.bind(m.compiled, &it)
	if !ok {
		return nil, 0, program.OverBudget("statements")
	}
	end, err := m.try(&it, prog, params, o)
	if err == nil && !end.Committed {
		err = &program.Abort{Code: end.Code, Step: end.Step, Message: end.Message}
	}
	if err != nil {
		return nil, m.meter.Used, err
	}
	shown = make([]Shown, len(m.endings))
	for i, ending := range m.endings {
		s := &d.ev.Statements[i]
		s.Seen = ending.Digest()
		if shown[i], err = show(s, ending); err != nil {
			return nil, m.meter.Used, err
		}
	}
	return shown, m.meter.Used, nil
}

func show(s *program.Statement, ending program.Ending) (Shown, error) {
	if ending.Failure != nil {
		return Shown{Failure: ending.Failure}, nil
	}
	result, err := s.ResultAfter(ending)
	return Shown{Result: value.AppendJSON(nil, result)}, err
}

// Commit returns a function in the form for the log, after Try. The name tells its attempts apart.
func (d *Draft) Commit(name string) (program.Typed, error) {
	err := d.certify()
	return d.attempt(name).Typed(), err
}

// attempt leaves out the results that the node has computed. The function has them, and the reads certify them.
func (d *Draft) attempt(name string) *program.Evaluation {
	ev := d.ev
	ev.Attempt, ev.Statements = &program.Attempt{Name: name}, slices.Clone(ev.Statements)
	for i := range ev.Statements {
		s := &ev.Statements[i]
		s.Columns, s.Rows, s.Warnings = nil, nil, nil
	}
	return &ev
}

// RolledBack returns a transaction that takes a function's id, so that none of its attempts can commit later.
func RolledBack() program.Typed {
	end := program.Abort{Code: program.CodeRolledBack, Step: "statements",
		Message: "the function has ended without a commit, after an earlier commit got no answer: use another id to run it again"}
	return (&program.Evaluation{End: end}).Typed()
}
