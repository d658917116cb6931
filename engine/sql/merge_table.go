package sql

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ncruces/go-sqlite3"

	"lockstep/engine/lang"
	"lockstep/engine/value"
)

// maxMergingColumns is how many columns have their own bit when SQLite tells which ones it uses.
const maxMergingColumns = 62

// maxSubtotal keeps huge ints in their order, because that decides whether SQLite's sum overflows on its way.
// All subtotals that fit into memory stay below the largest int.
const maxSubtotal = 1 << 40

type subtotalKind uint8

const (
	countOfRows subtotalKind = iota
	countOfValues
	sumOfValues
	leastValue
	greatestValue
)

// subtotal is an aggregate over the rows that are merged into one. Like all of this file, it uses SQLite's numbers of columns.
type subtotal struct {
	kind   subtotalKind
	column int
}

func (s subtotal) isCount() bool { return s.kind == countOfRows || s.kind == countOfValues }

// combine returns the subtotal of two. ok is false for a sum that is too large, and for the wrong types that early languages could store.
func (s subtotal) combine(a, b value.Value) (both value.Value, ok bool) {
	switch {
	case b.IsNull():
		return a, true
	case a.IsNull():
		return b, s.kind != sumOfValues || b.Kind() != value.Int || isSmall(b)
	case a.Kind() != b.Kind():
		return a, false
	case s.kind == leastValue || s.kind == greatestValue:
		order, ok := value.Compare(b, a)
		if order < 0 && s.kind == leastValue || order > 0 && s.kind == greatestValue {
			return b, ok
		}
		return a, ok
	case a.Kind() == value.Int:
		return value.OfInt(a.Int() + b.Int()), isSmall(a) && isSmall(b)
	case a.Kind() == value.Decimal:
		return value.AddDecimal(a, b)
	}
	return a, false
}

func isSmall(v value.Value) bool { return -maxSubtotal < v.Int() && v.Int() < maxSubtotal }

// mergeLayout is what a query needs of a mergingTable.
type mergeLayout struct {
	subtotals []subtotal
	// limits has the columns that the query only compares with constants, and the number of those.
	// Rows on the same side of each constant may be merged.
	limits map[int]int
	// grains has the timestamps of which the query uses only periods, apart from such limits.
	grains map[int]grain
}

// add returns the name of a subtotal's column.
func (l *mergeLayout) add(kind subtotalKind, column int) string {
	s := subtotal{kind, column}
	if !slices.Contains(l.subtotals, s) {
		l.subtotals = append(l.subtotals, s)
	}
	return markedName(slices.Index(l.subtotals, s))
}

// mergingTable has the columns of a table, and then its subtotals. See merge_rewrite.go.
type mergingTable struct {
	inner *table
	mergeLayout
	plans map[int]*mergePlan // by the number of the inner table's plan
}

// mergePlan says which rows may be merged.
type mergePlan struct {
	columns []int // that SQLite reads
	// limits has, by column, the positions of all its limits among the arguments of Filter.
	limits map[int][]int
}

// declareMerging returns the quoted name of a mergingTable. Statements with equal layouts share one.
func (c *conn) declareMerging(t *table, layout mergeLayout) (quoted string, err error) {
	name := fmt.Sprint(mergingMark, t.Name, layout)
	quoted = sqlite3.QuoteIdentifier(name)
	if c.declared[name] {
		return quoted, nil
	}
	t.merged = true
	c.declaring = true
	defer func() { c.declaring = false }()
	err = c.db.CreateModule(name, nil, func(db *sqlite3.Conn, _, _, _ string, _ ...string) (*mergingTable, error) {
		virtual := &mergingTable{inner: t, mergeLayout: layout, plans: map[int]*mergePlan{}}
		return virtual, db.DeclareVTab(virtual.declaration())
	})
	if err != nil {
		return "", err
	}
	c.declared[name] = true
	return quoted, c.db.Exec("PRAGMA table_info(" + quoted + ")")
}

// declaration has a key that nothing reads, because SQLite counts the columns of the key as used.
// The subtotals aren't HIDDEN, because such a column loses its collation. A query with * is never merged.
func (t *mergingTable) declaration() string {
	columns := t.inner.declaredColumns()
	for i, s := range t.subtotals {
		typ := sqlTypes[t.kindOf(s)]
		columns = append(columns, fmt.Sprintf("%s %s COLLATE %s", markedName(i), typ.declared, typ.collation))
	}
	return fmt.Sprintf("CREATE TABLE x(%s, %s HIDDEN PRIMARY KEY) WITHOUT ROWID", strings.Join(columns, ", "), markedName("key"))
}

func (t *mergingTable) kindOf(s subtotal) lang.Kind {
	if s.isCount() {
		return lang.KInt
	}
	return t.columnKind(s.column)
}

func (t *mergingTable) columnKind(column int) lang.Kind { return t.inner.kinds[t.inner.order[column]] }

// BestIndex takes the inner table's plan. Merged rows come in the order of their first rows, so they keep its order.
func (t *mergingTable) BestIndex(info *sqlite3.IndexInfo) error {
	own := len(t.inner.order)
	p := &mergePlan{}
	for column := range own {
		if info.ColumnsUsed&(1<<column) != 0 {
			p.columns = append(p.columns, column)
		}
	}
	for _, s := range t.subtotals {
		info.ColumnsUsed |= 1 << s.column
	}
	for i := range info.OrderBy {
		if info.OrderBy[i].Column >= own {
			info.OrderBy[i].Column = -1 // no index has that order
		}
	}
	if err := t.inner.BestIndex(info); err != nil {
		return err
	}
	p.limits = t.askForLimits(info)
	t.plans[info.IdxNum] = p
	return t.estimateMerged(p, info)
}

// estimateMerged tells SQLite how few rows a join will get, so that it may prefer to read this table first.
func (t *mergingTable) estimateMerged(p *mergePlan, info *sqlite3.IndexInfo) error {
	s, err := t.inner.statistics()
	if err != nil {
		return t.inner.conn.run.fail(err)
	}
	var differing []int
	for _, column := range p.columns {
		if p.limits[column] == nil {
			differing = append(differing, t.inner.order[column])
		}
	}
	if len(differing) == 0 {
		return nil
	}
	perValue, known := s.rowsPerValue(differing)
	if groups := s.rows / perValue; known && groups < usualMergedRows {
		info.EstimatedRows = min(info.EstimatedRows, int64(groups)+int64(usualMergeBudget.after))
	}
	return nil
}

// askForLimits makes the limits arguments of Filter. It leaves out a column unless SQLite offers all of its limits.
func (t *mergingTable) askForLimits(info *sqlite3.IndexInfo) map[int][]int {
	arguments := 0
	for _, usage := range info.ConstraintUsage {
		arguments = max(arguments, usage.ArgvIndex)
	}
	positions := map[int][]int{}
	for _, term := range t.inner.terms(info) {
		column, usage := info.Constraint[term.constraint].Column, &info.ConstraintUsage[term.constraint]
		if t.limits[column] == 0 {
			continue
		}
		if usage.ArgvIndex == 0 {
			arguments++
			usage.ArgvIndex = arguments
		}
		positions[column] = append(positions[column], usage.ArgvIndex-1)
	}
	for column, offered := range positions {
		if len(offered) != t.limits[column] {
			delete(positions, column)
		}
	}
	return positions
}

// Open is called by SQLite for each use of the table in a statement.
func (t *mergingTable) Open() (sqlite3.VTabCursor, error) {
	inner, err := t.inner.Open()
	if err != nil {
		return nil, err
	}
	return &mergingCursor{table: t, inner: inner.(*cursor)}, nil
}
