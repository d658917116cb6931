package sql

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ncruces/go-sqlite3"

	"lockstep/engine"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

func (g *group) lines(text string, o Options) []string {
	lines, _, err := g.query(&Request{Text: text}, o)
	if err != nil {
		g.Fatal(text, err)
	}
	return lines
}

func plainRows(db *sqlite3.Conn, text string) (lines []string) {
	s, _, err := db.Prepare(text)
	if err != nil {
		panic(fmt.Errorf("%s: %w", text, err))
	}
	defer s.Close()
	for s.Step() {
		row := make([]any, s.ColumnCount())
		must(0, s.Columns(row...))
		lines = append(lines, string(must(json.Marshal(row))))
	}
	return must(lines, s.Err())
}

// sameRows allows for the rounding of sums, which depends on the order of their terms.
func sameRows(a, b []string) bool {
	parse := func(line string) (row []any) { must(0, json.Unmarshal([]byte(line), &row)); return row }
	return slices.EqualFunc(a, b, func(a, b string) bool {
		return slices.EqualFunc(parse(a), parse(b), func(a, b any) bool {
			x, isNumber := a.(float64)
			y, both := b.(float64)
			return a == b || isNumber && both && math.Abs(x-y) <= 1e-9*math.Abs(x)
		})
	})
}

// filled returns a table whose rows a function makes.
func filled(name, columns, key string, count int, row func(i int) []any) *tradeTable {
	t := &tradeTable{name: name, columns: columns, key: key}
	for i := range count {
		t.add(row(i)...)
	}
	return t
}

// work returns the rows and the cost of a statement.
func (g *group) work(text string, o Options) (lines []string, cost uint64) {
	rows := must(g.pool.Query(g.view, &Request{Text: text}, o))
	defer rows.Close()
	for rows.Next() {
		lines = append(lines, string(value.AppendJSON(nil, value.OfList(slices.Clone(rows.Values())))))
	}
	return must(lines, rows.Err()), rows.Cost()
}

func TestAJoinThroughASmallTableReadsEachRowAboutOnce(t *testing.T) {
	const sales = 2000
	g := tradeGroup(t, []*tradeTable{
		filled("sale", "id int, item int, amount int", "id", sales, func(i int) []any { return []any{i, i * 7 % 1000, 1} }),
		filled("link", "item int, tag int", "item, tag", 1000, func(i int) []any { return []any{i, i % 16} }),
		filled("tag", "id int, name string", "id", 16, func(i int) []any { return []any{i, fmt.Sprint("t", i)} }),
	}, false)
	const text = "select count(distinct t.name), sum(amount) from sale s join link l on l.item = s.item join tag t on t.id = l.tag"
	lines, cost := g.work(text, Options{MaxRows: 4 * sales})
	// Without hash tables, each sale would need two seeks.
	if fmt.Sprint(lines) != "[[16,2000]]" || cost > 2*seekCost*sales {
		t.Errorf("%s cost %d: %s", lines, cost, g.answer("explain", text))
	}
}

func TestTheQueriesOfTPCHReadFewRows(t *testing.T) {
	tables := trade(0.001)
	lines := uint64(len(tables[len(tables)-1].rows))
	// The others must read most lines. These are in hundredths of that table.
	selective := map[int]uint64{2: 10, 8: 30, 11: 10, 16: 15, 17: 10, 19: 30}
	g, db := tradeGroup(t, tables, true), must(sqlite3.Open(":memory:"))
	defer db.Close()
	must(0, db.Exec(strings.Join(tradeScript(tables, true), ";")))
	for i, text := range tradeQueries {
		most := 3 * lines
		if share, ok := selective[i+1]; ok {
			most = lines * share / 100
		}
		if got, _, err := g.query(&Request{Text: text}, Options{MaxRows: most}); err != nil || !sameRows(got, plainRows(db, text)) {
			t.Errorf("query %d: %.200s, %.50v: %s", i+1, fmt.Sprint(got), err, g.answer("explain", text))
		}
	}
}

func TestJoinsFilterByImpliedConditions(t *testing.T) {
	const sales = 2000
	g := tradeGroup(t, []*tradeTable{
		filled("sale", "id int, country int", "id", sales, func(i int) []any { return []any{i, i % 20} }),
		filled("line", "sale int, n int, country int", "sale, n", 8*sales, func(i int) []any { return []any{i / 8, i % 8, i % 20} }),
		filled("country", "id int, name string", "id", 20, func(i int) []any { return []any{i, fmt.Sprint("c", i)} }),
	}, false)
	for _, text := range []string{
		"select count(*) from sale s cross join country c cross join line l where l.sale = s.id and l.country = s.country and c.id = l.country and c.name = 'c0'",
		"select count(*) from sale s cross join line l on l.sale = s.id where s.country = 0 and l.n = 0 or s.country = 30 and l.n > 3",
	} {
		if got, _, err := g.query(&Request{Text: text}, Options{MaxRows: 3 * sales}); fmt.Sprint(got) != "[[100]]" {
			t.Errorf("%s: %s, %.50v", text, got, err)
		}
	}
}

func TestARepeatedLookupReadsTheStoreTwice(t *testing.T) {
	const group = 50
	g := tradeGroup(t, []*tradeTable{
		filled("line", "item int, n int", "item, n", 40*group, func(i int) []any { return []any{i / group, i % group} }),
	}, false)
	read := 0
	counting := seeing("line", func(value.Value) (bool, error) { read++; return true, nil })
	lines := g.lines("select item, n from line l where item in (3, 4) and n = (select sum(n) / 25 - item from line where item = l.item)", counting)
	if fmt.Sprint(lines) != "[[3,46] [4,45]]" || read > 2*3*group { // and once for the outer query
		t.Errorf("%s read %d rows", lines, read)
	}
}

func TestTheDeadlineEndsAPatternInACheck(t *testing.T) {
	g := tradeGroup(t, []*tradeTable{filled("note", "id int, s string", "id", 1, func(i int) []any { return []any{i, strings.Repeat("a", 500)} })}, false)
	late := errors.New("late")
	o := Options{Poll: func(cost uint64) error {
		if cost > 5*progressCost {
			return late
		}
		return nil
	}}
	if got, _, err := g.query(&Request{Text: "select count(*) from note where s like '%aaaaaaaaaaaaaaaaaaaab'"}, o); err != late {
		t.Error(got, err)
	}
}

func TestOnlyMuchMemoryClosesAConnection(t *testing.T) {
	g := numbers(t, 2*maxReuseCost/rowCost)
	for text, idle := range map[string]int{
		"select sum(n) from numbers": 1,
		"select count(*) from (select distinct printf('%0200d', id) from numbers)": 0,
	} {
		if g.lines(text, Options{}); len(g.pool.idle) != idle {
			t.Errorf("%s left %d connections", text, len(g.pool.idle))
		}
	}
}

func TestASampleIsRenewedOnceItIsOldAndItsGroupHasChanged(t *testing.T) {
	g := numbers(t, 100)
	var samples sampleCache
	sample := func() *statistics { return must(samples.of(g.view, g.view.Compiled().Table("numbers"))) }
	first := sample()
	if first.made = first.made.Add(-2 * maxAge); sample() != first {
		t.Error("an unchanged group was sampled again")
	}
	g.transact(`{"procedure": "add", "params": {"id": 100}}`)
	if first.made = time.Now().Add(time.Hour); sample() != first {
		t.Error("a young sample was replaced")
	}
	if first.made = time.Now().Add(-time.Second); sample().rows != 101 {
		t.Errorf("the sample has %v rows", sample().rows)
	}
}

func TestRowsBehindAConditionAreCountedUpToALimit(t *testing.T) {
	for rows, want := range map[int]float64{500: 500, countedRows + 1: assumedRows} {
		g := numbers(t, rows)
		numbers := newTable(&conn{run: &run{view: g.view}}, g.view.Compiled().Table("numbers"))
		if got := must(numbers.count()).rows; got != want {
			t.Errorf("%d rows count as %v", rows, got)
		}
	}
}

func seeing(table string, visible engine.RowFilter) Options {
	return Options{Access: func(t *schema.Table) (engine.RowFilter, error) {
		if t.Name == table {
			return visible, nil
		}
		return nil, nil
	}}
}

func TestAPlanTellsNothingAboutHiddenValues(t *testing.T) {
	g := tradeGroup(t, []*tradeTable{
		filled("a", "id int, secret string", "id", 300, func(i int) []any { return []any{i, "common"} }),
		filled("b", "id int", "id", 200, func(i int) []any { return []any{i} }),
	}, false)
	text := func(guess string) string { return "select * from a join b using (id) where secret = '" + guess + "'" }
	plan := func(guess string, o Options) string {
		lines, _, err := g.query(&Request{Text: text(guess), Explain: true}, o)
		_, first, _ := strings.Cut(must(lines, err)[0], "READ ")
		return first[:1]
	}
	denied := errors.New("denied")
	onlyA := Options{Access: func(t *schema.Table) (engine.RowFilter, error) {
		if t.Name != "a" {
			return nil, denied
		}
		return nil, nil
	}}
	narrow := seeing("a", func(value.Value) (bool, error) { return false, nil })
	for range 2 { // each caller finds the other's prepared statements
		if got := plan("common", Options{}) + plan("rare", Options{}); got != "ba" {
			t.Errorf("a caller who sees all rows starts with the tables %s", got)
		}
		if got := plan("common", narrow) + plan("rare", narrow); got != "bb" {
			t.Errorf("a caller who sees no rows starts with the tables %s", got)
		}
	}
	plan("rare", Options{})
	if _, _, err := g.query(&Request{Text: text("rare"), Explain: true}, onlyA); err != denied {
		t.Errorf("a caller who may not read b: %v", err)
	}
}

func TestAJoinWhoseRowsDontFitInMemoryReadsThemFromTheStore(t *testing.T) {
	g := tradeGroup(t, []*tradeTable{
		filled("t", "id int, n int, text string", "id", 100, func(i int) []any { return []any{i, i % 10, strings.Repeat("x", i)} }),
		filled("u", "id int", "id", 500, func(i int) []any { return []any{i} }),
	}, false)
	for text, want := range map[string]string{
		"select count(*), sum(length(text)) from u cross join t on t.n = u.id":        "[100,4950]",
		"select count(*), sum(length(text)) from u cross join t on t.id = u.id / 250": "[500,250]",
	} {
		var costs []uint64
		for _, used := range []int{0, hashBytes - 500} {
			rows := must(g.pool.Query(g.view, &Request{Text: text}, Options{}))
			rows.run.hashBytes = used
			if !rows.Next() || string(value.AppendJSON(nil, value.OfList(rows.Values()))) != want {
				t.Errorf("%s with %d bytes in use: %v, %v", text, used, rows.Values(), rows.Err())
			}
			if rows.run.memory > 12*100 {
				t.Errorf("%s needs %d bytes for 100 keys", text, rows.run.memory)
			}
			costs = append(costs, rows.Cost())
			rows.Close()
		}
		if costs[0] >= costs[1] {
			t.Errorf("%s cost %d in memory and %d without", text, costs[0], costs[1])
		}
	}
}

// Without a join, the planner assumes a million rows.
func TestAHashTableKeepsNoRoomForRowsThatDontExist(t *testing.T) {
	const count = 600
	g := tradeGroup(t, []*tradeTable{filled("t", "id int, n int", "id", count, func(i int) []any { return []any{i, i / 2} })}, false)
	rows := must(g.pool.Query(g.view, &Request{Text: "select sum((select count(*) from t b where b.n = a.id)) from t a"}, Options{}))
	defer rows.Close()
	if !rows.Next() || rows.Values()[0].Int() != count || len(rows.run.lookups) != 1 {
		t.Fatal(rows.Values(), rows.Err(), rows.run.lookups)
	}
	for _, l := range rows.run.lookups {
		if h := l.hashed; cap(h.entries) > count*5/4 || cap(h.data) > len(h.data)*5/4 {
			t.Errorf("%d rows of %d bytes have room for %d and %d", count, len(h.data), cap(h.entries), cap(h.data))
		}
	}
}

func TestASampleEstimatesRowsAndValues(t *testing.T) {
	const count = 6000
	g := tradeGroup(t, []*tradeTable{
		filled("dense", "id int, few int, many int", "id", count, func(i int) []any { return []any{i, i % 7, i * 7919 % 601} }),
		filled("texts", "id string, n int", "id, n", count, func(i int) []any { return []any{fmt.Sprintf("user-%x", (i/4)*(i/4)), i % 4} }),
		filled("small", "id int", "id", 100, func(i int) []any { return []any{i * i} }),
		filled("empty", "id int", "id", 0, nil),
	}, false)
	for _, c := range []struct {
		table, column  string
		rows, perValue float64
		tolerance      float64
	}{
		{"dense", "id", count, 1, 1.3}, {"dense", "few", count, count / 7, 1.3}, {"dense", "many", count, 10, 2},
		{"texts", "id", count, 4, 2}, {"small", "id", 100, 1, 1.001}, {"empty", "id", leastRows, 0, 1},
	} {
		table := g.view.Compiled().Table(c.table)
		column, _ := table.Column(c.column)
		s := must(g.pool.samples.of(g.view, table))
		perValue, _ := s.rowsPerValue([]int{column})
		near := func(got, want float64) bool { return got <= want*c.tolerance && want <= got*c.tolerance }
		if !near(s.rows, c.rows) || !near(perValue, c.perValue) || len(s.runs) > 1100 {
			t.Errorf("%+v: %.0f rows, %.1f for each value, from %d", c, s.rows, perValue, len(s.runs))
		}
	}
}

func TestThePlannerTriesTimestampsOnItsSample(t *testing.T) {
	g := tradeGroup(t, []*tradeTable{
		filled("a", "id int, at timestamp", "id", 300, func(i int) []any { return []any{i, fmt.Sprintf("%d-01-01T00:00:00Z", 2000+i)} }),
		filled("b", "id int", "id", 200, func(i int) []any { return []any{i} }),
	}, false)
	for year, want := range map[string]string{"2002": "READ b", "2290": "READ a"} {
		if got := g.answer("explain", "select * from a join b using (id) where at > '"+year+"-06-01'"); !strings.HasPrefix(got, want) {
			t.Errorf("after %s: %s", year, got)
		}
	}
}

func TestAJoinWithoutAnIndexScansItsInnerTableOnce(t *testing.T) {
	// The outer table is scanned, and the inner one is scanned and then found in memory.
	const text = "select count(*) from numbers a join numbers b using (n)"
	if lines, _, err := numbers(t, 100).query(&Request{Text: text}, Options{MaxRows: 300}); fmt.Sprint(lines) != "[[100]]" {
		t.Error(lines, err)
	}
}

func TestTheDeadlineEndsPlanning(t *testing.T) {
	g, late := numbers(t, 1), errors.New("late")
	g.lines("select * from numbers", Options{}) // opening a connection polls too
	request := &Request{Text: "select * from numbers a join numbers b using (n)"}
	rows, err := g.pool.Query(g.view, request, Options{Poll: func(uint64) error { return late }})
	if err == nil {
		rows.Close()
	}
	if err != late {
		t.Errorf("planning ended with %v", err)
	}
}

// The store passes over rows that fail a check, up to a number at a time.
func TestAScanCountsTheRowsThatItPassesOver(t *testing.T) {
	const count = 1000
	wanted := []int{0, 1, 65, 131, 132, 500, 998}
	g := tradeGroup(t, []*tradeTable{
		filled("note", "id int, kind string, text string", "id", count, func(i int) []any {
			return []any{i, fmt.Sprint(slices.Contains(wanted, i)), fmt.Sprint("text ", i)}
		}),
	}, false)
	const text = "select id from note where _revision >= 1 and kind = 'true' and text like 'text%' and text = 'text ' || id"
	if got, _, err := g.query(&Request{Text: text}, Options{MaxRows: count}); fmt.Sprint(got) != "[[0] [1] [65] [131] [132] [500] [998]]" {
		t.Error(got, err)
	}
	if _, _, err := g.query(&Request{Text: text}, Options{MaxRows: count - 1}); err == nil || !strings.Contains(err.Error(), "more than 999 rows") {
		t.Errorf("the limit on rows: %v", err)
	}
}
