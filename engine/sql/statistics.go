package sql

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"lockstep/engine"
	"lockstep/engine/keys"
	"lockstep/engine/lang"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// statistics describe a table to the planner. They exist only in this node's memory.
type statistics struct {
	rows  float64 // at least leastRows
	found float64 // the rows that the sample stands for
	// The sample is empty if the caller may not see every row, or if the statement has one table.
	columns [][]value.Value // by column, then by row of the sample; nil for one that was left out
	weights []float64       // by row of the sample
	runs    []int
	widths  []int // by column: the bytes of all its values in the sample

	probed map[string]float64 // as in known, from indexes

	revision int64
	made     time.Time
	bytes    int

	mu    sync.Mutex
	known map[string]float64 // results of rowsPerValue
}

const (
	// If a caller sees only some rows, they are counted up to countedRows. A larger table is
	// assumed to have assumedRows, and so is the only table of a statement.
	countedRows = 20_000
	assumedRows = 1e6
	// leastRows keeps a plan usable for a table that grows while the plan is kept.
	leastRows = 20

	leastWidthBytes = 6 // of a typical number in a sort
	sampledColumns  = 64
	sampledText     = 64       // bytes of a value
	statisticsBytes = 16 << 20 // of all that a Pool keeps
	// A table is sampled again if its group has changed and this time per row has passed, or maxAge.
	agePerRow = time.Millisecond
)

var assumed = &statistics{rows: assumedRows}

// statistics returns what the planner may know about the table. A plan shows in explanations and
// in the order of rows, so it must not depend on values that the caller can't read.
func (t *table) statistics() (*statistics, error) {
	r := t.conn.run
	if !r.hasJoin() {
		return assumed, nil
	}
	// Planning isn't charged, because statements share it, but the deadline must be able to end it.
	if r.Poll != nil {
		if err := r.Poll(r.cost); err != nil {
			return nil, err
		}
	}
	visible, err := r.filter(t.Table)
	if err != nil {
		return nil, err
	}
	if visible != nil {
		return t.count()
	}
	if r.statistics[t.Table] == nil { // all plans of a statement must agree
		s, err := r.samples.of(r.view.Committed(), t.Table)
		if err != nil {
			return nil, err
		}
		if r.statistics == nil {
			r.statistics = map[*schema.Table]*statistics{}
		}
		r.statistics[t.Table] = s
	}
	return r.statistics[t.Table], nil
}

// hasJoin reports whether the statement may read several tables. Others are prepared without statistics.
func (r *run) hasJoin() bool {
	if s := r.statement; s != r.inspected {
		// The authorizer doesn't hear of a table if only USING reads it.
		r.inspected, r.joinWord = s, s.hasWord("join")
	}
	return r.joinWord || len(r.statement.tables) > 1
}

// audience says for which callers a plan was made. It is empty if the plan suits all.
type audience struct {
	statement *statement
	table     *schema.Table
	seesAll   bool
}

// forgetForeignPlan closes the running statement if it was planned for a caller who sees more or
// fewer of a table's rows. It reports whether it did.
func (c *conn) forgetForeignPlan() bool {
	s := c.run.statement
	if !slices.ContainsFunc(c.plans, func(p *plan) bool {
		if p.statement != s {
			return false
		}
		visible, err := c.run.filter(p.table)
		return err != nil || p.seesAll != (visible == nil)
	}) {
		return false
	}
	for key, kept := range c.statements {
		if kept == s {
			delete(c.statements, key)
		}
	}
	_ = s.Close() // it hasn't run since its reset
	return true
}

// count returns statistics without a sample.
func (t *table) count() (*statistics, error) {
	if t.counted != nil {
		return t.counted, nil
	}
	count := 0.0
	c := t.conn.run.view.Committed().Cursor(t.Table, nil, nil, func() error { count++; return nil })
	defer c.Close()
	err := c.Start(&engine.Range{}, false)
	for err == nil && c.Valid() && count < countedRows {
		err = c.Next()
	}
	if t.counted = (&statistics{rows: max(count, leastRows)}); c.Valid() {
		t.counted = assumed
	}
	return t.counted, err
}

// sampleCache keeps statistics for all connections of a Pool.
type sampleCache struct {
	mu     sync.Mutex
	tables map[*schema.Table]*statistics
}

func (k *sampleCache) of(view *engine.View, t *schema.Table) (*statistics, error) {
	k.mu.Lock()
	s := k.tables[t]
	k.mu.Unlock()
	if s != nil && (s.revision == view.Revision() || time.Since(s.made).Seconds() < min(maxAge.Seconds(), s.rows*agePerRow.Seconds())) {
		return s, nil
	}
	s, err := takeSample(view, t)
	if err != nil {
		return nil, err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	delete(k.tables, t)
	size := s.bytes
	for other, kept := range k.tables {
		// An old entry may be all that keeps a replaced schema in memory.
		if size+kept.bytes > statisticsBytes || time.Since(kept.made) > 10*maxAge {
			delete(k.tables, other)
		} else {
			size += kept.bytes
		}
	}
	if k.tables == nil {
		k.tables = map[*schema.Table]*statistics{}
	}
	k.tables[t] = s
	return s, nil
}

func takeSample(view *engine.View, t *schema.Table) (*statistics, error) {
	const emptyBytes = 4096
	s := &statistics{columns: make([][]value.Value, t.RevisionIndex()+1), revision: view.Revision(), made: time.Now(), bytes: emptyBytes}
	columns := slices.Clone(t.Key)
	for _, x := range t.Indexes {
		columns = append(columns, x.Columns...)
	}
	for column := range t.Columns {
		columns = append(columns, column)
	}
	var chosen []int
	for _, column := range columns {
		if len(chosen) < sampledColumns && kindOf(t, column) != lang.KJSON && !slices.Contains(chosen, column) {
			chosen = append(chosen, column)
		}
	}
	s.widths = make([]int, len(s.columns))
	rows, err := view.Sample(t, func(run int, weight float64, row value.Value) {
		s.runs, s.weights = append(s.runs, run), append(s.weights, weight)
		for column := range t.Columns {
			s.widths[column] += max(leastWidthBytes, row.Field(column).Size().Bytes)
		}
		for _, column := range chosen {
			v := shortened(row.Field(column))
			s.columns[column], s.bytes = append(s.columns[column], v), s.bytes+memoryOf(v)
		}
	})
	s.rows, s.found = max(rows, leastRows), rows
	if err != nil {
		return nil, err
	}
	return s, s.probeIndexes(view, t)
}

// shortened returns a small value that shares no memory with its row. Long texts keep both ends,
// so that they nearly always stay different and in order.
func shortened(v value.Value) value.Value {
	if v.Comp() != nil {
		return value.Value{}
	}
	if v.Kind() != value.String && v.Kind() != value.Bytes {
		return v
	}
	text := []byte(v.Str())
	if len(text) > sampledText {
		text = append(text[:sampledText/2], text[len(text)-sampledText/2:]...)
	}
	if v.Kind() == value.Bytes {
		return value.OfBytes(string(text))
	}
	return value.OfString(string(text))
}

func (s *statistics) has(columns ...int) bool {
	return len(s.runs) > 0 && !slices.ContainsFunc(columns, func(column int) bool { return s.columns[column] == nil })
}

// rowsPerValue estimates how many rows agree in some columns. ok is false without a sample.
func (s *statistics) rowsPerValue(columns []int) (rows float64, ok bool) {
	if !s.has(columns...) {
		return 0, false
	}
	name := fmt.Sprint(columns)
	if rows, ok = s.probed[name]; ok {
		return rows, true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if rows, ok = s.known[name]; !ok {
		if s.known == nil || len(s.known) == sampledColumns {
			s.known = map[string]float64{}
		}
		rows = max(1, s.found/s.distinct(columns))
		s.known[name] = rows
	}
	return rows, true
}

// distinct estimates the number of different values in some columns.
func (s *statistics) distinct(columns []int) float64 {
	// Neighbours often have equal values, so a value counts once for each run.
	type sighting struct{ lastRun, runs int }
	seen, sightings := map[string]sighting{}, 0.0
	var key []byte
	for i, run := range s.runs {
		key = key[:0]
		for _, column := range columns {
			key = keys.Append(key, s.columns[column][i])
		}
		if before := seen[string(key)]; before.runs == 0 || before.lastRun != run {
			seen[string(key)] = sighting{run, before.runs + 1}
			sightings++
		}
	}
	once := 0.0
	for _, v := range seen {
		if v.runs == 1 {
			once++
		}
	}
	// The more values were seen only once, the more were missed.
	unseen := max(0, 1-float64(len(s.runs))/s.found)
	return float64(len(seen)) / (1 - unseen*once/sightings)
}

// widthOf estimates the bytes that some columns have in one row.
func (s *statistics) widthOf(columns []int) float64 {
	bytes := 0
	for _, column := range columns {
		bytes += s.widths[column]
	}
	return float64(bytes) / float64(max(1, len(s.runs)))
}

// rowsThatMeet estimates the rows that meet some conditions. It returns 0 if the sample has none.
func (s *statistics) rowsThatMeet(conditions []condition) float64 {
	var passed, all float64
	uncharged := new(run)
	for i, weight := range s.weights {
		all += weight
		fails := func(c condition) bool { return s.has(c.column) && !c.allows(uncharged, s.columns[c.column][i]) }
		if !slices.ContainsFunc(conditions, fails) {
			passed += weight
		}
	}
	return s.found * passed / max(1, all)
}

// share estimates the part of the rows that pass some checks.
func (s *statistics) share(checks []check) float64 {
	if len(checks) == 0 {
		return 1
	}
	var passed, all float64
	for i, weight := range s.weights {
		if all += weight; !slices.ContainsFunc(checks, func(c check) bool { return !c.allows(new(run), s.columns[c.column][i]) }) {
			passed += weight
		}
	}
	if passed > 0 {
		return passed / all
	}
	// The values are rarer than one in the sample.
	share := 0.5 / float64(len(s.weights))
	for _, c := range checks {
		if c.op == equal {
			rows, _ := s.rowsPerValue([]int{c.column})
			share = min(share, rows/s.rows)
		}
	}
	return share
}
