package sql

import (
	"slices"
	"strings"

	"github.com/sqlc-dev/meyer/ast"

	"lockstep/engine/lang"
	"lockstep/engine/program"
)

// The log can evaluate a narrow set of statements by itself: an INSERT of constants, and an UPDATE or DELETE
// that names a whole key. Those may compare columns, and add or subtract. All terms of an expression have
// one type, so none of SQLite's conversions applies. Anything else is evaluated on a snapshot.

// direct is such a statement. It is immutable.
type direct struct {
	encoded   []byte
	constants []constant // in the order of program.Direct
}

// bytes estimates its memory.
func (d *direct) bytes() int {
	const constantBytes = 100
	if d == nil {
		return 0
	}
	return len(d.encoded) + constantBytes*len(d.constants)
}

// directWriter finds the direct form of a statement that has compiled.
type directWriter struct {
	*writer
	statement program.Direct
	key, rest []constant
	terms     int
	declined  bool
}

// findDirect returns nil if the statement has no such form.
func (w *writer) findDirect() *direct {
	if w.batched || w.with != nil || w.upserts != nil || w.computed != nil || w.rows == nil || len(w.source) > maxDirectTextBytes {
		return nil
	}
	d := &directWriter{writer: w, statement: program.Direct{Table: w.table.ID, Kind: w.kind, Rows: 1, Columns: w.columns}}
	switch s := w.tree.(type) {
	case *ast.InsertStmt:
		d.values(s.Select)
	case *ast.UpdateStmt:
		d.require(s.From == nil && s.Limit == nil)
		d.where(s.Where)
		d.set(s.Set)
	case *ast.DeleteStmt:
		d.require(s.Limit == nil)
		d.where(s.Where)
	}
	for _, column := range w.plain {
		d.statement.Returning = append(d.statement.Returning, program.OperandOf(w.table, column))
	}
	if d.declined || max(d.terms, len(w.columns)) > program.MaxDirectTerms {
		return nil
	}
	return &direct{d.statement.Encode(), append(d.key, d.rest...)}
}

func (d *directWriter) require(holds bool) bool {
	d.declined = d.declined || !holds
	return !d.declined
}

func (d *directWriter) values(s *ast.SelectStmt) {
	values, ok := s.Cores[0].(*ast.ValuesClause)
	if !d.require(ok && len(s.Cores) == 1 && s.With == nil) {
		return
	}
	into := givenIn(&d.write, 0, d.rows.into)
	if !d.require(len(into) > 0) {
		return
	}
	for i := range d.table.Columns { // a later statement can't read a default that has tx.revision
		isGiven := slices.ContainsFunc(into, func(to target) bool { return to.column == i })
		d.require(isGiven || !program.UsesRevision(d.table.Columns[i].Default))
	}
	d.statement.Rows, d.terms = len(values.Rows), len(into)
	for _, to := range into {
		d.statement.Set = append(d.statement.Set, program.ColumnValue{Column: program.OperandOf(d.table, to.column), Value: program.Sum{{}}})
	}
	for number, row := range values.Rows {
		givesTheSame := slices.Equal(givenIn(&d.write, number, d.rows.into), into)
		if !d.require(givesTheSame) {
			return
		}
		for i, e := range givenIn(&d.write, number, row) {
			d.rest = append(d.rest, d.constant(e, into[i], true))
		}
	}
}

func (d *directWriter) set(list []*ast.SetPair) {
	for i, pair := range list {
		if !d.require(len(pair.Columns) == 1) {
			return
		}
		to := d.rows.into[len(d.table.Key)+i]
		d.require(!d.table.IsKey(to.column))
		value := program.ColumnValue{Column: program.OperandOf(d.table, to.column), Value: d.sum(pair.Value, to, true)}
		d.statement.Set = append(d.statement.Set, value)
	}
}

// where needs an equality with a constant for each column of the key.
func (d *directWriter) where(e ast.Expr) {
	conditions := conjuncts(e)
	for _, column := range d.table.Key {
		var given ast.Expr
		at := slices.IndexFunc(conditions, func(e ast.Expr) bool {
			given = d.equatedWith(column, e)
			return given != nil
		})
		if !d.require(at >= 0) {
			return
		}
		c := d.constant(given, target{table: d.table, column: column}, false)
		c.isKey = true
		d.key, conditions = append(d.key, c), slices.Delete(conditions, at, at+1)
	}
	for _, e := range conditions {
		d.condition(e)
	}
}

// equatedWith returns the constant that a condition equates with a column, or nil.
func (d *directWriter) equatedWith(column int, e ast.Expr) ast.Expr {
	equal, ok := e.(*ast.BinaryExpr)
	if !ok || equal.Op != ast.OpEq {
		return nil
	}
	for _, sides := range [][2]ast.Expr{{equal.X, equal.Y}, {equal.Y, equal.X}} {
		if _, isConstant := d.readConstant(sides[1]); isConstant && d.columnOf(sides[0]) == column {
			return sides[1]
		}
	}
	return nil
}

// acceptedOrders has each comparison, and its mirror image.
var acceptedOrders = map[ast.Operator][2]program.Order{
	ast.OpEq: {program.Equal, program.Equal},
	ast.OpNe: {program.Less | program.Greater, program.Less | program.Greater},
	ast.OpLt: {program.Less, program.Greater},
	ast.OpGt: {program.Greater, program.Less},
	ast.OpLe: {program.Less | program.Equal, program.Greater | program.Equal},
	ast.OpGe: {program.Greater | program.Equal, program.Less | program.Equal},
}

func (d *directWriter) condition(e ast.Expr) {
	var left, right ast.Expr
	var accepts program.Order
	switch e := e.(type) {
	case *ast.BinaryExpr:
		left, right, accepts = e.X, e.Y, acceptedOrders[e.Op][0]
		if d.columnOf(firstTerm(left)) < 0 {
			left, right, accepts = e.Y, e.X, acceptedOrders[e.Op][1]
		}
	case *ast.IsExpr:
		if null, ok := e.Y.(*ast.Literal); ok && null.Kind == ast.LitNull && !e.Distinct {
			left, accepts = e.X, program.Null
			if e.Not {
				accepts = program.NotNull
			}
		}
	}
	column := d.columnOf(firstTerm(left))
	if !d.require(accepts != 0 && column >= 0) {
		return
	}
	like := target{table: d.table, column: column}
	c := program.Comparison{Left: d.sum(left, like, false), Accepts: accepts}
	if right != nil {
		c.Right = d.sum(right, like, false)
	}
	d.statement.Where = append(d.statement.Where, c)
}

// asSum returns an addition or subtraction, or nil.
func asSum(e ast.Expr) *ast.BinaryExpr {
	if b, ok := bare(e).(*ast.BinaryExpr); ok && (b.Op == ast.OpAdd || b.Op == ast.OpSub) {
		return b
	}
	return nil
}

func firstTerm(e ast.Expr) ast.Expr {
	if b := asSum(e); b != nil {
		return firstTerm(b.X)
	}
	return e
}

// sum reads an expression that has the type of a column. isStored says that it becomes that column's value.
func (d *directWriter) sum(e ast.Expr, like target, isStored bool) program.Sum {
	b := asSum(e)
	if b == nil {
		return program.Sum{d.term(e, like, isStored)}
	}
	kind := kindOf(like.table, like.column)
	d.require(kind == lang.KInt || kind == lang.KDecimal)
	terms := append(d.sum(b.X, like, false), d.term(b.Y, like, false))
	terms[len(terms)-1].Subtracts = b.Op == ast.OpSub
	// SQLite may add two constants, and fail, before it has found a row.
	d.require(terms[0].Operand != program.NextConstant || terms[1].Operand != program.NextConstant)
	return terms
}

func (d *directWriter) term(e ast.Expr, like target, isStored bool) program.Term {
	d.terms++
	column := d.columnOf(e)
	if column < 0 {
		d.rest = append(d.rest, d.constant(e, like, isStored))
		return program.Term{Operand: program.NextConstant}
	}
	kind := kindOf(d.table, column)
	d.require(kind == kindOf(like.table, like.column) && kind != lang.KJSON)
	return program.Term{Operand: program.OperandOf(d.table, column)}
}

// columnOf returns the column that an expression names, or -1.
func (d *directWriter) columnOf(e ast.Expr) int {
	e = bare(e)
	if ref, ok := e.(*ast.QualifiedRef); ok {
		table := d.name.Name
		if d.alias != nil {
			table = d.alias
		}
		if len(ref.Parts) != 2 || lower(ref.Parts[0]) != lower(table) {
			return -1
		}
	}
	name, shape := columnIn(e), d.table.RowType.Shape
	if column, ok := shape.Index(foldCase(name)); ok {
		return column
	}
	if name == "" || beginsWithConstant(e) {
		return -1
	}
	return spelled(&ast.Ident{Name: name}, "column", shape.Fields[:len(d.table.Columns)])
}

func (d *directWriter) constant(e ast.Expr, like target, isStored bool) constant {
	c, ok := d.readConstant(e)
	d.require(ok && (like.column == d.table.RevisionIndex() || d.table.Columns[like.column].Type.Kind <= lang.KJSON))
	c.like, c.isStored = like, isStored
	if _, isInsert := d.tree.(*ast.InsertStmt); !isInsert { // there, all rows decide
		c.like.param = c.param > 0
	}
	return c
}

func (d *directWriter) readConstant(e ast.Expr) (c constant, ok bool) {
	switch e := bare(e).(type) {
	case *ast.BindParam:
		return constant{param: e.Number}, true
	case *ast.Literal:
		return literalConstant(e, "")
	case *ast.UnaryExpr:
		if l, ok := e.X.(*ast.Literal); ok && e.Op == ast.OpMinus && (l.Kind == ast.LitInteger || l.Kind == ast.LitFloat) {
			return literalConstant(l, "-")
		}
	case *ast.Ident:
		if word := strings.ToLower(e.Raw); (word == "true" || word == "false") && d.columnOf(e) < 0 {
			return boolConstant(word == "true"), true
		}
	}
	return c, false
}
