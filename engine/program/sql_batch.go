package program

import (
	"cmp"
	"errors"
	"slices"

	"lockstep/engine/keys"
	"lockstep/engine/record"
	"lockstep/engine/value"
)

// These limits end a batch early, so that other transactions wait only briefly. They are part of the
// meaning of the log.
const (
	batchCost = CostLimit * 9 / 10
	// pruneCost applies to deletes, and leaves room for a cycle of rows that must go together.
	pruneCost   = CostLimit / 3
	batchFailed = 100
)

// MaxBatchRows limits the rows that a request may ask one batch to change.
const MaxBatchRows = 4000

// Batch makes an Evaluation one batch of a run: an UPDATE or DELETE of any size, in key order. The group
// has the only cursor, so repeated and concurrent batches never get the same row.
type Batch struct {
	Name  string // a digest of the statement and its params
	Title string // the statement without its values, for the audit log
	// Before is the progress that the node started from. Its Run may be the next one.
	Before RunProgress
	// Next is the cursor after all writes.
	Next       string
	Starts     bool // the node found no such run
	Status     bool // it only asks for the progress
	SkipFailed bool

	// These are empty before format 9.
	About     *RunStatement
	FirstCode string // of the first write's Misfit, if the node has found that its cascade fails
	Abandons  bool   // it ends the run where it is
}

// RunStatement is what a group records about the statement of a run, so that schema changes know what it depends on.
type RunStatement struct {
	Title    string // as in Batch
	Identity string // like Batch.Name, but the same after a rename
	Outline  string // like Batch.Name, but without the names of tables and columns
	Deletes  bool
	Folds    bool // it calls fold, whose results depend on the language
	Names    []UsedName
}

// UsedName is a name in a statement, with the numbers of what it means. Column 0 is the table itself.
// Table 0 means that it is no column of the statement's tables, but may become one.
type UsedName struct {
	Name          string
	Table, Column uint32
}

// AllColumns is the UsedName of a table whose columns a statement may use without naming them.
const AllColumns = "*"

// Fields lists the fields for a codec.
func (s *RunStatement) Fields(c *record.Codec) {
	record.Texts(c, &s.Title, &s.Identity, &s.Outline)
	record.Flags(c, &s.Deletes, &s.Folds)
	record.List(c, &s.Names, func(n *UsedName, c *record.Codec) {
		record.Texts(c, &n.Name)
		record.Numbers(c, &n.Table, &n.Column)
	})
}

func (b *Batch) fields(c *record.Codec) {
	record.Texts(c, &b.Name, &b.Title, &b.Next)
	record.Flags(c, &b.Starts, &b.Status, &b.SkipFailed)
	b.Before.Fields(c)
}

// RunProgress is what a group records about the latest run of a statement.
type RunProgress struct {
	Run       int64  // counts them from 1
	Next, End string // encoded keys: the rows from Next on and before End are left
	// Chosen means that some rows that depend on the row at Next are deleted. So that row follows,
	// whether it still matches or not.
	Chosen, Done     bool
	Changed, Skipped int64
	Dependents       int64 // rows that on_delete has deleted or changed
	NowMillis        int64 // of its start, which is 'now' in all batches
	LastMillis       int64 // of the last batch
	Meaning          int64 // a digest of the columns that it uses; Batch.Before has the present one
}

// Fields lists the fields for a codec.
func (p *RunProgress) Fields(c *record.Codec) {
	record.Numbers(c, &p.Run, &p.Changed, &p.Skipped, &p.Dependents, &p.NowMillis, &p.LastMillis, &p.Meaning)
	record.Texts(c, &p.Next, &p.End)
	record.Flags(c, &p.Chosen, &p.Done)
}

// FailedRow is a row that a batch couldn't change.
type FailedRow struct {
	Key []value.Value
	*Abort
}

// batchRun is the execution of one batch.
type batchRun struct {
	*SQLRun
	*Batch
	progress *RunProgress
	cursor   []byte    // becomes progress.Next
	before   Savepoint // the present row
	failed   []FailedRow
	worked   bool // an earlier row has used a part of the limits
}

// RunBatch makes the writes of a batch, and moves the progress past them. It stops before a row that has changed since
// the node read it, so a busy table only makes batches smaller. An abort concerns the whole batch.
func (r *SQLRun) RunBatch(ev *Evaluation, p *RunProgress) ([]FailedRow, *Abort, error) {
	r.Begin(ev.Tables[ev.Statements[0].Table], 0)
	b, writes := batchRun{SQLRun: r, Batch: ev.Batch, progress: p, cursor: []byte(p.Next), before: r.mark()}, ev.Statements[0].Writes
	for _, w := range writes {
		if passed, abort, err := b.row(w); !passed {
			p.Next = string(b.cursor)
			return b.failed, abort, err
		}
	}
	p.Next, p.Chosen, p.Done = b.Next, false, b.Next >= p.End
	return b.failed, nil, nil
}

func (b *batchRun) full() bool {
	return b.f.Meter.Used > batchCost || b.table.Deletes && b.f.Meter.Used > pruneCost || b.lim.Bytes < MaxBytesWritten/2
}

// row reports whether the cursor may pass the row of a write.
func (b *batchRun) row(w Write) (passed bool, abort *Abort, err error) {
	p, before := b.progress, b.before
	before.Advance()
	key, old, abort, err := b.locate(w)
	if key == nil || err != nil {
		return false, abort, err
	}
	revision, err := b.st.LastWriter(b.table.Table, key) // the batch's own cascades don't count
	if err != nil {
		return false, nil, err
	}
	b.cursor = keys.AppendTuple(b.cursor[:0], key)
	chosen := p.Chosen && p.Next == string(b.cursor)
	changed := !chosen && revision != w.Revision
	p.Chosen = chosen
	finished, dependents := true, p.Dependents
	switch {
	case b.worked && (changed || abort != nil || b.full() || len(b.failed) == batchFailed):
		return false, nil, nil
	case abort != nil:
		return false, b.explain(abort), nil
	case changed:
		return false, nil, &StaleError{Why: "other transactions kept changing the next row of " + b.table.Name}
	case w.Misfit != "":
		abort = &Abort{Code: cmp.Or(b.FirstCode, CodeEvaluationError), Message: clip(w.Misfit)}
	case old.IsNull(): // a cascade or another transaction has deleted it
	case w.Kind == Delete:
		finished, abort, err = b.prune(key)
	default:
		if _, abort, err = b.change(w.Kind, key, old); abort == nil && err == nil {
			abort, err = b.End()
		}
	}
	if stopped, ok := errors.AsType[*Abort](err); ok {
		abort, err = stopped, nil
	}
	switch {
	case err != nil:
		return false, nil, err
	case b.worked && (!finished || abort != nil && abort.Code == CodeCostExceeded): // in the next batch, it has the limits for itself
		before.Undo()
		p.Dependents = dependents
		return false, nil, nil
	case abort != nil && abort.Code == CodeForbidden: // never skipped: a caller without rights must not move the cursor
		return false, b.explain(abort), nil
	case abort != nil && chosen && b.SkipFailed && b.About != nil:
		abort.Step = b.at
		abort.extend("; the row " + KeyText(key) + " of " + b.table.Name + " is half deleted, so it can't be skipped: remove what is in its way")
		return false, abort, nil
	case abort != nil:
		before.Undo()
		p.Dependents = dependents
		if abort.Step = b.at; b.overLimits(abort) {
			abort.Message = "this row alone exceeds the limits of a transaction"
		}
		if chosen {
			abort.extend("; this row is half deleted: some rows that depended on it are gone")
		}
		if b.failed = append(b.failed, FailedRow{slices.Clone(key), abort}); !b.SkipFailed {
			return false, nil, nil
		}
		p.Skipped++
	case !finished:
		p.Chosen = true
		return false, nil, nil
	case !old.IsNull():
		p.Changed++
	}
	b.worked, b.cursor, p.Chosen = true, append(b.cursor, 0), false
	return true, nil, nil
}
