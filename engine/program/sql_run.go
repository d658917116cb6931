package program

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"

	"lockstep/engine/lang"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// CodeUnexpectedChanges is the code of a statement that changes another number of rows than it expects.
const CodeUnexpectedChanges = "unexpected_changes"

// StaleError says why a SQL transaction must be evaluated again. It has no outcome yet.
type StaleError struct {
	Key string // in the store: where the read begins that gives other rows now; may be empty
	Why string // names no key, because the caller may lack the right to see it
}

func (e *StaleError) Error() string { return e.Why }

// Savepoint is a point within a transaction.
type Savepoint interface {
	// Undo undoes the writes since.
	Undo()
	// Advance moves it to the present.
	Advance()
	// Effect returns a digest of the writes to a table since.
	Effect(t *schema.Table) []byte
}

// SQLRun makes the writes of a SQL transaction, in the log or on a node's scratch state. They take
// the paths of steps. References are followed at the end of each statement, as in SQL.
type SQLRun struct {
	run
	mark func() Savepoint

	keyRoom [schema.MaxKeyColumns]value.Value

	at      string
	table   *SQLTable
	given   []bool        // by column, for the present row
	written int           // rows, with the present one
	cells   int           // that the engine has returned
	early   []value.Value // the statement's rows that came before their targets
	deleted []deletedRow  // and those that it has deleted
}

// NewSQLRun begins a transaction.
func NewSQLRun(f *lang.Frame, st State, lim *Limits, mark func() Savepoint) *SQLRun {
	return &SQLRun{run: run{f: f, st: st, lim: lim}, mark: mark}
}

// StatementStep returns the step in the aborts of a statement.
func StatementStep(i int) string {
	if 0 <= i && i < len(firstSteps) {
		return firstSteps[i]
	}
	return "statements[" + strconv.Itoa(i) + "]"
}

// firstSteps is read-only. Each statement needs its step, although few abort.
var firstSteps = [...]string{"statements[0]", "statements[1]", "statements[2]", "statements[3]"}

// The shapes of a result. They are read-only.
var (
	changesShape = value.NewShape("statement", []string{"changes"})
	rowsShape    = value.NewShape("statement", []string{"changes", "columns", "rows"})
	columnShape  = value.NewShape("column", []string{"name", "type"})
)

// Run executes the statements of an evaluation whose reads are certified. With trusting, their effects
// need not be those that the node saw. The error may be a *StaleError.
func (r *SQLRun) Run(ev *Evaluation, trusting bool) (value.Value, *Abort, error) {
	results := make([]value.Value, len(ev.Statements))
	for i := range ev.Statements {
		s, before := &ev.Statements[i], r.mark()
		rows, abort, err := r.statement(ev, i)
		if abort != nil || err != nil {
			return value.Value{}, abort, err
		}
		if t := s.changedTable(ev, before); t != nil && !trusting {
			return value.Value{}, nil, staleEffects(t)
		}
		results[i] = s.result(rows)
	}
	result := value.OfList(results)
	switch {
	case ev.Open:
		return value.Value{}, nil, staleAbort()
	case ev.End.Code != "":
		return value.Value{}, &Abort{Code: ev.End.Code, Step: ev.End.Step, Message: ev.End.Message}, nil
	case result.TooLarge():
		return value.Value{}, ResultTooLarge("statements"), nil
	}
	return result, nil, nil
}

// changedTable returns a table on which the statement has had another effect than on the node, or nil.
func (s *Statement) changedTable(ev *Evaluation, before Savepoint) *schema.Table {
	for _, effect := range s.Effects {
		if t := ev.Tables[effect.Table].Table; !bytes.Equal(before.Effect(t), effect.Digest) {
			return t
		}
	}
	return nil
}

func staleEffects(t *schema.Table) *StaleError {
	return &StaleError{Key: t.Name, Why: "other transactions kept changing the numbers or rows of " + t.Name + " that a later statement reads"}
}

func staleAbort() *StaleError {
	return &StaleError{Why: "other transactions kept changing what decides whether a statement aborts"}
}

// ResultTooLarge is the abort of statements that return more than an outcome can keep.
func ResultTooLarge(at string) *Abort {
	return &Abort{Code: CodeLimitExceeded, Step: at, Message: "the result is larger than an outcome may be: return fewer rows or columns, and read the rest with a query"}
}

// OverBudget is the abort of statements that change more than a transaction may.
func OverBudget(at string) *Abort {
	return &Abort{Code: CodeCostExceeded, Step: at, Message: "the statements change more than one transaction may, which is about 4,000 small rows: " +
		`run a large UPDATE or DELETE with lockstep sql GROUP --write --batches "STATEMENT", and load many rows with lockstep import`}
}

// statement returns the rows of a statement's result.
func (r *SQLRun) statement(ev *Evaluation, i int) (rows []value.Value, abort *Abort, err error) {
	s := &ev.Statements[i]
	var t *SQLTable
	if s.Table >= 0 {
		t = ev.Tables[s.Table]
	}
	r.Begin(t, i)
	if rows, err = s.decodeRows(); err != nil {
		return nil, r.misfit(), nil
	}
	for _, w := range s.Writes {
		row, abort, err := r.Write(w)
		if abort != nil || err != nil {
			return nil, abort, err
		}
		if len(s.Returning) > 0 {
			rows = append(rows, r.returned(row, s.Returning))
		}
		if r.cells += len(s.Returning); r.cells > value.MaxNodes { // they cost nothing
			return nil, ResultTooLarge(r.at), nil
		}
	}
	if s.Partial {
		return nil, nil, nil
	}
	abort, err = r.endExpecting(s.Expect, len(s.Writes))
	return rows, abort, err
}

func (s *Statement) decodeRows() (rows []value.Value, err error) {
	for rest := s.Rows; len(rest) > 0; {
		var row value.Value
		if row, rest, err = value.DecodeBinary(rest); err != nil {
			return nil, err
		}
		rows = append(rows, row)
	}
	return rows, nil
}

func (r *SQLRun) endExpecting(expect int64, changes int) (*Abort, error) {
	abort, err := r.End()
	if abort == nil && expect >= 0 && expect != int64(changes) {
		abort = &Abort{Code: CodeUnexpectedChanges, Step: r.at,
			Message: "the number of changed rows is " + itoa(changes) + ", and expect_changes is " + strconv.FormatInt(expect, 10)}
	}
	return abort, err
}

func (r *SQLRun) returned(row value.Value, places []int) value.Value {
	fields := make([]value.Value, len(places))
	for i, place := range places {
		if place < 0 {
			fields[i] = row.Field(r.table.RevisionIndex())
		} else {
			fields[i] = row.Field(r.table.columns[place])
		}
	}
	return value.OfList(fields)
}

func (s *Statement) result(rows []value.Value) value.Value {
	result := statementResult(nil, len(s.Writes), columnsValue(s.Columns), rows)
	if len(s.Warnings) == 0 {
		return result
	}
	var warnings []value.Value
	for _, text := range s.Warnings {
		warnings = append(warnings, value.OfString(text))
	}
	shape := value.NewShape("statement", append(slices.Clip(result.Shape().Fields), "warnings"))
	return value.OfObject(shape, append(slices.Clip(result.Elems()), value.OfList(warnings)))
}

// columnsValue returns null for a statement without columns.
func columnsValue(columns []ResultColumn) value.Value {
	if len(columns) == 0 {
		return value.Value{}
	}
	list := make([]value.Value, len(columns))
	for i, c := range columns {
		list[i] = value.OfObject(columnShape, []value.Value{value.OfString(c.Name), value.OfString(c.Type)})
	}
	return value.OfList(list)
}

func statementResult(a *value.Arena, changes int, columns value.Value, rows []value.Value) value.Value {
	if columns.IsNull() {
		return a.Object(changesShape, []value.Value{value.OfInt(int64(changes))})
	}
	return a.Object(rowsShape, []value.Value{value.OfInt(int64(changes)), columns, a.List(rows)})
}

// Begin starts the i-th statement, which writes a table unless that is nil.
func (r *SQLRun) Begin(t *SQLTable, i int) {
	if r.at, r.table = StatementStep(i), t; t != nil {
		r.given = slices.Grow(r.given[:0], len(t.Columns))[:len(t.Columns)] // each row clears it
	}
}

// misfit is for an entry that no node writes.
func (r *SQLRun) misfit() *Abort {
	return &Abort{Code: CodeInvalid, Step: r.at, Message: "the writes do not fit the group's schema"}
}

// Write makes one write of the present statement. It returns the new row, or the deleted one.
func (r *SQLRun) Write(w Write) (value.Value, *Abort, error) {
	key, old, abort, err := r.locate(w)
	if abort == nil && err == nil {
		old, abort, err = r.change(w.Kind, key, old)
	}
	return old, r.explain(abort), err
}

// writeFields is Write for the cells in r.fields.
func (r *SQLRun) writeFields(kind WriteKind) (value.Value, *Abort, error) {
	r.written++
	key, old, abort, err := r.locateFields(kind)
	if abort == nil && err == nil {
		old, abort, err = r.change(kind, key, old)
	}
	return old, r.explain(abort), err
}

// newFields begins a row, which has no column yet.
func (r *SQLRun) newFields() []value.Value {
	clear(r.given)
	return r.resetFields(len(r.table.Columns) + 1)
}

// locate decodes a write into r.fields, and reads its row.
func (r *SQLRun) locate(w Write) (key []value.Value, old value.Value, abort *Abort, err error) {
	t := r.table
	r.written++
	if !t.readCells(w.Cells, r.newFields(), r.given) || w.Kind > Delete || !t.Writes || w.Kind == Delete && !t.Deletes {
		return nil, old, r.misfit(), nil
	}
	return r.locateFields(w.Kind)
}

func (r *SQLRun) locateFields(kind WriteKind) (key []value.Value, old value.Value, abort *Abort, err error) {
	t := r.table
	if kind != Delete { // which keeps its key
		key = r.keyRoom[:0]
	}
	for _, c := range t.Key {
		if abort, err := r.complete(r.at, t.Table, c, r.given, value.Value{}, r.written); abort != nil || err != nil {
			return nil, old, abort, err
		}
		key = append(key, r.fields[c])
	}
	if abort := r.checkKey(r.at, key); abort != nil {
		return nil, old, abort, nil
	}
	old, abort, err = r.read(r.at, t.Table, key)
	return key, old, abort, err
}

func (r *SQLRun) change(kind WriteKind, key []value.Value, old value.Value) (row value.Value, abort *Abort, err error) {
	t := r.table.Table
	switch {
	case kind == Insert && !old.IsNull():
		return row, alreadyExists(r.at, t, key), nil
	case kind != Insert && old.IsNull():
		return row, notFound(r.at, t, key), nil
	case kind == Delete:
		r.deleted = append(r.deleted, deletedRow{t, key})
		abort, err = r.remove(r.at, t, key, old)
		return old, abort, err
	}
	for c := range t.Columns {
		if abort, err := r.complete(r.at, t, c, r.given, old, r.written); abort != nil || err != nil {
			return row, abort, err
		}
	}
	if abort, err = r.write(r.at, t, key, r.fields, old, schema.RowSlot); abort != nil && abort.stored {
		r.early, abort = append(r.early, abort.row), nil
	}
	return r.f.Slots[schema.RowSlot], abort, err
}

// End applies the references to the writes of the present statement.
func (r *SQLRun) End() (abort *Abort, err error) {
	for i := 0; i < len(r.early) && abort == nil && err == nil; i++ {
		var row value.Value // an upsert may have changed it again
		if row, abort, err = r.read(r.at, r.table.Table, r.table.KeyOf(nil, r.early[i])); row.IsNull() {
			row = r.early[i] // it has expired at once, but is stored
		}
		if abort == nil && err == nil {
			abort, err = r.checkReferences(r.at, r.table.Table, row, value.Value{})
		}
	}
	if abort == nil && err == nil && len(r.deleted) > 0 {
		abort, err = r.followDeletes(r.at, r.deleted...)
	}
	r.early, r.deleted = nil, nil
	return r.explain(abort), err
}

// explain gives an abort its step, and one at a limit the remedy for SQL.
func (r *SQLRun) explain(a *Abort) *Abort {
	if a == nil {
		return nil
	}
	if r.overLimits(a) && !a.ownMessage {
		return OverBudget(r.at)
	}
	a.Step = cmp.Or(a.Step, r.at)
	return a
}
