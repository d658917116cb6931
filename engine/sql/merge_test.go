package sql

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ncruces/go-sqlite3"

	"lockstep/engine"
	"lockstep/engine/lang"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

var mergeSeeds = flag.Uint64("merge.seeds", 1000, "how many statements to compare with and without merged rows")

var timesOfDay = []time.Duration{0, time.Minute, 90 * time.Minute, 100 * time.Minute, -time.Minute, -time.Microsecond, 0}

// salesGroup has twenty sales for each customer.
func salesGroup(t testing.TB, count int) *group {
	g := newGroup(t, `
tables:
  customers: {key: [id], columns: {id: {type: int}, country: {type: string}}}
  sales:
    key: [id]
    columns:
      id: {type: int}
      customer: {type: int}
      placed: {type: timestamp}
      status: {type: string}
      total: {type: decimal, scale: 2}
      items: {type: int, optional: true}
      huge: {type: int}
      weight: {type: double}
    indexes: {by_customer: {columns: [customer]}}
procedures:
  meet:
    params: {id: int, country: string}
    steps: [{insert: {table: customers, row: {id: params.id, country: params.country}}}]
  sell:
    params: {id: int, customer: int, placed: timestamp, status: string, total: decimal, n: int}
    steps:
      - insert:
          table: sales
          row: {id: params.id, customer: params.customer, placed: params.placed, status: params.status, total: params.total,
                items: "params.n == 0 ? null : dyn(params.n - 3)", huge: params.n * 1152921504606846976, weight: double(params.n) / 10.0}`)
	r := rand.New(rand.NewPCG(1, 2))
	var calls []string
	for id := range count / 20 {
		calls = append(calls, fmt.Sprintf(`{"procedure": "meet", "params": {"id": %d, "country": "c%d"}}`, id+2, r.IntN(5)))
	}
	for id := range count {
		const sell = `{"procedure": "sell", "params": {"id": %d, "customer": %d, "placed": %q, "status": %q, "total": "%.2f", "n": %d}}`
		placed := time.Date(2026, 1, 1+r.IntN(count/4), 0, 0, 0, 0, time.UTC).Add(timesOfDay[id%len(timesOfDay)]).Format(time.RFC3339Nano)
		status := []string{"open", "Open", "paid", "paid"}[r.IntN(4)]
		calls = append(calls, fmt.Sprintf(sell, id, r.IntN(count/20), placed, status, float64(r.IntN(count/4)-10)/4, r.IntN(8)))
	}
	for batch := range slices.Chunk(calls, 1000) {
		g.transact(batch...)
	}
	return g
}

func drawReport(r *rand.Rand) string {
	one := func(list string) string {
		all := strings.Split(list, "|")
		return all[r.IntN(len(all))]
	}
	aggregate := func() string {
		if r.IntN(8) == 0 {
			return one(`sum(weight)|avg(weight)|sum(items * 2)|count(1)|count(*) filter (where items > 1)|median(items)|sum(huge)|"SUM"(items)|count()`)
		}
		return one("count(*)|count(items)|sum(total)|sum(s.items)|total(items)|avg((items))|min(total)|max(total)|max(placed)|min(weight)|" +
			"min(status)|max(items + 1)|count(distinct customer)|sum(distinct total)|avg(huge)|sum(total) filter (where items > 1)|" +
			"100 / count(*)|sum(count(*)) over ()|max(min(items), 1)|sum(total) * count(*)")
	}
	condition := func() string {
		return one("1|1|status = 'paid'|status like 'o%'|items is null|items > 1|s.items <= '2'|items < 2.5|items between -1 and 3|items <> 2|" +
			"items not between 0 and 1|2 > items|total > 5|total <= 9.75|total < '10.255'|placed >= '2026-02-01'|placed < date('2026-03-01')|" +
			"placed > '2026-01-20 01:35'|placed <= '2026-03'|date(placed) <> '2026-01-09'|weight > 0.3|customer in (3, 4, 9)|customer > 5|s.id >= 100|s.id < 300|s.id > customer * 10|items > null|items < x'78'|items > ?1|total < ?1|" +
			"(customer = 3 or s.id < 200)|exists (select 1 from customers where id = items)")
	}
	from, keys := "sales s", "status|status collate nocase|customer|items|items % 2|total|strftime('%m', placed)|customer, status|s.id|"+
		"date(placed)|strftime('%H', s.placed)|strftime('%M', placed)|date(placed), strftime('%H', placed)|date(placed, '+1 minute')|strftime(x'254d', placed)"
	if r.IntN(3) == 0 {
		from = one("sales s join customers c|sales s left join customers c|customers c left join sales s|customers c cross join sales s|" +
			"customers c full join sales s")
		from += " on " + one("c.id = customer|c.id = items|c.id < customer") + " and " + condition()
		keys = "country|c.id|country, status"
	}
	key, rest := "0", ""
	if r.IntN(4) > 0 {
		key = one(keys)
		rest = " group by " + key + one("|| having count(*) > 3| having "+aggregate()+" is not null") + one("|| order by a desc, "+key) + one("|| limit 3")
	}
	shown := strings.Replace(key, "status collate nocase", "lower(status)", 1) // otherwise it may be from any row
	text := fmt.Sprintf("select %s, %s as a, %s as b from %s where ?1 and %s and %s%s", shown, aggregate(), aggregate(), from, condition(), condition(), rest)
	return fmt.Sprintf(one("%s|%s|%s|select a from (%s) where b is not null|select b from (with t as (%s) select * from t)"), text)
}

func TestMergedRowsGiveTheSameResults(t *testing.T) {
	g := salesGroup(t, 400)
	onlySome := func(t *schema.Table) (engine.RowFilter, error) {
		return func(row value.Value) (bool, error) { return row.Field(t.Key[0]).Int()%3 > 0, nil }, nil
	}
	answered := uint64(0)
	for seed := range *mergeSeeds {
		r := rand.New(rand.NewPCG(seed, 0))
		text := drawReport(r)
		o := Options{merging: mergeBudget{after: 1 + r.IntN(5), bytes: 1 << (8 + r.IntN(10)), borrowed: r.IntN(2) << (8 + r.IntN(10))}}
		if r.IntN(4) == 0 {
			o.Access = onlySome
		}
		params := []value.Value{value.OfInt(1 + r.Int64N(3))}
		got, columns, err := g.query(&Request{Text: text, Positional: params}, o)
		o.unmerged = true
		want, wantColumns, wantErr := g.query(&Request{Text: text, Positional: params}, o)
		if err != nil && wantErr != nil {
			continue
		}
		if err != nil || wantErr != nil || !slices.Equal(got, want) || !slices.Equal(columns, wantColumns) {
			t.Fatalf("seed %d: %s\ngot  %v %v %v\nwant %v %v %v", seed, text, columns, got, err, wantColumns, want, wantErr)
		}
		answered++
	}
	t.Log(answered, "statements have a result")
	if answered < *mergeSeeds*9/10 {
		t.Errorf("only %d statements have a result", answered)
	}
}

var usualReports = []string{
	"select count(*), sum(total), max(placed) from sales",
	"select status, count(*), sum(total) from sales group by status",
	"select status, avg(items) from sales where placed >= '2026-02-01' and total between 1 and 90000 group by status",
	"select customer, sum(total) as t from sales group by customer order by t desc limit 10",
	"select c.country, sum(s.total) from sales s join customers c on c.id = s.customer group by c.country",
}

func TestReportsDoNotGiveEachRowToSQLite(t *testing.T) {
	g := salesGroup(t, 10_000)
	cost := func(text string, o Options) uint64 {
		rows := must(g.pool.Query(g.view, &Request{Text: text}, o))
		defer rows.Close()
		for rows.Next() {
		}
		if rows.Err() != nil {
			t.Fatal(rows.Err())
		}
		return rows.Cost()
	}
	for _, text := range usualReports {
		if with, without := cost(text, Options{}), cost(text, Options{unmerged: true}); with > without*3/4 {
			t.Errorf("%s costs %d, and %d without merging", text, with, without)
		}
	}
}

// A new aggregate would be wrong for merged rows, unless one of the lists has it.
func TestMergingKnowsEveryAggregate(t *testing.T) {
	g := salesGroup(t, 20)
	for _, name := range allowedFunctions {
		for _, args := range []string{"id", "status, 0.5"} {
			lines, _, _ := g.query(&Request{Text: fmt.Sprintf("select %s(%s) from sales where 0", name, args)}, Options{})
			if len(lines) > 0 && !slices.Contains(mergedAggregates, name) && !slices.Contains(otherAggregates, name) {
				t.Errorf("add %s to otherAggregates", name)
			}
		}
	}
}

func TestUsersCannotNameAMergingTable(t *testing.T) {
	g := salesGroup(t, 20)
	if _, _, err := g.query(&Request{Text: "select count(*) from sales"}, Options{}); err != nil {
		t.Fatal(err)
	}
	for name := range g.pool.idle[0].declared {
		_, _, err := g.query(&Request{Text: "select 1 from `" + name + "`"}, Options{})
		if (err == nil) != (name == "sales") {
			t.Errorf("reading %q gives %v", name, err)
		}
	}
}

// BenchmarkReports runs each report over 500,000 warm rows with and without merging, in turn.
func BenchmarkReports(b *testing.B) {
	g := salesGroup(b, 500_000)
	if err := g.store.Flush(); err != nil {
		b.Fatal(err)
	}
	for i, text := range append(usualReports, "select count(*) from sales where id % 2 = 0", "select sum(total) from sales where customer = 7") {
		b.Run(fmt.Sprint(i), func(b *testing.B) {
			var took [2]time.Duration
			for b.Loop() {
				for way, o := range []Options{{}, {unmerged: true}} {
					began := time.Now()
					if _, _, err := g.query(&Request{Text: text}, o); err != nil {
						b.Fatal(err)
					}
					took[way] += time.Since(began)
				}
			}
			b.ReportMetric(took[0].Seconds()/took[1].Seconds(), "merged/unmerged")
		})
	}
}

func TestMergingLeavesTheseAlone(t *testing.T) {
	g := salesGroup(t, 2000)
	g.setLanguage(lang.TenantsVersion) // a later one reads all rows of a subquery that stands for one value
	for text, o := range map[string]Options{
		// The aggregates are not those of the query that reads the table.
		"select count(*) over () from sales window w as (order by sum(items)) limit 1":                                       {},
		"with c as (select count(distinct sales.status) m from sales u) select (select count(*) + max(m) from c) from sales": {},
		// Reading ahead would exceed the limit.
		"select customer, count(*) from sales group by customer limit 15":                                                        {MaxRows: 400},
		"with c as (select customer, count(*) n from sales group by customer) select (select n from c where customer + 0 >= 14)": {MaxRows: 400},
	} {
		got, _, err := g.query(&Request{Text: text}, o)
		o.unmerged = true
		want, _, wantErr := g.query(&Request{Text: text}, o)
		if err != nil || wantErr != nil || !slices.Equal(got, want) {
			t.Errorf("%s\ngot %v, %v, want %v, %v", text, got, err, want, wantErr)
		}
	}
}

func TestHugeIntsKeepTheOrderOfTheirSum(t *testing.T) {
	if _, ok := (subtotal{kind: sumOfValues}).combine(value.OfInt(1e17), value.OfInt(1e17)); ok {
		t.Error("they are merged, so the sum may overflow before it meets the negative rows between them")
	}
}

func TestANullLetsNoHugeIntMoveForward(t *testing.T) {
	if _, ok := (subtotal{kind: sumOfValues}).combine(value.Value{}, value.OfInt(9e18)); ok {
		t.Error("it is merged")
	}
}

// Under a condition on rows, the texts of a row share one allocation.
func TestMergedRowsKeepNoOtherColumnsAlive(t *testing.T) {
	const count, bodyBytes = 1000, 20_000
	g := newGroup(t, "# ordered\ntables: {docs: {key: [id], columns: {id: {type: int}, tenant: {type: int}, author: {type: string}, body: {type: string}},"+
		" indexes: {by_tenant: {columns: [tenant]}}}}")
	for first := 0; first < count; first += 50 {
		const insert = "insert into docs select value, 1, 'a' || value, printf('%%%ds', 'x') from generate_series(%d, %d)"
		g.write("execute", fmt.Sprintf(insert, bodyBytes, first, first+49))
	}
	heap := func() int {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int(m.HeapAlloc)
	}
	before, grown, seen := 0, 0, 0
	o := seeing("docs", func(value.Value) (bool, error) {
		switch seen++; seen {
		case 300:
			before = heap()
		case count:
			grown = heap() - before
		}
		return true, nil
	})
	g.lines("select max(body) from docs", Options{}) // it fills the store's cache
	got := g.lines("select author, count(*) from docs where tenant = 1 group by author", o)
	if len(got) != count || grown > count*bodyBytes/4 {
		t.Errorf("%d groups hold %d bytes", len(got), grown)
	}
}

func TestRowsOfOneDayAreMerged(t *testing.T) {
	g := newGroup(t, "# ordered\ntables: {t: {key: [id], columns: {id: {type: int}, at: {type: timestamp}}}}")
	g.write("execute", "insert into t select value, datetime(value * 100 - 100000, 'unixepoch') from generate_series(1, 3000)")
	steps := func(text string) int {
		rows := must(g.pool.Query(g.view, &Request{Text: text}, Options{}))
		defer rows.Close()
		for rows.Next() {
		}
		return rows.run.statement.Status(sqlite3.STMTSTATUS_VM_STEP, true)
	}
	if byDay, byMinute := steps("select date(at), count(*) from t group by 1"), steps("select strftime('%M', at), count(*) from t group by 1"); 5*byDay > byMinute {
		t.Errorf("days take %d steps, and minutes %d", byDay, byMinute)
	}
}

// Each group has rows far apart, so merging saves nothing unless all groups fit into memory at once.
func TestManyGroupsBorrowTheMemoryOfTheSort(t *testing.T) {
	g := numbers(t, 20_000)
	run := func(budget mergeBudget) (cost uint64) {
		rows := must(g.pool.Query(g.view, &Request{Text: "select n, sum(id) from numbers group by n"}, Options{merging: budget}))
		defer rows.Close()
		for rows.Next() {
		}
		if rows.Err() != nil || rows.run.memory != 0 || rows.run.hashBytes != 0 {
			t.Fatalf("%v; %d and %d bytes are left", rows.Err(), rows.run.memory, rows.run.hashBytes)
		}
		return rows.Cost()
	}
	if with, without := run(mergeBudget{after: 1, bytes: 1000, borrowed: spillBytes}), run(mergeBudget{after: 1, bytes: 1000}); with > without/2 {
		t.Errorf("it costs %d, and %d without borrowing", with, without)
	}
}

// The first rows are filtered out, so the join builds its list of keys after the merged rows have borrowed.
func TestAJoinGetsTheMemoryThatMergedRowsHaveBorrowed(t *testing.T) {
	g := numbers(t, 20_000)
	const text = `select a.name || '', sum(a.id) from numbers a cross join numbers b on b.n = a.n and b.id + 0 = a.id
		where substr(a.name, 5, 1) > '1' and length(a.name) = 8 group by 1`
	for _, free := range []int{205_000, 220_000, 240_000} { // the rows are merged in rounds, so the moment matters
		rows := must(g.pool.Query(g.view, &Request{Text: text}, Options{}))
		rows.run.memory, rows.run.hashBytes = spillBytes-free, hashBytes // as if the tables were large
		count := 0
		for rows.Next() {
			count++
		}
		if rows.Err() != nil || count != 8000 || !rows.run.hasBorrowed {
			t.Errorf("with %d bytes: %d rows, borrowed: %v, error: %v", free, count, rows.run.hasBorrowed, rows.Err())
		}
		rows.Close()
	}
}

func TestADroppedRowGivesBackExactlyItsMemory(t *testing.T) {
	const other = 1000 // bytes that the statement holds for something else
	r := &run{memory: other}
	c := &mergingCursor{inner: &cursor{run: r}, merged: mergedRows{width: 2}}
	// An equal share for each row would be too much for the short ones, which come first.
	var keyBytes int
	var rowBytes []int
	for i := range rowsPerChunk + 2 {
		key := []byte(strings.Repeat("k", i%12) + fmt.Sprint(i)) // some are short, and some long
		row := c.merged.add(key)
		row[0], row[1] = value.OfInt(1), value.OfString(strings.Repeat("x", i))
		keyBytes += memoryOfKey(key)
		rowBytes = append(rowBytes, memoryOf(row[0])+memoryOf(row[1]))
		must(0, c.take(memoryOfKey(key)+rowBytes[i], mergeBudget{borrowed: spillBytes}))
	}
	for i, want := range rowBytes {
		if i == 0 { // the maps go with the first row
			want += keyBytes
		}
		row, before := c.merged.first(), r.memory
		c.dropFirst()
		if got := before - r.memory; got != want {
			t.Fatalf("row %d gives back %d bytes, want %d", i, got, want)
		}
		if !row[1].IsNull() || c.merged.short != nil || c.merged.long != nil {
			t.Fatalf("the text or the key of row %d is still in memory", i)
		}
	}
	if c.merged.chunks[0] != nil {
		t.Error("the first chunk is still in memory")
	}
	c.release()
	if r.memory != other {
		t.Errorf("the statement holds %d bytes, want %d", r.memory, other)
	}
}

func TestDroppedRowsGiveBackNoMoreThanWasBorrowed(t *testing.T) {
	r := &run{}
	c := &mergingCursor{inner: &cursor{run: r}, merged: mergedRows{width: 1}}
	for key := range byte(3) { // only the first row fits without borrowing
		row := c.merged.add([]byte{key})
		must(0, c.take(shortKeyBytes+memoryOf(row[0]), mergeBudget{bytes: 1, borrowed: spillBytes}))
	}
	for !c.merged.isEmpty() {
		c.dropFirst()
		if r.memory < 0 {
			t.Fatalf("the statement holds %d bytes", r.memory)
		}
	}
	c.release()
	if r.memory != 0 || r.hashBytes != 0 {
		t.Errorf("%d and %d bytes are left", r.memory, r.hashBytes)
	}
}

// These have returned a row when the join builds its list of keys, so they can't begin anew.
func TestMergedRowsLeaveTheMemoryToAJoinAfterTheFirstRow(t *testing.T) {
	g := numbers(t, 5000)
	for text, want := range map[string]int{
		`select * from (select id, sum(n) s from numbers group by id) a
			left join numbers b on b.n = case when a.id > 400 then a.s end and b.id + 0 = a.id`: 5000,
		`select 'first', 0 union all select * from (select a.name || '', sum(a.id) s from numbers a
			cross join numbers b on b.n = a.n and b.id + 0 = a.id where a.id + 0 >= 400 group by 1)`: 4601,
	} {
		rows := must(g.pool.Query(g.view, &Request{Text: text}, Options{}))
		rows.run.memory, rows.run.hashBytes = spillBytes-130_000, hashBytes // as if the tables were large
		count := 0
		for rows.Next() {
			count++
		}
		if rows.Err() != nil || count != want {
			t.Errorf("%s: %d rows, error: %v", text, count, rows.Err())
		}
		rows.Close()
	}
}
