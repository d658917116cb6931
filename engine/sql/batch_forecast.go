package sql

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/keyspace"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// A run with risks is tried in memory before its first write, row by row. A batch may end after any row, so after
// each one the statement must still find the same for the later rows that read what has changed.

const (
	// briefCost limits a forecast that a batch makes within its usual deadline. It pays for about 50,000 rows.
	briefCost = 25 * program.CostLimit
	// rereadCost limits the evaluations of later rows to some seconds, plus rereadRowCost for each changed row.
	rereadCost    = 100 * program.CostLimit
	rereadRowCost = 20_000
	// smallCascadeCost surely fits into one batch, in which the log undoes a failed row by itself.
	smallCascadeCost = program.CostLimit / 20
	// maxDisturbed limits the key prefixes that are evaluated one by one after a row. Beyond it, all later rows are.
	maxDisturbed = 10_000
)

var errTooCostly = errors.New("the forecast takes too long")

// forecast tries the rest of a run.
type forecast struct {
	evaluation // a copy, whose draft changes
	batch      *program.Batch
	state      *engine.Forecast

	before, after *engine.Draft       // the snapshot, and the rows of state
	whole         *engine.Draft       // the statement as one transaction; nil unless that commits
	watched       []reading           // whose rows are compared
	disturbed     map[string]*reading // by the key prefixes of the rows that read what the present row has changed
	credit        uint64              // for evaluating those
	limit         uint64              // the cost at which it gives up, even within a query

	obstacle *program.Abort // of the first row that fails
}

// newForecast returns a forecast whose cost the caller must take over. A brief one ends with errTooCostly.
func (e *evaluation) newForecast(b *program.Batch, brief bool) *forecast {
	f := &forecast{evaluation: *e, batch: b, state: e.draft.Forecast(), disturbed: map[string]*reading{}, credit: rereadCost}
	f.limit = math.MaxUint64
	if brief {
		f.limit = e.cost + briefCost
	}
	f.state.Charge, f.state.Changed = f.charge, f.noteChange
	f.state.Passed = func() { f.cost += rowCost } // the next poll sees it
	f.Access = (&run{Options: e.Options}).filter  // asks once for each table
	f.Poll = func(cost uint64) error {
		switch {
		case cost > f.limit:
			return errTooCostly
		case e.Poll == nil:
			return nil
		}
		return e.Poll(cost)
	}
	return f
}

func gaveUp(err error) bool {
	return errors.Is(err, errTooCostly) || errors.Is(err, engine.ErrForecastFull)
}

// checkSeesAll anticipates the log's refusal, because a forecast would tell of hidden rows.
func (e *evaluation) checkSeesAll() error {
	if e.Access == nil {
		return nil
	}
	changed := []*schema.Table{e.table}
	if e.kind == program.Delete {
		changed = append(changed, e.table.Cascades()...)
	}
	for _, t := range changed {
		visible, err := e.Access(t)
		if err != nil || visible != nil {
			e.draft.Use(e.table, true)
			return cmp.Or[error](e.asAbort(err, false), &program.Abort{Code: access.Code, Message: "a run needs the right to read all rows of " + t.Name})
		}
	}
	return nil
}

// checkRun refuses a run that may end otherwise than one transaction. It completes the preview, unless that is nil.
func (e *evaluation) checkRun(s *Statement, b *program.Batch, p *Preview) error {
	if e.risks.reads == nil && !e.risks.mayFail() || b.Next >= b.Before.End {
		return nil
	}
	if err := e.checkSeesAll(); err != nil {
		return err
	}
	// Other differences make a row fail, so the run itself reports them.
	mayDifferSilently := e.risks.reads != nil || e.risks.sharedNulls
	f := e.newForecast(b, p == nil && !mayDifferSilently)
	defer func() { e.cost = f.cost }()
	if !b.Before.Chosen { // a half-deleted row is no state to compare with
		f.watched = e.risks.reads
	}
	var err error
	if b.Starts && e.risks.mayFail() && !e.risks.random {
		f.whole, err = f.asOneTransaction(s)
	}
	seeksObstacle := p != nil && e.kind == program.Delete && (e.risks.ordered || p.Obstacle != "")
	if err == nil && (f.watched != nil || f.whole != nil || seeksObstacle || e.risks.sharedNulls) {
		err = f.tryRun()
	}
	if seeksObstacle && f.obstacle != nil {
		guarded := b.About != nil // by guardCascade
		p.Obstacle, p.Skippable = f.obstacle.Message, b.SkipFailed && guarded
	} else if seeksObstacle && err == nil {
		p.Obstacle = "" // an earlier row takes it away
	}
	switch {
	case gaveUp(err) && f.watched != nil:
		return f.refuseReading(&f.watched[len(f.watched)-1], "and it has too many rows to check that later batches would find the same")
	case gaveUp(err) && e.risks.sharedNulls:
		return invalid("a set_null empties a column that another reference shares, and the run has too many rows to check that no cascade misses one: " +
			"split it with a condition")
	case gaveUp(err):
		return nil
	case err == nil && e.risks.sharedNulls && p == nil && f.obstacle != nil && !b.SkipFailed: // the rows after it weren't tried
		return invalid("the run would stop halfway, and a cascade could then miss rows: %s", f.obstacle.Message)
	}
	return err
}

// asOneTransaction returns a flushed draft, or nil if the statement aborts.
func (f *forecast) asOneTransaction(s *Statement) (*engine.Draft, error) {
	e := f.evaluation
	e.draft, e.byKey, e.rowsRead = f.draft.Another(), nil, 0
	err := e.begin(s, false)
	if err == nil {
		err = e.change()
	}
	if err == nil {
		_, err = e.draft.Flush()
	}
	f.cost = e.cost
	if _, aborted := errors.AsType[*program.Abort](err); aborted || errors.Is(err, engine.ErrDraftEnded) {
		return nil, nil
	}
	return e.draft, err
}

func (f *forecast) tryRun() error {
	f.before, f.after = f.draft.Another(), f.state.Draft()
	for _, d := range []*engine.Draft{f.before, f.after} {
		d.Begin(f.table, false, -1)
		d.BeginWindows()
		f.draft = d
		if _, err := f.find(nil, 0, 0); err != nil { // the probe
			return err
		}
	}
	for from := f.batch.Next; from < f.batch.Before.End; {
		rows, next, err := f.matches(f.before, from, f.batch.Before.End, program.MaxBatchRows)
		if err != nil {
			return err
		}
		for i := range rows {
			if err := f.tryRow(&rows[i]); err != nil {
				return err
			}
			if f.obstacle != nil && !f.batch.SkipFailed && f.watched == nil {
				return nil
			}
		}
		from = next
	}
	if missed := f.state.Escaped(); missed != nil {
		return invalid("in batches, a set_null would empty %s.%s before its cascade has deleted the row: delete those rows of %[1]s first",
			missed.Table.Name, missed.Name)
	}
	if f.whole != nil && f.kind == program.Delete && !f.state.Equals(f.whole) {
		return invalid("in batches, on_delete would leave other rows than in one transaction: run the statement without batches")
	}
	return nil
}

// matches returns the next rows that the statement finds between two keys, and the key after them.
func (f *forecast) matches(d *engine.Draft, from, to string, most int) (rows []newRow, next string, err error) {
	f.draft = d
	b := program.Batch{Next: from, Before: program.RunProgress{End: to}}
	rows, err = f.nextRows(&b, most)
	return rows, b.Next, err
}

func (f *forecast) writeRow(row *newRow) (*program.Abort, error) {
	return f.state.Write(program.Write{Kind: f.kind, Misfit: row.misfit}, row.fields, row.given)
}

func (f *forecast) tryRow(row *newRow) error {
	clear(f.disturbed)
	abort, err := f.writeRow(row)
	switch {
	case err != nil:
		return err
	case abort != nil && f.whole != nil:
		return invalid("batches go row by row in the order of the key, and would fail at the row %s of %s (%s): "+
			"run the statement without batches, because it commits as one transaction", f.keyText(row), f.table.Name, abort.Message)
	case abort != nil:
		if abort.Code != program.CodeReferenceViolation { // which names the row
			abort.Message = fmt.Sprintf("on_delete fails for the row %s of %s: %s: %s", f.keyText(row), f.table.Name, abort.Code, abort.Message)
		}
		f.obstacle = cmp.Or(f.obstacle, abort)
		return nil
	}
	return f.rereadDisturbed(row)
}

// rereadDisturbed spends the credit on the rows that read what a written one has changed.
func (f *forecast) rereadDisturbed(written *newRow) error {
	usual, spentAt := f.limit, f.cost+f.credit
	f.limit = min(usual, spentAt)
	defer func() { f.limit, f.credit = usual, spentAt-min(f.cost, spentAt) }()
	for _, prefix := range slices.Sorted(maps.Keys(f.disturbed)) {
		if err := f.reread(prefix, written); err != nil || prefix == "" {
			return err
		}
	}
	return nil
}

func (e *evaluation) keyOf(row *newRow) (key []value.Value) {
	for _, column := range e.table.Key {
		key = append(key, row.fields[column])
	}
	return key
}

func (f *forecast) keyText(row *newRow) string { return program.KeyText(f.keyOf(row)) }

func (f *forecast) noteChange(t *schema.Table, was, is value.Value) {
	f.credit += rereadRowCost
	for i := range f.watched {
		r := &f.watched[i]
		if r.table != t || !r.notices(was, is) {
			continue
		}
		for _, row := range []value.Value{was, is} {
			prefix, some := r.readers(row)
			if len(f.disturbed) >= maxDisturbed {
				prefix = ""
			}
			if some {
				f.disturbed[prefix] = r
			}
		}
	}
}

// reread checks that the statement finds the same as at first, among the rows with a prefix that follow a written one.
func (f *forecast) reread(prefix string, written *newRow) error {
	from, end, most := max(prefix, written.key+"\x00"), f.batch.Before.End, program.MaxBatchRows
	if after := keyspace.PrefixEnd([]byte(prefix)); len(after) > 0 {
		end, most = min(end, string(after)), 32 // usually it is one row
	}
	for from < end {
		expected, next, err := f.matches(f.before, from, end, most)
		if err != nil {
			return err
		}
		other, err := f.firstDifference(expected, from, next, most)
		if abort, ok := errors.AsType[*program.Abort](err); ok {
			return f.refuseReading(f.disturbed[prefix], fmt.Sprintf("so a batch after the row %s would fail (%s)", f.keyText(written), abort.Message))
		}
		switch {
		case err != nil:
			return err
		case other != nil:
			return f.refuseReading(f.disturbed[prefix],
				fmt.Sprintf("so a batch after the row %s would treat the row %s differently from one transaction", f.keyText(written), f.keyText(other)))
		}
		from = next
	}
	return nil
}

// firstDifference returns a row between two keys that the statement now finds otherwise than expected, or nil.
func (f *forecast) firstDifference(expected []newRow, from, to string, most int) (*newRow, error) {
	expected = slices.DeleteFunc(expected, func(row newRow) bool { return f.state.Deleted(row.key) })
	for from < to {
		found, next, err := f.matches(f.after, from, to, most)
		if err != nil {
			return nil, err
		}
		for i, row := range found {
			if len(expected) == 0 || row.key < expected[0].key {
				return &found[i], nil
			}
			if want := &expected[0]; row.key != want.key || row.misfit != want.misfit || !slices.EqualFunc(row.fields, want.fields, value.Equal) {
				return want, nil
			}
			expected = expected[1:]
		}
		from = next
	}
	if len(expected) > 0 {
		return &expected[0], nil
	}
	return nil, nil
}

func (f *forecast) refuseReading(r *reading, consequence string) error {
	remedy := "mark the rows with an UPDATE first, and delete those"
	if f.kind == program.Update {
		remedy = "query that value first and pass it as a parameter, or store the new values in another column first"
	}
	return placed(fmt.Sprintf("the run changes what the statement reads of %s, %s: %s", r.table.Name, consequence, remedy), f.rows.source, r.at)
}

// guardCascade lets the first row of a batch fail at once if its cascade would fail later, so the row keeps its children.
// Only the first row may take several batches. A batch without About has a format that can't carry the failure.
func (e *evaluation) guardCascade(b *program.Batch, first *newRow) error {
	if e.kind != program.Delete || !e.risks.mayFail() || b.Before.Chosen || b.About == nil {
		return nil
	}
	if err := e.checkSeesAll(); err != nil {
		return err
	}
	onlyRestricts := !e.risks.ordered
	f := e.newForecast(b, onlyRestricts)
	abort, err := f.writeRow(first)
	switch {
	case gaveUp(err) && onlyRestricts: // this search needs no memory, and less time
		f.Poll = e.Poll
		abort, err = e.draft.View().Committed().Obstacle(e.table, e.keyOf(first), func() error { return f.charge(seekCost) })
	case gaveUp(err):
		abort, err = &program.Abort{Code: program.CodeLimitExceeded,
			Message: "the cascade is too large to check that it can finish; first delete or change the rows that refer to this one"}, nil
	}
	if abort != nil && f.cost-e.cost > smallCascadeCost {
		first.misfit, b.FirstCode = abort.Message, abort.Code
	}
	e.cost = f.cost
	return err
}
