package sql

import (
	"cmp"
	"slices"
	"sync"

	"github.com/sqlc-dev/meyer/ast"

	"lockstep/engine/keys"
	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// reading is a place where a statement in batches reads a table. In doubt it has more columns and a shorter tie,
// which only makes a forecast slower.
type reading struct {
	table     *schema.Table
	at        int   // in the statement
	outermost bool  // it reads the row that the statement writes
	columns   []int // that it may use
	// tie has the columns that must equal the first ones of the written row's key. So a row that it reads concerns only those rows.
	tie      []int
	seesNull bool // a null in the tie concerns all rows, as in NOT IN
}

// notices reports whether a write changes what it reads.
func (r *reading) notices(was, is value.Value) bool {
	if is.IsNull() {
		return !r.outermost
	}
	return slices.ContainsFunc(r.columns, func(column int) bool {
		return !slices.Equal(value.AppendBinary(nil, was.Field(column)), value.AppendBinary(nil, is.Field(column)))
	})
}

// readers returns how the encoded keys of the written rows begin that may read a row.
func (r *reading) readers(row value.Value) (prefix string, some bool) {
	if row.IsNull() {
		return "", false
	}
	var key []byte
	for _, column := range r.tie {
		if row.Field(column).IsNull() {
			return "", r.seesNull
		}
		key = keys.Append(key, row.Field(column))
	}
	return string(key), true
}

// spells reports whether a name may mean one of the schema's. kind is as in names.respell.
func spells(name *ast.Ident, kind, present, former string) bool {
	written := essence(name.Name)
	return slices.ContainsFunc([]string{present, cmp.Or(former, present)}, func(known string) bool {
		return essence(known) == written || essence(known) == kind+written
	})
}

func (w *writer) tableNamed(name *ast.Ident) *schema.Table {
	if t := w.conn.table(lower(name)); t != nil {
		return t
	}
	for _, t := range w.conn.schema.Tables {
		if spells(name, "table", t.Name, t.RenamedFrom) {
			return t
		}
	}
	return nil
}

// nodesIn returns the outer ones first.
func nodesIn[T ast.Node](tree ast.Node) (all []T) {
	ast.Walk(tree, func(n ast.Node) bool {
		if found, ok := n.(T); ok {
			all = append(all, found)
		}
		return true
	})
	return all
}

func within(n, outer ast.Node) bool { return outer.Pos() <= n.Pos() && n.End() <= outer.End() }

// readings finds all of them. s has the parts of the statement.
func (w *writer) readings(s *ast.UpdateStmt) ([]reading, error) {
	all := []reading{{table: w.table, at: w.name.Pos(), outermost: true, columns: usedColumns(w.tree, w.table), tie: w.table.Key}}
	names, selects := nodesIn[*ast.QualifiedName](w.tree), nodesIn[*ast.SelectStmt](w.tree)
	if len(names) > maxReadings {
		return nil, invalid("a statement in batches names tables at most %d times: split it", maxReadings)
	}
	for _, name := range names {
		t := w.tableNamed(name.Name)
		if t == nil || name == w.name {
			continue
		}
		w.rereads = w.rereads || t == w.table
		around := w.tree
		if at := slices.IndexFunc(selects, func(s *ast.SelectStmt) bool { return within(name, s) }); at >= 0 {
			around = selects[at]
		}
		r := reading{table: t, at: name.Pos(), columns: usedColumns(around, t)}
		w.findTie(&r, name, s)
		if !w.sparesExtremes(name, s.Where) {
			all = append(all, r)
		}
	}
	return all, nil
}

// maxReadings limits the work of the analysis, which walks through the statement for each.
const maxReadings = 200

// usedColumns returns the columns of a table that a part of a statement may read.
func usedColumns(tree ast.Node, t *schema.Table) (columns []int) {
	unread, named, all := map[ast.Node]bool{}, map[string]bool{}, false
	ast.Walk(tree, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.SetPair:
			for _, name := range n.Columns {
				unread[name] = true
			}
		case *ast.ExistsExpr:
			if q := plainQuery(n.Select); q != nil && q.GroupBy == nil {
				unread[q.Columns[0].Expr] = q.Columns[0].Alias == nil
			}
		case *ast.Star:
			all = all || !unread[n]
		case *ast.InExpr:
			all = all || n.Table != nil
		case *ast.JoinOperator:
			all = all || n.Type&ast.JoinNatural != 0
		case *ast.Ident:
			if !unread[n] {
				named[essence(n.Name)], named["column"+essence(n.Name)] = true, true
			}
		}
		return true
	})
	for i, c := range t.Columns {
		if all || named[essence(c.Name)] || named[essence(cmp.Or(c.RenamedFrom, c.Name))] {
			columns = append(columns, i)
		}
	}
	if t.Expiry != nil { // it decides whether a row is there at all
		columns = append(columns, t.Expiry.Columns...)
	}
	if named[essence(schema.RevisionField)] {
		columns = append(columns, t.RevisionIndex())
	}
	return columns
}

// plainQuery returns the only query of a SELECT without ORDER BY and LIMIT, or nil.
func plainQuery(s *ast.SelectStmt) *ast.SelectQuery {
	if s == nil || len(s.Cores) != 1 {
		return nil
	}
	if q, ok := s.Cores[0].(*ast.SelectQuery); ok && q.Limit == nil && q.OrderBy == nil {
		return q
	}
	return nil
}

// listFrom returns the query of an IN if that takes one value from nothing but a named table, or else nil.
func listFrom(in *ast.InExpr, name *ast.QualifiedName) *ast.SelectQuery {
	if q := plainQuery(in.Select); q != nil && len(q.Columns) == 1 && len(q.From) == 1 && q.From[0].Name == name {
		return q
	}
	return nil
}

func conjuncts(e ast.Expr) []ast.Expr {
	if b, ok := bare(e).(*ast.BinaryExpr); ok && b.Op == ast.OpAnd {
		return append(conjuncts(b.X), conjuncts(b.Y)...)
	}
	return []ast.Expr{bare(e)}
}

func labelOf(ref *ast.TableRef) string {
	if ref.Name == nil {
		return lower(ref.Alias)
	}
	return lower(cmp.Or(ref.Alias, ref.Name.Name))
}

// plainColumn returns the column that an expression is, or -1. Unless the table is alone, its label must come first.
func plainColumn(e ast.Expr, t *schema.Table, label string, alone bool) int {
	ref, qualified := bare(e).(*ast.QualifiedRef)
	if qualified && lower(ref.Parts[len(ref.Parts)-2]) != label || !qualified && !alone {
		return -1
	}
	if column, ok := t.Column(foldCase(columnIn(bare(e)))); ok {
		return column
	}
	return -1
}

// label is the name of the written table in expressions.
func (w *writer) label() string { return lower(cmp.Or(w.alias, w.name.Name)) }

// findTie knows the forms "child.parent = t.id" and "id in (select parent from child)".
func (w *writer) findTie(r *reading, name *ast.QualifiedName, s *ast.UpdateStmt) {
	queries := nodesIn[*ast.SelectQuery](w.tree)
	for _, in := range nodesIn[*ast.InExpr](w.tree) {
		if q := listFrom(in, name); q != nil && !slices.ContainsFunc(queries, func(outer *ast.SelectQuery) bool { return within(in, outer) }) {
			w.tieList(r, in, q, s.Where)
		}
	}
	shadowed := slices.ContainsFunc(nodesIn[*ast.TableRef](w.tree), func(ref *ast.TableRef) bool { return essence(labelOf(ref)) == essence(w.label()) })
	if r.tie != nil || shadowed {
		return
	}
	for _, q := range append(queries, &ast.SelectQuery{From: s.From, Where: s.Where}) {
		if at := slices.IndexFunc(q.From, func(ref *ast.TableRef) bool { return ref.Name == name }); at >= 0 {
			w.tieEqual(r, q, labelOf(q.From[at]))
		}
	}
}

// joinsKey reports whether equal values of a column and of a column of the written key have the same encoding.
func (w *writer) joinsKey(t *schema.Table, column, key int) bool {
	kind := kindOf(w.table, key)
	return column >= 0 && kindOf(t, column) == kind && kind != lang.KDecimal && kind != lang.KDouble
}

func (w *writer) tieEqual(r *reading, q *ast.SelectQuery, label string) {
	equal := map[int]int{} // by column of the written table
	for _, e := range conjuncts(q.Where) {
		b, ok := e.(*ast.BinaryExpr)
		if !ok || b.Op != ast.OpEq {
			continue
		}
		for _, sides := range [][2]ast.Expr{{b.X, b.Y}, {b.Y, b.X}} {
			equal[plainColumn(sides[0], w.table, w.label(), false)] = plainColumn(sides[1], r.table, label, len(q.From) == 1)
		}
	}
	for _, key := range w.table.Key {
		column, found := equal[key]
		if !found || !w.joinsKey(r.table, column, key) {
			return
		}
		r.tie = append(r.tie, column)
	}
}

func (w *writer) tieList(r *reading, in *ast.InExpr, q *ast.SelectQuery, where ast.Expr) {
	columnOf := func(e ast.Expr) int { return plainColumn(e, r.table, labelOf(q.From[0]), true) }
	column, key := columnOf(q.Columns[0].Expr), w.table.Key[0]
	groupedByIt := slices.ContainsFunc(q.GroupBy, func(e ast.Expr) bool { return columnOf(e) == column })
	mixesRows := (q.GroupBy != nil || q.Having != nil) && !groupedByIt
	if mixesRows || plainColumn(in.X, w.table, w.label(), true) != key || !w.joinsKey(r.table, column, key) {
		return
	}
	withoutNull := slices.ContainsFunc(conjuncts(q.Where), func(e ast.Expr) bool {
		is, ok := e.(*ast.IsExpr)
		if !ok || !is.Not || is.Distinct {
			return false
		}
		l, ok := is.Y.(*ast.Literal)
		return ok && l.Kind == ast.LitNull && columnOf(is.X) == column
	})
	nullIsFalse := !in.Not && slices.Contains(conjuncts(where), ast.Expr(in))
	r.tie, r.seesNull = []int{column}, !withoutNull && !nullIsFalse
}

// sparesExtremes knows the usual way to delete duplicates: "id not in (select min(id) from t group by …)". Such a run
// deletes no row of that list, so the list stays the same.
func (w *writer) sparesExtremes(name *ast.QualifiedName, where ast.Expr) bool {
	t := w.table
	if w.kind != program.Delete || w.tableNamed(name.Name) != t || slices.Contains(t.Cascades(), t) {
		return false
	}
	return slices.ContainsFunc(conjuncts(where), func(e ast.Expr) bool {
		in, ok := e.(*ast.InExpr)
		if !ok || !in.Not {
			return false
		}
		q := listFrom(in, name)
		if q == nil || q.Having != nil || w.isCorrelated(in.Select) {
			return false
		}
		call, ok := q.Columns[0].Expr.(*ast.FuncCall)
		if !ok || len(call.Args) != 1 || call.Over != nil || call.Filter != nil {
			return false
		}
		ofKey := plainColumn(in.X, t, w.label(), true) == t.Key[0] && plainColumn(call.Args[0], t, labelOf(q.From[0]), true) == t.Key[0]
		return ofKey && (lower(call.Name) == "min" || lower(call.Name) == "max")
	})
}

// isCorrelated reports whether a subquery names a column from outside.
func (w *writer) isCorrelated(s *ast.SelectStmt) bool {
	labels := map[string]bool{}
	_, _, columns := namesIn(s)
	for _, ref := range nodesIn[*ast.TableRef](s) {
		labels[labelOf(ref)] = true
	}
	for _, name := range nodesIn[*ast.QualifiedName](s) {
		if t := w.tableNamed(name.Name); t != nil {
			for _, c := range t.Columns {
				columns.defined[c.Name] = true
			}
		}
	}
	return slices.ContainsFunc(nodesIn[*ast.QualifiedRef](s), func(ref *ast.QualifiedRef) bool { return !labels[lower(ref.Parts[len(ref.Parts)-2])] }) ||
		slices.ContainsFunc(columns.all, func(name *ast.Ident) bool {
			_, written := w.table.Column(lower(name))
			return written && !columns.defined[lower(name)]
		})
}

// checkRandom refuses random values that one transaction draws once for all rows.
func (w *writer) checkRandom() error {
	var err error
	var visit func(tree ast.Node, perRow func() bool)
	visit = func(tree ast.Node, perRow func() bool) {
		ast.Walk(tree, func(n ast.Node) bool {
			if s, ok := n.(*ast.SelectStmt); ok && n != tree {
				visit(s, sync.OnceValue(func() bool { return w.isCorrelated(s) }))
				return false
			}
			if call, ok := n.(*ast.FuncCall); ok && (lower(call.Name) == "random" || lower(call.Name) == "randomblob") {
				w.risks.random = true
				if err == nil && !perRow() {
					err = w.invalidAt(call, "each batch would draw other random values in this subquery: query them first, and pass them as a parameter")
				}
			}
			return err == nil
		})
	}
	visit(w.tree, func() bool { return true })
	return err
}
