package sql

import (
	"slices"

	"github.com/ncruces/go-sqlite3"
	"github.com/sqlc-dev/meyer/ast"

	"lockstep/engine"
	"lockstep/engine/lang"
	"lockstep/engine/value"
)

// A sort with a limit discards nearly all of its rows. Once it has enough of them, a cursor skips those that would
// come after them all. The cursor can't evaluate the WHERE. But unless that names the sorted column, SQLite asks
// for that column only in the rows that it sorts.

const (
	// maxCutoffRows and maxCutoffBytes limit the number and the size of the values that a cutoff keeps.
	maxCutoffRows  = 5000
	maxCutoffBytes = 256
	// cutoffAfter is the number of rows from which a read has a cutoff. Shorter ones would gain nothing.
	cutoffAfter = 64
)

// sortedBy is the first column of a sort that SQLite does itself.
type sortedBy struct {
	column int
	desc   bool
}

// sortedBy returns nil unless SQLite sorts the plan's rows in our order. It leaves out the key, which SQLite may read for itself.
func (t *table) sortedBy(p *plan, info *sqlite3.IndexInfo) *sortedBy {
	if p.ordered || len(info.OrderBy) == 0 || info.OrderBy[0].Column < 0 {
		return nil
	}
	column := t.order[info.OrderBy[0].Column]
	hasOurOrder := slices.Contains(orderedKinds, t.kinds[column]) || t.kinds[column] == lang.KString
	needsFetch := p.beforeFetch != nil && !slices.Contains(p.beforeFetch, column) // SQLite may reject an entry without its row
	if !hasOurOrder || needsFetch || column == t.RevisionIndex() || slices.Contains(t.Key, column) {
		return nil
	}
	return &sortedBy{column, info.OrderBy[0].Desc}
}

// cutoff has the best values among the rows that SQLite has sorted.
type cutoff struct {
	sortedBy
	wanted  int
	best    []value.Value
	last    *value.Value // of the wanted ones; nil until there are enough
	counted int          // the cursor's number for the last row in best
}

// newCutoff returns nil unless the statement only filters, sorts and limits this table.
func (t *table) newCutoff(by sortedBy) *cutoff {
	r := t.conn.run
	tree := r.statement.tree
	q, ok := tree.Cores[0].(*ast.SelectQuery)
	if !ok || len(nodesIn[*ast.SelectQuery](tree)) > 1 || !onlySorts(q) {
		return nil
	}
	names := []string{t.Columns[by.column].Name, t.Columns[by.column].RenamedFrom}
	for _, column := range q.Columns {
		names = append(names, lower(column.Alias)) // it may stand for the sorted column
	}
	if slices.ContainsFunc(nodesIn[*ast.Ident](q.Where), func(name *ast.Ident) bool { return slices.Contains(names, lower(name)) }) {
		return nil
	}
	wanted := int64(0)
	for _, e := range []ast.Expr{q.Limit.Count, q.Limit.Offset} {
		count, known := exactCountIn(e, r.args)
		if e != nil && (!known || count < 0 || count > maxCutoffRows) {
			return nil
		}
		wanted += count
	}
	return &cutoff{sortedBy: by, wanted: int(max(wanted, 1))}
}

func onlySorts(q *ast.SelectQuery) bool {
	combinesRows := func(call *ast.FuncCall) bool {
		return call.Over != nil || slices.Contains(mergedAggregates, lower(call.Name)) || slices.Contains(otherAggregates, lower(call.Name))
	}
	readsOneTable := len(q.From) == 1 && q.From[0].Name != nil && len(nodesIn[*ast.QualifiedName](q)) == 1
	keepsEachRow := len(q.GroupBy) == 0 && q.Distinct != ast.DistinctDistinct && !slices.ContainsFunc(nodesIn[*ast.FuncCall](q), combinesRows)
	return readsOneTable && keepsEachRow && q.Limit != nil
}

// isComparable is false for nulls, and for the lists and maps that early languages could store in any column.
func isComparable(v value.Value) bool {
	return !v.IsNull() && v.Kind() != value.List && v.Kind() != value.Map
}

func (k *cutoff) compare(a, b value.Value) int {
	if k.desc {
		return byValue(b, a)
	}
	return byValue(a, b)
}

// note counts a row that SQLite sorts. Leaving one out only makes the cutoff skip less.
func (k *cutoff) note(rows *engine.Cursor, number int) error {
	v, err := rows.Value(k.column)
	if err != nil || number == k.counted || !isComparable(v) || v.Size().Bytes > maxCutoffBytes {
		return err
	}
	k.counted = number
	k.best = append(k.best, detached(v))
	if len(k.best) == 2*k.wanted {
		slices.SortFunc(k.best, k.compare)
		k.best = k.best[:k.wanted]
		k.last = &k.best[k.wanted-1]
	}
	return nil
}

// admits is false if enough rows come before the present one. A nil cutoff admits all.
func (k *cutoff) admits(rows *engine.Cursor) (bool, error) {
	if k == nil || k.last == nil {
		return true, nil
	}
	v, err := rows.Value(k.column)
	return err == nil && (!isComparable(v) || k.compare(v, *k.last) <= 0), err
}
