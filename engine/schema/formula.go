package schema

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/schema/tree"
	"lockstep/engine/value"
)

// The limits of one evaluation, which are part of the language version. A condition also runs where
// nobody pays for it, such as in reads of earlier revisions.
const (
	conditionCost = 1_000
	computedCost  = 100_000
)

// Formula is an expression over some columns of one row: the where of an index, or a computed column.
// Its results are stored, so a change of anything that it depends on builds them again.
type Formula struct {
	expr    *lang.Expr
	form    string // without the names of its columns
	columns []int  // in the order of the form
}

// compileFormula returns nil if there is none, or after a problem.
func compileFormula(t *Table, c tree.Cursor, env *lang.Env, want *lang.Type, condition bool) *Formula {
	scope := lang.NewScope(lang.TxNone).With(lang.Var{Name: "row", Type: lang.Type{Kind: lang.KObject, Object: t.RowType}, Slot: RowSlot})
	if condition {
		scope = scope.UnknownNulls()
	}
	if env.Version() < lang.UpkeepVersion {
		return nil
	}
	f := &Formula{expr: Expression(c, env, scope, want)}
	if f.expr == nil {
		return nil
	}
	source := f.expr.Source()
	if source == "" {
		source = string(c.Node.AppendCanonical(nil))
	}
	var names []string
	if f.form, names = env.Form(source, "row"); strings.Contains(f.form, "@row(") || strings.Contains(f.form, "@.row(") || slices.Contains(names, RevisionField) {
		c.Fail(tree.Invalid, "it can use only the row's columns, each as row.NAME, and not %s", RevisionField)
		return nil
	}
	for _, name := range names {
		if column, ok := t.Column(name); ok {
			f.columns = append(f.columns, column)
		}
	}
	return f
}

// Uses reports whether a formula reads a column of the row. It may be nil.
func (f *Formula) Uses(column int) bool { return f != nil && slices.Contains(f.columns, column) }

func (f *Formula) folds() bool { return f != nil && f.expr.Folds() }

// eval returns null, and no fault, if the expression meets a null and that is allowed.
func (f *Formula) eval(row value.Value, limit uint64, nullable bool) (v value.Value, cost uint64, fault *lang.Fault) {
	var room struct {
		lang.Frame
		meter lang.Meter
		slots [FirstSlot]value.Value
	}
	room.meter.Limit, room.slots[RowSlot] = limit, row
	room.Meter, room.Slots = &room.meter, room.slots[:]
	if v, fault = f.expr.Eval(&room.Frame); fault != nil && fault.FromNull() && nullable {
		v, fault = value.Value{}, nil
	}
	return v, room.meter.Used, fault
}

// Judge reports whether the index has an entry for a row. A row for which that fails can't be stored.
func (x *Index) Judge(row value.Value) (has bool, cost uint64, err error) {
	if x.Where == nil {
		return true, 0, nil
	}
	v, cost, fault := x.Where.eval(row, conditionCost, true)
	if fault != nil {
		return false, cost, formulaError("the where of the index "+x.Name, fault, conditionCost)
	}
	return v.Kind() == value.Bool && v.Bool(), cost, nil
}

func formulaError(what string, fault *lang.Fault, limit int) error {
	if fault.Kind == lang.FaultCost {
		return fmt.Errorf("%s costs more than %d units for this row; simplify it, or shorten the values", what, limit)
	}
	return fmt.Errorf("%s fails: %s", what, fault.Message())
}

// Has is Judge for a stored row, or for null.
func (x *Index) Has(row value.Value) bool {
	if x.Where == nil || row.IsNull() {
		return !row.IsNull()
	}
	has, _, _ := x.Judge(row)
	return has
}

// Compute returns the value of a computed column in a row whose other columns have passed Fit.
func (c *Column) Compute(row value.Value) (value.Value, uint64, error) {
	v, cost, fault := c.Computed.eval(row, computedCost, c.Optional)
	if fault != nil {
		return v, cost, formulaError("computing "+c.Name, fault, computedCost)
	}
	v, err := c.stored(v)
	return v, cost, err
}

// compileComputed runs when the row's type and the key are known.
func compileComputed(t *Table, columns tree.Cursor, env *lang.Env) {
	for i := range t.Columns {
		col, c := &t.Columns[i], columns.Field(t.Columns[i].Name)
		if col.Computed = compileFormula(t, c.Field("computed"), env, &col.Type, false); col.Computed == nil {
			continue
		}
		t.Computed = append(t.Computed, i)
		if t.IsKey(i) {
			c.Field("computed").Fail(tree.Invalid, "a column of the key can't be computed, because it never changes; use a unique index")
		}
		for _, field := range []string{"default", "from", "sequence"} {
			if c.Field(field).Here() {
				c.Field(field).Fail(tree.Invalid, "a computed column gets all its values from its expression; remove %s", field)
			}
		}
	}
	for _, i := range t.Computed {
		for _, input := range t.Columns[i].Computed.columns {
			if t.Columns[input].Computed != nil {
				columns.Field(t.Columns[i].Name).Field("computed").Fail(tree.Invalid, "it uses %s, which is computed too; repeat that expression, or share a function", t.Columns[input].Name)
				break
			}
		}
	}
}

// sameZones also counts a new zone, because a formula may have passed over the fault of an unknown one.
func (d *Document) sameZones(other *Document) bool {
	return len(d.zones) == len(other.zones) && d.keepsZones(other)
}

// keeps reports whether a formula of t gives what one of before has given. Either may be nil. renumbered
// reports whether a column of t has new values.
func (e *evolution) keeps(t *Table, f *Formula, before *Table, was *Formula, renumbered func(column int) bool) bool {
	if f == nil || was == nil {
		return f == was
	}
	return f.form == was.form && f.expr.Basis() == was.expr.Basis() && (!f.expr.UsesZones() || e.old.Doc.sameZones(e.doc)) &&
		slices.Equal(before.formerNames(t, f.columns), columnNames(before, was.columns)) && !slices.ContainsFunc(f.columns, renumbered)
}

// renumberComputed gives a new number to each computed column whose values must be computed. The others have theirs.
func (e *evolution) renumberComputed(t, before *Table, l *TableLayout, renumbered func(column int) bool) {
	for _, i := range t.Computed {
		col := &t.Columns[i]
		if at, existed := before.Predecessor(col); existed {
			was := &before.Columns[at]
			if was.Computed == nil {
				e.place(t, "columns", col.Name, "computed").Fail(tree.Invalid, "the column has values of its own, which would be lost; add a computed one with another name")
			}
			if was.typeText() == col.typeText() && e.keeps(t, col.Computed, before, was.Computed, renumbered) {
				l.Columns[i].ID = was.ID
				continue
			}
		}
		l.Columns[i].ID = l.NextColumn
		l.NextColumn++
	}
}

// InFormula reports whether a computed column or the where of an index uses a column.
func (t *Table) InFormula(column int) bool {
	return slices.ContainsFunc(t.formulas(), func(f *Formula) bool { return f.Uses(column) })
}

// ConditionsCost returns what it costs to find the index entries of a stored row.
func (t *Table) ConditionsCost(row value.Value) (sum uint64) {
	for i := 0; t.Partial && i < len(t.Indexes); i++ {
		_, cost, _ := t.Indexes[i].Judge(row)
		sum += 2 * cost // this evaluation counts too
	}
	return sum
}

// formulas returns those of the table's columns and indexes.
func (t *Table) formulas() (all []*Formula) {
	for _, i := range t.Computed {
		all = append(all, t.Columns[i].Computed)
	}
	for _, x := range t.Indexes {
		if x.Where != nil {
			all = append(all, x.Where)
		}
	}
	return all
}

// Comparison is a part of a simple condition.
type Comparison struct {
	Column   int
	Operator string      // as in CEL
	With     value.Value // may be null
}

var comparisonText = regexp.MustCompile(`^\s*(!?)row\.(\w+)\s*(?:([=!<>]=|[<>])\s*(-?[\w.]+|'[^'\\]*'|"[^"\\]*"|(?:date|decimal|timestamp)\('[^'\\]*'\))\s*)?$`)

// comparisons returns a condition as comparisons of columns with constants that must all be true, or nil.
func comparisons(t *Table, f *Formula, env *lang.Env) (all []Comparison) {
	if f == nil {
		return nil
	}
	for part := range strings.SplitSeq(f.expr.Source(), "&&") {
		m := comparisonText.FindStringSubmatch(part)
		if m == nil || m[1] != "" && m[3] != "" {
			return nil
		}
		column, _ := t.Column(m[2])
		c, want := Comparison{column, "==", value.OfBool(m[1] == "")}, t.Columns[column].Type
		if want.Nullable = true; m[3] != "" {
			x, problem := env.Compile(m[4], lang.NewScope(lang.TxNone), &want)
			if problem != nil {
				return nil
			}
			var fault *lang.Fault
			if c.With, fault = x.Eval(&lang.Frame{Meter: &lang.Meter{Limit: conditionCost}}); fault != nil {
				return nil
			}
			c.Operator = m[3]
		}
		all = append(all, c)
	}
	return all
}
