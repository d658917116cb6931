package sql

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/sqlc-dev/meyer/ast"
	"github.com/sqlc-dev/meyer/parser"

	"lockstep/engine/value"
)

// demand says how many rows a statement takes from its table, if they come in the wanted order.
// SQLite tells a virtual table only some limits, so it comes from the syntax tree. It affects only costs.
type demand struct {
	limit   *ast.Limit // nil: none that ends the read
	grouped bool       // the limit counts groups
	extreme bool       // min or max needs one row

	hasOtherConditions bool // than terms
}

const (
	assumedLimit     = 10 // if it is an expression
	assumedGroupRows = 10
)

// queriesAround returns the query that reads a table, and then those that have it as their only source.
// It returns nil unless the statement is such a chain, and so reads the table once, before its first row.
func (s *statement) queriesAround(table string) (queries []*ast.SelectQuery) {
	tree := s.syntax()
	if tree == nil || slices.ContainsFunc(nodesIn[*ast.InExpr](tree), comparesRows) {
		return nil
	}
	mentions, named := map[string]int{}, map[string]*ast.SelectStmt{}
	for _, name := range nodesIn[*ast.QualifiedName](tree) {
		mentions[lower(name.Name)]++
	}
	for _, cte := range nodesIn[*ast.CTE](tree) {
		named[lower(cte.Name)] = cte.Select
	}
	for tree != nil && len(tree.Cores) == 1 {
		q, ok := tree.Cores[0].(*ast.SelectQuery)
		if !ok || len(q.From) != 1 {
			return nil
		}
		queries = slices.Insert(queries, 0, q)
		source := q.From[0]
		if source.Name == nil {
			tree = source.Select
			continue
		}
		name := lower(source.Name.Name)
		if mentions[name] > 1 {
			return nil
		}
		tree = named[name]
		if tree == nil && name == table {
			return queries
		}
	}
	return nil
}

// syntax returns the statement's tree, or nil. SQLite plans a text before we parse it.
func (s *statement) syntax() *ast.SelectStmt {
	if s.tree != nil {
		return s.tree
	}
	trees, err := parser.ParseString(s.text)
	if err != nil || len(trees) == 0 {
		return nil
	}
	s.tree, _ = trees[0].(*ast.SelectStmt)
	return s.tree
}

// mayCompareRows reports whether SQLite may offer the columns of an IN as equalities.
func (s *statement) mayCompareRows() bool {
	tree := s.syntax()
	return tree == nil || slices.ContainsFunc(nodesIn[*ast.InExpr](tree), comparesRows)
}

// comparesRows reports whether an IN may have several columns. SQLite then starts a read for each row of its list.
func comparesRows(e *ast.InExpr) bool {
	return nodesIn[*ast.VectorExpr](e.X) != nil || nodesIn[*ast.SelectStmt](e.X) != nil
}

// demandOf finds the first limit that rows reach without being collected. With asksOrder, SQLite would use an order of the table.
func demandOf(queries []*ast.SelectQuery, asksOrder bool) demand {
	var d demand
	var grouping *ast.SelectQuery
	for _, q := range queries {
		if len(q.GroupBy) > 0 {
			grouping = q
		} else if name := aggregateOf(q); name != "" {
			return demand{extreme: asksOrder && !d.grouped && (name == "min" || name == "max")}
		}
		d.grouped = d.grouped || grouping != nil || q.Distinct == ast.DistinctDistinct
		sortsRows := !asksOrder && (grouping != nil || len(q.OrderBy) > 0)
		sortsGroups := grouping != nil && !followsGroups(q, grouping)
		if sortsRows || sortsGroups {
			return d
		}
		if q.Limit != nil {
			d.limit = q.Limit
			return d
		}
	}
	return d
}

// hasOtherConditions reports whether a query has a condition that can't be a term.
func hasOtherConditions(q *ast.SelectQuery) bool {
	isColumn := func(e ast.Expr) bool { return columnIn(bare(e)) != "" }
	isOther := func(e ast.Expr) bool {
		switch e := e.(type) {
		case *ast.BinaryExpr:
			_, compares := acceptedOrders[e.Op]
			return !compares || e.Op == ast.OpNe || isColumn(e.X) == isColumn(e.Y)
		case *ast.BetweenExpr:
			return e.Not || !isColumn(e.X)
		case *ast.InExpr:
			return e.Not || !isColumn(e.X)
		case *ast.LikeExpr:
			return e.Not || !isColumn(e.X)
		case *ast.IsExpr:
			return e.Not != e.Distinct || !isColumn(e.X)
		}
		return e != nil && !beginsWithConstant(e)
	}
	return q.Having != nil || slices.ContainsFunc(conjuncts(q.Where), isOther)
}

var commonAggregates = strings.Fields("count sum total avg min max group_concat string_agg json_group_array json_group_object")

// aggregateOf returns the name of an aggregate function among a query's columns, or "".
func aggregateOf(q *ast.SelectQuery) string {
	for _, column := range q.Columns {
		for _, call := range nodesIn[*ast.FuncCall](column) {
			name := lower(call.Name)
			scalar := len(call.Args) > 1 && (name == "min" || name == "max")
			if slices.Contains(commonAggregates, name) && !scalar && call.Over == nil {
				return name
			}
		}
	}
	return ""
}

// followsGroups reports whether a query wants groups in the order in which they are made.
func followsGroups(q, grouping *ast.SelectQuery) bool {
	return len(q.OrderBy) == 0 || slices.EqualFunc(q.OrderBy, grouping.GroupBy, func(order *ast.OrderingTerm, group ast.Expr) bool {
		return columnBehind(q, order.Expr) == columnBehind(grouping, group)
	})
}

// columnBehind returns the column that a term names directly, by an alias or by its position, or "".
func columnBehind(q *ast.SelectQuery, term ast.Expr) string {
	nameOf := func(e ast.Expr) string {
		switch e := bare(e).(type) {
		case *ast.Ident:
			return lower(e)
		case *ast.QualifiedRef:
			return lower(e.Parts[len(e.Parts)-1])
		case *ast.Literal:
			return e.Value
		}
		return ""
	}
	name := nameOf(term)
	for i, column := range q.Columns {
		if name == strconv.Itoa(i+1) || column.Alias != nil && name == lower(column.Alias) {
			return nameOf(column.Expr)
		}
	}
	return name
}

// rows returns the demand with some params. It is infinite if all rows are wanted.
func (d demand) rows(args []value.Value) float64 {
	if d.extreme {
		return 1
	}
	if d.limit == nil {
		return math.Inf(1)
	}
	rows := countIn(d.limit.Count, args)
	if rows < 0 {
		return math.Inf(1)
	}
	if d.limit.Offset != nil {
		rows += max(0, countIn(d.limit.Offset, args))
	}
	if d.grouped {
		rows *= assumedGroupRows
	}
	return rows
}

// countIn returns the value of a limit or an offset.
func countIn(e ast.Expr, args []value.Value) float64 {
	count, known := exactCountIn(e, args)
	if !known {
		return assumedLimit
	}
	return float64(count)
}

func exactCountIn(e ast.Expr, args []value.Value) (count int64, known bool) {
	text := ""
	switch e := bare(e).(type) {
	case *ast.Literal:
		text = e.Value
	case *ast.UnaryExpr:
		count, known = exactCountIn(e.X, args)
		return -count, known && e.Op == ast.OpMinus
	case *ast.BindParam:
		if e.Number >= 1 && e.Number <= len(args) {
			text = string(value.AppendJSON(nil, args[e.Number-1]))
		}
	}
	count, err := strconv.ParseInt(strings.Trim(text, `"`), 10, 64)
	return count, err == nil
}
