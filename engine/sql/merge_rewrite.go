package sql

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ncruces/go-sqlite3"
	"github.com/sqlc-dev/meyer/ast"
	"github.com/sqlc-dev/meyer/parser"

	"lockstep/engine/lang"
)

// SQLite groups by sorting, and every row that it gets costs several times its read. So a query with aggregates
// reads one of its tables through a mergingTable. That merges the rows which differ only in aggregated columns, and
// gives them subtotals. The aggregates then combine those:
//
//	select status, count(*),  sum(total)        from orders         group by status
//	select status, sum(COUNT), sum(SUM OF total) from MERGING orders group by status
//
// SQLite still filters, joins, groups and sorts. So the result is the same whether all equal rows are merged or none.
// Only where SQL allows any of several rows, as for a column beside a maximum that two rows share, may it be another.

// wordsAgainstMerging have three reasons. SQLite tells rows apart by their keys for OR and for some outer joins.
// A name may stand for the columns of two tables. And a random condition must be drawn for each row.
var wordsAgainstMerging = strings.Fields("or right full natural using random randomblob")

// otherAggregates can't be computed from subtotals.
var otherAggregates = strings.Fields(`group_concat string_agg json_group_array json_group_object
	corr covar_pop covar_samp median percentile_cont stddev_pop stddev_samp var_pop var_samp`)

var mergedAggregates = []string{"count", "sum", exactPrefix + "sum", "total", "avg", "min", "max"}

// orderedKinds have one order for us and for SQLite.
var orderedKinds = []lang.Kind{lang.KInt, lang.KDouble, lang.KDecimal, lang.KTimestamp, lang.KDate}

// withMerging changes the adapted text of a statement, so that its aggregates use subtotals where they can.
func (c *conn) withMerging(s *statement, text string) (string, error) {
	has := func(words []string) bool {
		return slices.ContainsFunc(s.tokens, func(t token) bool { return t.text[0] != '\'' && slices.Contains(words, unquoted(t.text)) })
	}
	if c.run.unmerged || !has(mergedAggregates) || has(wordsAgainstMerging) {
		return text, nil
	}
	var tree ast.Node = s.tree
	if text != s.text {
		trees, err := parser.ParseString(text)
		if err != nil {
			return text, nil // SQLite has the last word on it
		}
		tree = trees[0]
	}
	var changes edits
	queries, defined := outerQueries(tree)
	for _, q := range queries {
		m := c.chooseMerging(q, defined, q == firstQuery(tree))
		if m == nil {
			continue
		}
		name, err := c.declareMerging(m.table, m.layout)
		if err != nil {
			return "", err
		}
		if m.from.Alias == nil {
			name += " as " + m.from.Name.Name.Raw
		}
		changes = append(changes, m.edits...)
		changes.replace(m.from.Name, " "+name+" ")
	}
	return changes.apply(text), nil
}

func firstQuery(tree ast.Node) ast.SelectCore { return tree.(*ast.SelectStmt).Cores[0] }

// outerQueries returns the queries that are in no expression, and the names that WITH defines for them. It leaves
// out the branches of a union, whose ORDER BY may repeat their text.
func outerQueries(tree ast.Node) (queries []*ast.SelectQuery, defined []string) {
	ast.Walk(tree, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.CTE:
			defined = append(defined, lower(n.Name))
		case *ast.SelectStmt:
			if q, ok := n.Cores[0].(*ast.SelectQuery); ok && len(n.Cores) == 1 {
				queries = append(queries, q)
			}
		case ast.Expr:
			return false
		}
		return true
	})
	return queries, defined
}

// merging is the attempt to merge the rows of one table of a query.
type merging struct {
	query  *ast.SelectQuery
	from   *ast.TableRef
	table  *table
	layout mergeLayout
	edits  edits
	// settled has the mentions of columns for which merged rows need not have equal values.
	settled map[ast.Node]bool
}

// chooseMerging returns the first table that has all aggregated columns, or nil.
func (c *conn) chooseMerging(q *ast.SelectQuery, defined []string, isOutermost bool) *merging {
	calls, ok := aggregatesIn(q)
	// SQLite finds a lone minimum at the start of an index.
	readsAll := len(q.GroupBy) > 0 || slices.ContainsFunc(calls, func(call *ast.FuncCall) bool { return !isMinOrMax(call) })
	if !ok || !readsAll || !isOutermost && slices.ContainsFunc(q.Columns, isNamedByItsText) {
		return nil
	}
	for _, from := range q.From {
		isPlain := from.Name != nil && from.Name.Schema == nil && !from.HasArgs
		if !isPlain || c.schema == nil || slices.Contains(defined, lower(from.Name.Name)) {
			continue
		}
		t := c.schema.Table(lower(from.Name.Name))
		if t == nil {
			continue
		}
		m := &merging{query: q, from: from, table: newTable(c, t), settled: map[ast.Node]bool{}}
		if m.rewriteAll(calls) && m.formsGroups() && len(m.table.order)+len(m.layout.subtotals) < maxMergingColumns {
			m.findLimited()
			return m
		}
	}
	return nil
}

// formsGroups is false if the aggregates may belong to an outer query, or to a window that nothing uses.
func (m *merging) formsGroups() bool {
	isInResult := func(e edit) bool { return e.Pos() < m.query.From[0].Pos() }
	return len(m.query.GroupBy) > 0 || slices.ContainsFunc(m.edits, isInResult)
}

func isNamedByItsText(column *ast.ResultColumn) bool {
	calls, _ := aggregatesIn(column)
	return column.Alias == nil && len(calls) > 0
}

func isMinOrMax(call *ast.FuncCall) bool {
	return lower(call.Name) == "min" || lower(call.Name) == "max"
}

// aggregatesIn returns the calls of aggregates. ok is false if something there rules merging out.
func aggregatesIn(root ast.Node) (calls []*ast.FuncCall, ok bool) {
	ok = true
	ast.Walk(root, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.SelectStmt, *ast.Star: // a subquery may have an aggregate of the outer one
			ok = false
		case *ast.FuncCall:
			isScalar := isMinOrMax(n) && len(n.Args) > 1
			switch {
			case n.Over != nil || isScalar:
			case slices.Contains(otherAggregates, lower(n.Name)) || n.Name.Name == agreeingFunction || len(n.OrderBy) > 0:
				ok = false
			case slices.Contains(mergedAggregates, lower(n.Name)):
				calls = append(calls, n)
			}
		}
		return ok
	})
	return calls, ok
}

func (m *merging) rewriteAll(calls []*ast.FuncCall) bool {
	for _, call := range calls {
		if !m.rewrite(call) {
			return false
		}
	}
	return true
}

// rewrite makes an aggregate right for merged rows, and reports whether it could.
// Sums of doubles can't be, because subtotals would be rounded differently.
func (m *merging) rewrite(call *ast.FuncCall) bool {
	name := lower(call.Name)
	if call.Distinct { // it ignores equal rows anyway
		return true
	}
	if len(call.Args) == 0 {
		// An outer join may add a row of nulls.
		return m.replace(call, fmt.Sprintf("ifnull(sum(ifnull(%s, 1)), 0)", m.layout.add(countOfRows, 0)))
	}
	arg := bare(call.Args[0])
	column, isOwn := m.columnOf(arg)
	if !isOwn {
		return isMinOrMax(call) // those ignore equal rows too
	}
	switch kind := m.table.kinds[m.table.order[column]]; {
	case isMinOrMax(call) && !slices.Contains(orderedKinds, kind):
		return true
	case name == "count":
		return m.replace(call, fmt.Sprintf("ifnull(sum(%s), 0)", m.layout.add(countOfValues, column)))
	case name == "avg" && kind == lang.KInt:
		return m.replace(call, fmt.Sprintf("(total(%s) / sum(%s))", m.layout.add(sumOfValues, column), m.layout.add(countOfValues, column)))
	case name == "min":
		m.edits.replace(arg, m.layout.add(leastValue, column))
	case name == "max":
		m.edits.replace(arg, m.layout.add(greatestValue, column))
	case name == exactPrefix+"sum" && kind == lang.KDecimal, kind == lang.KInt:
		m.edits.replace(arg, m.layout.add(sumOfValues, column))
	default:
		return false
	}
	m.settled[arg] = true
	return true
}

// replace gives a whole call another text, unless it has a FILTER.
func (m *merging) replace(call *ast.FuncCall, text string) bool {
	if call.Filter != nil {
		return false
	}
	m.edits.replace(call, " "+text+" ")
	m.settled[call] = true
	return true
}

// columnOf returns SQLite's number for the table's column that an expression names.
func (m *merging) columnOf(e ast.Node) (column int, ok bool) {
	name, _ := e.(*ast.Ident)
	if ref, isRef := e.(*ast.QualifiedRef); isRef && len(ref.Parts) == 2 {
		owner := m.from.Alias
		if owner == nil {
			owner = m.from.Name.Name
		}
		if lower(ref.Parts[0]) == lower(owner) {
			name = ref.Parts[1]
		}
	}
	column = slices.IndexFunc(m.table.order[:len(m.table.Columns)], func(at int) bool { return m.table.Columns[at].Name == lower(name) })
	return column, column >= 0
}

// findLimited notes the columns that the query only compares with constant limits, as in placed >= ?, or rounds to periods.
func (m *merging) findLimited() {
	limits, grains := map[int]int{}, m.findGrains()
	for _, e := range conjuncts(m.query.Where) {
		compared, count := constantLimits(bare(e))
		column, isOwn := m.columnOf(compared)
		if isOwn && slices.Contains(orderedKinds, m.table.kinds[m.table.order[column]]) {
			limits[column] += count
			m.settled[compared] = true
		}
	}
	ast.Walk(m.query, func(n ast.Node) bool {
		if column, isOwn := m.columnOf(n); isOwn && !m.settled[n] {
			delete(limits, column)
			delete(grains, column)
		}
		return !m.settled[n]
	})
	m.layout.limits, m.layout.grains = limits, grains
}

// constantLimits returns what a condition compares, and with how many limits. That is nil for other conditions.
func constantLimits(e ast.Expr) (compared ast.Node, count int) {
	switch e := e.(type) {
	case *ast.BinaryExpr:
		if slices.Contains([]ast.Operator{ast.OpLt, ast.OpLe, ast.OpGt, ast.OpGe}, e.Op) && namesNothing(e.Y) {
			return bare(e.X), 1
		}
	case *ast.BetweenExpr:
		if !e.Not && namesNothing(e.Lo) && namesNothing(e.Hi) {
			return bare(e.X), 2
		}
	}
	return nil, 0
}

// namesNothing reports whether an expression has neither a column nor an affinity, which would change a comparison.
func namesNothing(e ast.Expr) bool {
	switch e := bare(e).(type) {
	case *ast.Literal, *ast.BindParam:
		return true
	case *ast.UnaryExpr:
		return namesNothing(e.X)
	case *ast.FuncCall:
		return !slices.ContainsFunc(e.Args, func(arg ast.Expr) bool { return !namesNothing(arg) })
	}
	return false
}

// mergingMark begins the names of merging tables and their own columns. It is not UTF-8, so no text of a user has it.
const mergingMark = "\xff\x01\xff"

func markedName(name any) string { return sqlite3.QuoteIdentifier(fmt.Sprint(mergingMark, name)) }
