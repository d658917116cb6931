package sql

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/ncruces/go-sqlite3"

	"lockstep/engine"
	"lockstep/engine/lang"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// table is a table of the schema as a virtual table of one connection.
type table struct {
	*schema.Table
	conn *conn
	// order maps SQLite's columns to the schema's: those of columnsOf, old names, and the revision.
	order   []int
	kinds   []lang.Kind // by column of the schema
	counted *statistics // for callers who see only some rows; nil until it is needed

	isWritten bool // its name has the writtenPrefix
	merged    bool // a mergingTable reads it
}

// inWindows reports whether it has the rows that a batch writes.
func (t *table) inWindows() bool {
	r := t.conn.run
	return t.Table == r.byKey && t.isWritten == r.rereadsByKey
}

// view returns the state that it shows.
func (t *table) view() *engine.View {
	r := t.conn.run
	if r.subqueryView == nil || t.isWritten {
		return r.view
	}
	return r.subqueryView()
}

// columnsOf returns a table's columns in the order of the outline, or else by name. The key comes first if there is
// no outline, and before lang.SafetyVersion.
func (c *conn) columnsOf(t *schema.Table) []int {
	var order []int
	written := c.outline.Find("tables", t.Name, "columns")
	if written == nil || c.schema.Language < lang.SafetyVersion {
		order = slices.Clone(t.Key)
	}
	if written != nil {
		for _, part := range written.Parts {
			if column, ok := t.Column(part.Key); ok && column < len(t.Columns) && !slices.Contains(order, column) {
				order = append(order, column)
			}
		}
	}
	placed := len(order)
	for column := range t.Columns {
		if !slices.Contains(order[:placed], column) {
			order = append(order, column)
		}
	}
	return order
}

func newTable(c *conn, t *schema.Table) *table {
	order := c.columnsOf(t)
	for _, a := range t.RowType.Shape.Aliases {
		order = append(order, a.Field)
	}
	kinds := make([]lang.Kind, t.RevisionIndex()+1)
	for column := range kinds {
		kinds[column] = kindOf(t, column)
	}
	return &table{Table: t, conn: c, order: append(order, t.RevisionIndex()), kinds: kinds}
}

// declaration describes the table to SQLite. It needs the key to find duplicates when it
// combines several indexes for an OR.
func (t *table) declaration() string {
	var key []string
	for _, name := range t.Names(t.Key) {
		key = append(key, sqlite3.QuoteIdentifier(name))
	}
	return fmt.Sprintf("CREATE TABLE x(%s, PRIMARY KEY(%s)) WITHOUT ROWID", strings.Join(t.declaredColumns(), ", "), strings.Join(key, ", "))
}

func (t *table) declaredColumns() (columns []string) {
	for i, column := range t.order[:len(t.order)-1] {
		name, typ := sqlite3.QuoteIdentifier(t.Columns[column].Name), sqlTypes[t.kinds[column]]
		if i >= len(t.Columns) {
			name = sqlite3.QuoteIdentifier(t.Columns[column].RenamedFrom)
		}
		text := name + " " + typ.declared
		if t.Columns[column].SQLHidden {
			text += " HIDDEN"
		}
		text += " COLLATE " + typ.collation
		if !t.Columns[column].Optional {
			text += " NOT NULL" // otherwise min() can't use an index
		}
		columns = append(columns, text)
	}
	return append(columns, schema.RevisionField+" INT HIDDEN")
}

type operator uint8

const (
	unusable operator = iota
	equal
	same // IS, which also matches null
	isNull
	in
	atLeast
	atMost
	like
	glob
)

var operators = map[sqlite3.IndexConstraintOp]operator{
	sqlite3.INDEX_CONSTRAINT_EQ: equal, sqlite3.INDEX_CONSTRAINT_IS: same, sqlite3.INDEX_CONSTRAINT_ISNULL: isNull,
	sqlite3.INDEX_CONSTRAINT_GT: atLeast, sqlite3.INDEX_CONSTRAINT_GE: atLeast,
	sqlite3.INDEX_CONSTRAINT_LT: atMost, sqlite3.INDEX_CONSTRAINT_LE: atMost,
	sqlite3.INDEX_CONSTRAINT_LIKE: like, sqlite3.INDEX_CONSTRAINT_GLOB: glob,
}

// term is a condition on a column that can narrow a read.
type term struct {
	column     int
	op         operator
	constraint int // its position in SQLite's list
}

// plan is one way to read a table.
type plan struct {
	audience
	index *schema.Index // nil: the key
	terms []term        // their values are the first arguments of Filter
	desc  bool
	// hashed means that the terms are equalities that no index has (hash.go).
	hashed bool
	sorts  bool // SQLite relies on the order of its key or index

	checks []check       // of the rows that the terms find
	sieve  *engine.Sieve // for some of them; may be nil
	used   []int         // the columns that the statement reads
	// repeats means that a hash table could answer instead of the store (hash.go).
	repeats   bool
	tableRows float64
	weight    float64 // the cost of each row

	implied []int    // the constraints that repeat the condition of a partial index
	fixed   int      // the leading columns that have an equality or a list
	unique  bool     // those columns identify a row
	contest *contest // nil if the values of an execution change nothing (rivals.go)

	beforeFetch  []int     // the columns of an entry, if the statement needs its row too
	sortsEntries bool      // SQLite must sort, but only by those columns
	sortedBy     *sortedBy // nil if no cutoff can apply (cutoff.go)

	ordered    bool
	rows, cost float64
}

// The planner's costs are in rows of a scan.
const (
	startWeight   = 8
	fetchWeight   = 7  // to read the row of an index's entry
	hashWeight    = 2  // to put a row into a hash table
	buildShare    = 64 // lookups that share the scan for a hash table
	assumedValues = 10 // in the list of an IN

	partialShare = 0.5 // of the rows that a partial index is assumed to have
)

// BestIndex chooses the cheapest plan for the conditions and the order that SQLite offers.
func (t *table) BestIndex(info *sqlite3.IndexInfo) error {
	s, err := t.statistics()
	if err != nil {
		return t.conn.run.fail(err)
	}
	terms := t.terms(info)
	var checks []check
	for _, term := range terms {
		if c, ok := t.literal(term, info); ok && len(checks) < maxChecks {
			checks = append(checks, c)
		}
	}
	e := estimator{s, checks}
	best := t.choose(e, terms, info)
	scans := best.index == nil && len(best.terms) == 0
	// A hash table would lose a descending order, and is useless for a table that is read once.
	keepsOrder := scans && best.desc && t.conn.run.statement.queriesAround(t.Name) != nil
	if scans && !keepsOrder {
		best.hash(e, terms, info)
	}
	for _, c := range checks {
		if !slices.Contains(best.terms, c.term) {
			best.checks = append(best.checks, c)
			// SQLite also offers conditions that must not remove rows, such as those of a LEFT JOIN on
			// its left table. It rejects a plan that takes such an argument, and asks again without it.
			info.ConstraintUsage[c.constraint].ArgvIndex = len(best.terms) + len(best.checks)
		}
	}
	best.sieve = t.sieve(best.checks)
	for i, term := range best.terms {
		info.ConstraintUsage[term.constraint].ArgvIndex = i + 1
		if term.op == in {
			// Take the whole list. Otherwise SQLite checks each value again without its affinity.
			info.In(term.constraint, 1)
		}
	}
	arguments := len(best.terms) + len(best.checks)
	for _, i := range best.implied { // like checks, they must be allowed to remove rows
		if info.ConstraintUsage[i].ArgvIndex == 0 {
			arguments++
			info.ConstraintUsage[i].ArgvIndex = arguments
		}
	}
	if best.contest != nil {
		best.contest.askForValues(info, arguments)
	}
	info.IdxNum, info.OrderByConsumed = len(t.conn.plans), best.ordered
	if t.conn.run.explain { // the library copies this text for each lookup
		info.IdxStr = t.describe(best)
	}
	info.EstimatedCost, info.EstimatedRows = best.cost, int64(math.Ceil(best.rows))
	best.sorts = best.ordered && len(info.OrderBy) > 0 && !best.hashed
	// A hash table has its rows in the ascending order of the key.
	best.repeats = best.implied == nil && len(best.terms) > 0 && !slices.ContainsFunc(best.terms, func(c term) bool { return c.op != equal }) &&
		(!best.sorts || best.index == nil && !best.desc)
	best.tableRows = s.rows
	best.sortedBy = t.sortedBy(best, info)
	if r := t.conn.run; r.hasJoin() {
		best.audience = audience{r.statement, t.Table, r.filters[t.Table] == nil}
	}
	t.conn.plans = append(t.conn.plans, best)
	return nil
}

// celOperators has the operators of the constraints that may repeat the condition of a partial index.
var celOperators = map[sqlite3.IndexConstraintOp]string{
	sqlite3.INDEX_CONSTRAINT_EQ: "==", sqlite3.INDEX_CONSTRAINT_NE: "!=", sqlite3.INDEX_CONSTRAINT_ISNULL: "==", sqlite3.INDEX_CONSTRAINT_ISNOTNULL: "!=",
	sqlite3.INDEX_CONSTRAINT_GT: ">", sqlite3.INDEX_CONSTRAINT_GE: ">=", sqlite3.INDEX_CONSTRAINT_LT: "<", sqlite3.INDEX_CONSTRAINT_LE: "<=",
}

// repeats reports whether an index has all rows that the statement wants. For a partial one, it returns the constraints that say so.
func (t *table) repeats(x *schema.Index, info *sqlite3.IndexInfo) (constraints []int, ok bool) {
	for _, want := range x.Simple {
		for i, c := range info.Constraint {
			if !c.Usable || c.Column < 0 || t.order[c.Column] != want.Column || celOperators[c.Op] != want.Operator {
				continue
			}
			kind, ofNull := t.kinds[want.Column], c.Op == sqlite3.INDEX_CONSTRAINT_ISNULL || c.Op == sqlite3.INDEX_CONSTRAINT_ISNOTNULL
			same := ofNull && want.With.IsNull()
			if v, err := info.RHSValue(i); err == nil && !ofNull && kind != lang.KJSON && strings.EqualFold(info.Collation(i), sqlTypes[kind].collation) {
				with, exact := exactly(kind, v)
				same = exact && !want.With.IsNull() && value.Equal(with, want.With)
			}
			if same {
				constraints = append(constraints, i)
				break
			}
		}
	}
	return constraints, x.Where == nil || x.Simple != nil && len(constraints) == len(x.Simple)
}

// hash lets a plan that scans the whole table use the equalities that may come from a join.
func (p *plan) hash(e estimator, terms []term, info *sqlite3.IndexInfo) {
	for _, term := range terms {
		if term.op != equal {
			continue
		}
		if _, err := info.RHSValue(term.constraint); err != nil { // not a constant
			p.terms, p.hashed = append(p.terms, term), true
		}
	}
	if p.hashed {
		// SQLite has no cost that is paid only once. So each lookup bears a part of the scan,
		// which is large enough for a real index to win.
		p.rows = e.equal(p.terms, math.Sqrt(e.rows))
		p.cost = min(p.cost/2, startWeight+p.rows+e.rows/buildShare)
		p.rows = max(1, p.rows*e.rest(p, terms))
		if p.desc { // a hash table has the ascending order
			p.ordered, p.desc = false, false
		}
	}
}

// terms returns the usable conditions. One with another collation doesn't follow our order.
func (t *table) terms(info *sqlite3.IndexInfo) (list []term) {
	for i, c := range info.Constraint {
		op := operators[c.Op]
		if !c.Usable || c.Column < 0 || op == unusable {
			continue
		}
		if info.In(i, -1) {
			op = in
		}
		kind := t.kinds[t.order[c.Column]]
		usable := kind != lang.KJSON
		switch op {
		case isNull:
		case like, glob:
			usable = kind == lang.KString
		default:
			collation := info.Collation(i)
			usable = usable && strings.EqualFold(collation, sqlTypes[kind].collation)
		}
		s := t.conn.run.statement
		if kind == lang.KString && s.mayCollateList() && (op == in || op == equal && s.mayCompareRows()) {
			continue
		}
		if v, err := info.RHSValue(i); err == nil && kind == lang.KString && op != isNull && v.Type() != sqlite3.TEXT {
			continue // a number narrows nothing
		}
		if usable {
			list = append(list, term{t.order[c.Column], op, i})
		}
	}
	return list
}

// mayCollateList reports whether a subquery may give the list of an IN a collation, of which SQLite doesn't tell.
func (s *statement) mayCollateList() bool {
	for _, t := range s.tokens {
		if !strings.EqualFold(t.text, "collate") {
			continue
		}
		for open := t.open; open >= 0; open = s.tokens[open].open {
			if slices.Contains([]string{"select", "with", "values"}, strings.ToLower(s.tokens[open+1].text)) {
				return true
			}
		}
	}
	return false
}

func (t *table) plan(x *schema.Index, e estimator, terms []term, info *sqlite3.IndexInfo) *plan {
	p := &plan{index: x, weight: 1, used: t.used(info.ColumnsUsed)}
	sorted, searchable := t.Key, t.Key
	if x != nil {
		sorted = slices.Concat(x.Columns, t.Key)
		if searchable = sorted; x.Unique {
			searchable = x.Columns
		}
		if slices.ContainsFunc(p.used, func(column int) bool { return !slices.Contains(sorted, column) }) {
			p.weight, p.beforeFetch = fetchWeight, sorted
		}
	}
	use := func(column int, ops ...operator) bool {
		at := slices.IndexFunc(terms, func(c term) bool {
			return c.column == column && slices.Contains(ops, c.op) && !slices.Contains(p.terms, c)
		})
		if at >= 0 {
			p.terms = append(p.terms, terms[at])
		}
		return at >= 0
	}
	fixed := 0
	for fixed < len(searchable) && (use(searchable[fixed], equal, same, isNull) || use(searchable[fixed], in)) {
		fixed++
	}
	p.fixed = fixed
	p.unique = fixed == len(searchable) && !slices.ContainsFunc(p.terms, t.findsNulls)
	// Without a sample, each column is assumed to divide the rows by the same factor. After an
	// index's own columns, the whole key counts as one more.
	parts := len(searchable)
	if x != nil && !x.Unique {
		parts = len(x.Columns) + 1
	}
	p.rows = 1
	if fixed < len(searchable) {
		p.rows = e.equal(p.terms, math.Pow(e.rows, max(0, 1-float64(fixed)/float64(parts))))
		if next := searchable[fixed]; !use(next, like, glob) {
			use(next, atLeast)
			use(next, atMost)
		}
		p.rows = max(1, p.rows*e.within(p.terms[fixed:]))
	}
	p.cost = startWeight + p.rows*p.weight
	if at := slices.IndexFunc(p.terms, func(c term) bool { return c.op == in }); at >= 0 {
		values := max(1, min(assumedValues, e.rows/p.rows/2))
		fixed, p.rows, p.cost = at, p.rows*values, startWeight+p.rows*values*p.weight
	}
	if x != nil && x.Where != nil && len(p.terms) > 0 { // a scan must leave room for a hash table
		p.cost = startWeight + (p.cost-startWeight)*partialShare
	}
	p.rows = max(1, p.rows*e.rest(p, terms))
	p.ordered, p.desc = t.follows(info.OrderBy, sorted[:fixed], sorted[fixed:])
	needsRow := func(o sqlite3.IndexOrderBy) bool {
		return o.Column < 0 || !slices.Contains(p.beforeFetch, t.order[o.Column])
	}
	p.sortsEntries = !p.ordered && !slices.ContainsFunc(info.OrderBy, needsRow)
	return p
}

// findsNulls reports whether a term may match nulls, of which even a unique index has many.
func (t *table) findsNulls(c term) bool {
	return (c.op == isNull || c.op == same) && t.Columns[c.column].Optional
}

func byCost(a, b *plan) int { return cmp.Compare(a.withSort(), b.withSort()) }

// byMatch puts the plan first that matches the most leading columns. Without a sample, that says more than a guessed cost.
func byMatch(a, b *plan) int { return cmp.Or(cmp.Compare(b.matched(), a.matched()), byCost(a, b)) }

// matched counts the columns that narrow the read. One with a range counts half.
func (p *plan) matched() float64 {
	switch {
	case p.unique:
		return math.Inf(1)
	case len(p.terms) > p.fixed:
		return float64(p.fixed) + 0.5
	}
	return float64(p.fixed)
}

// withSort adds the cost of sorting, which SQLite adds only after we have chosen.
func (p *plan) withSort() float64 {
	if p.ordered {
		return p.cost
	}
	return p.cost + p.rows*math.Log2(p.rows+1)/2
}

// used returns the key and the other columns that the statement uses.
func (t *table) used(mask uint64) (columns []int) {
	for i, column := range t.order {
		// The last bit stands for the rest.
		if (i < len(t.Key) || mask>>min(i, 63)&1 != 0) && (i < len(t.Columns) || !slices.Contains(columns, column)) {
			columns = append(columns, column)
		}
	}
	return columns
}

// follows reports whether rows that are sorted by some columns have the wanted order, forwards
// or backwards. The fixed columns have one value.
func (t *table) follows(wanted []sqlite3.IndexOrderBy, fixed, sorted []int) (ok, desc bool) {
	next := 0
	for _, o := range wanted {
		switch {
		case o.Column < 0:
			return false, false
		case slices.Contains(fixed, t.order[o.Column]):
			continue
		case next == len(sorted) || sorted[next] != t.order[o.Column] || next > 0 && o.Desc != desc:
			return false, false
		}
		next, desc = next+1, o.Desc
	}
	return true, desc
}

// describe returns the plan as an explanation shows it.
func (t *table) describe(p *plan) string {
	text := "by key"
	if p.hashed {
		text = "without an index"
	} else if p.index != nil {
		text = "by index " + p.index.Name
	}
	symbols := [...]string{equal: "=", same: "is", isNull: "is null", in: "in", atLeast: ">=", atMost: "<=", like: "like", glob: "glob"}
	var terms []string
	for _, term := range p.terms {
		terms = append(terms, t.RowType.Shape.Fields[term.column]+" "+symbols[term.op])
	}
	return text + " (" + cmp.Or(strings.Join(terms, ", "), "all rows") + ")"
}

// Open is called by SQLite for each use of the table in a statement.
func (t *table) Open() (sqlite3.VTabCursor, error) { return &cursor{table: t, run: t.conn.run}, nil }
