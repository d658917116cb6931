package sql

import (
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/ncruces/go-sqlite3"

	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
)

var batchSeeds = flag.Uint64("writes.runs", 8, "seeds for each test of generated batches")

// batchProgress is the result of a batch.
type batchProgress struct {
	Called int
	Done   bool
	Failed []json.RawMessage
}

func eachSeed(t *testing.T, run func(*testing.T, *author)) {
	for seed := *writeSeed; seed < *writeSeed+*batchSeeds; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { run(t, &author{Rand: rand.New(rand.NewPCG(seed, 71))}) })
	}
}

// execute runs a transaction that must commit.
func (g *group) execute(line string) {
	if reply := g.submit(must(g.evaluate(bodyOf(line, ""), false)).Typed); !reply.Outcome.Committed {
		g.Fatalf("%.300s: %s", line, describe(reply))
	}
}

// submitBatch logs a batch that must be stale or commit without a failed row.
func (g *group) submitBatch(t program.Typed) (p batchProgress) {
	reply := g.submit(t)
	if reply.Outcome.Code != outcome.CodeStale && (json.Unmarshal(reply.Outcome.Result, &p) != nil || len(p.Failed) > 0) {
		g.Fatal(describe(reply))
	}
	return p
}

// web is a random schema with rows. Each row belongs to one of a few clusters, and most references stay within those.
type web struct {
	schema, script string
	load           []string
	dangling       string // a query for the number of references without a target
}

const clusters, perCluster = 3, 14

func newWeb(a *author) (w web) {
	const tables, references = 3, 3
	w.schema, w.dangling = "# ordered\ntables:\n", "select 0"
	var links []string
	for table := range tables {
		w.schema += fmt.Sprintf("  t%d:\n    key: [id]\n    columns:\n      id: {type: int}\n", table)
		w.script += fmt.Sprintf("create table t%d (id int primary key", table)
		rows := make([]string, clusters*perCluster)
		for r := range references {
			target, action, rarity := a.IntN(tables), a.pick("cascade", "set_null", "restrict"), 1+a.IntN(6)
			if r == 0 { // the trees, whose roots are the first rows of t0
				target, action, rarity = a.IntN(table+1), "cascade", 1
			}
			w.schema += fmt.Sprintf("      r%d: {type: int, optional: true, references: t%d, on_delete: %s}\n", r, target, action)
			w.script += fmt.Sprintf(", r%d int references t%d on delete %s", r, target, strings.NewReplacer("_", " ", "restrict", "no action").Replace(action))
			w.dangling += fmt.Sprintf(" + (select count(*) from t%d where r%d not in (select id from t%d) and r%[2]d is not null)", table, r, target)
			for id := range rows {
				to := fmt.Sprint(id%clusters + clusters*a.IntN(perCluster))
				switch {
				case r == 0 && id >= clusters:
					to = fmt.Sprint(id%clusters + clusters*a.IntN(id/clusters))
				case a.IntN(rarity) > 0 || r == 0 && table == 0 && a.IntN(2) == 0:
					to = "null"
				case action == "set_null" || a.IntN(100) == 0:
					to = fmt.Sprint(a.IntN(len(rows)))
				}
				rows[id] += ", " + to
			}
		}
		for id := range rows {
			rows[id] = fmt.Sprint("(", id, rows[id], ")")
		}
		w.script += ") strict;"
		w.load = append(w.load, fmt.Sprintf("insert into t%d (id) select value from generate_series(0, %d)", table, len(rows)-1))
		links = append(links, fmt.Sprintf("update t%d set (r0, r1, r2) = (column2, column3, column4) from (values %s) where id = column1", table, strings.Join(rows, ", ")))
	}
	w.load = append(w.load, links...)
	return w
}

// failsOnlyRowByRow reports whether SQLite commits a DELETE over a web as a whole, but not in the order of the key.
func failsOnlyRowByRow(native *sqlite3.Conn, text string) bool {
	commits := func(script string) bool {
		must(0, native.Exec("begin"))
		defer func() { must(0, native.Exec("rollback")) }()
		return native.Exec(script) == nil
	}
	rowByRow := ""
	for id := range clusters * perCluster {
		rowByRow += fmt.Sprintf("%s and id = %d;", text, id)
	}
	return commits(text) && !commits(rowByRow)
}

// Without an obstacle, a DELETE in batches ends like a single one in SQLite. The references hold all the time.
func TestADeleteInBatchesEqualsOneInPlainSQLite(t *testing.T) {
	tally := map[string]int{}
	eachSeed(t, func(t *testing.T, a *author) {
		w := newWeb(a)
		g, native := newGroup(t, w.schema), openNative(t)
		must(0, native.Exec(w.script))
		for _, text := range w.load {
			g.execute(text)
			must(0, native.Exec(text))
		}
		for run := range 4 {
			where := a.pick("id = 0", "id < 3", "id % 3 = 1", "id > 30", "id % 5 = 2", "r1 is null and id % 3 = 2", "r2 is not null and id < 20")
			text := fmt.Sprintf("delete from %s where %s and %d >= 0", a.pick("t0", "t0", "t1", "t2"), where, run)
			readsReferences := strings.Contains(where, "null")
			body := bodyOf(text, fmt.Sprintf(`{"run": 1, "rows": %s}`, a.pick("1", "4", "1000")))
			done, err := g.evaluate(body, true)
			switch {
			case readsReferences && strings.Contains(fmt.Sprint(err), "differently from one transaction"):
				tally["refused for its reads"]++
				continue
			case strings.Contains(fmt.Sprint(err), "commits as one transaction") && failsOnlyRowByRow(native, text):
				tally["refused for its order"]++
				continue
			case err != nil:
				t.Fatal(text, err)
			case done.Preview.Obstacle != "":
				tally["with an obstacle"]++
				continue
			}
			tally["runs"]++
			t.Log(text)
			for count, finished := 0, false; !finished; count++ {
				finished = g.submitBatch(must(g.evaluate(body, false)).Typed).Done
				if got, _, err := g.query(&Request{Text: w.dangling}, Options{}); fmt.Sprint(got) != "[[0]]" || count > 200 {
					t.Fatalf("%s references dangle after batch %d: %v", got, count, err)
				}
				tally["batches"]++
			}
			must(0, native.Exec(text))
			g.sameRows(native, "select 0, * from t0 union all select 1, * from t1 union all select 2, * from t2 order by 1, 2", text)
		}
	})
	if t.Log(tally); tally["runs"] == 0 || tally["batches"] <= tally["runs"] {
		t.Error("no run had several batches")
	}
}

// Other transactions write between and during the batches, and some batches are logged late or twice.
func TestAnUpdateInBatchesChangesEachRowOnce(t *testing.T) {
	eachSeed(t, func(t *testing.T, a *author) {
		g := newGroup(t, `# ordered
tables:
  t:
    key: [id]
    columns: {id: {type: int}, n: {type: int}, hits: {type: int, default: 0}, added: {type: int, default: 0}, steady: {type: bool}}
    indexes: {by_n: {columns: [n]}}
  gone: {key: [nr], columns: {nr: {type: int, sequence: true}, hits: {type: int}}}
  steps: {key: [id], columns: {id: {type: int}, size: {type: int}}}`)
		g.execute("insert into t (id, n, steady) select value * 2, value * 2 % 7, true from generate_series(0, 59) ;; insert into steps values (1, 1000)")
		where := a.pick("n >= 3", "n >= 3 and t.id between 20 and 90", "(n >= 5 or t.id < 30)", "t.id % 10 = 0", "t.id in (select value * 6 from generate_series(0, 30))")
		text := "update t set hits = hits + 1, n = n + " + a.pick("1000 where ", "size from steps where ", "(select size from steps) where ") + where
		var waiting []program.Typed
		var last batchProgress
		for count := 0; !last.Done; count++ {
			waiting = append(waiting, must(g.evaluate(bodyOf(text, fmt.Sprintf(`{"run": 1, "rows": %d}`, 1+a.IntN(8))), false)).Typed)
			for range a.IntN(3) {
				g.execute(strings.ReplaceAll(a.pick(
					"update t set n = n + 1, added = added + 1, steady = false where id between ID and ID + 4",
					"update t set hits = hits where id >= ID",
					"insert into t (id, n, steady) values (ID, ID % 7, false) on conflict do nothing",
					"insert into gone (hits) select hits from t where id = ID ;; delete from t where id = ID"), "ID", fmt.Sprint(a.IntN(130))))
			}
			if last = g.submitBatch(waiting[max(0, len(waiting)-1-a.IntN(5)/3)]); count > 1000 {
				t.Fatal(text, "doesn't end")
			}
		}
		matched := strings.ReplaceAll(where, "n >=", "id % 7 >=")
		got, _, err := g.query(&Request{Text: "select sum(hits) + (select coalesce(sum(hits), 0) from gone), " +
			"group_concat(id) filter (where hits > 1 or n != id % 7 + added + 1000 * hits or steady and hits != (" + matched + ")) from t"}, Options{})
		if want := fmt.Sprintf("[[%d,null]]", last.Called); fmt.Sprint(got) != want {
			t.Errorf("%s: the changes and the wrong rows are %s (%v), want %s", text, got, err, want)
		}
	})
}

func TestAHalfDeletedRowGoesAlthoughItStopsMatching(t *testing.T) {
	g := newGroup(t, `# ordered
tables:
  tenants: {key: [id], columns: {id: {type: int}, closed: {type: bool}}}
  users: {key: [id], columns: {id: {type: int}, tenant: {type: int, references: tenants, on_delete: cascade}}}`)
	g.execute("insert into tenants values (1, true), (2, true), (3, true) ;; insert into users values (0, 2)")
	g.execute("insert into users select value, 1 from generate_series(1, 2000)")
	next := func() program.Typed {
		return must(g.evaluate(bodyOf("delete from tenants where closed", `{"run": 1, "rows": 10}`), false)).Typed
	}
	if p := g.submitBatch(next()); p.Called > 0 {
		t.Fatal("the cascade fits into one batch")
	}
	g.execute("update tenants set closed = false where id < 3 ;; insert into users values (-1, 1)")
	for count := 0; count < 20 && !g.submitBatch(next()).Done; count++ {
	}
	if got := g.answer("sql", "select group_concat(id) t, (select count(*) from users) u from tenants"); got != `[{t string} {u int}] ["2",1]` {
		t.Error(got)
	}
}

func TestOnlyAChangeOfItsOwnColumnsEndsARun(t *testing.T) {
	const document = `# ordered
tables:
  t: {key: [id], columns: {id: {type: int}, unit_price: {type: int}, other: {type: int, default: 0}, twice: {type: int, computed: row.id * 2}}}
  u: {key: [id], columns: {id: {type: int}, size: {type: int}}}
  picks: {key: [nr], columns: {nr: {type: int}, size: {type: int, default: 1}}}`
	converts := func(column string) [2]string {
		return [2]string{column + ": {type: int", column + ": {from: old." + column + " + 1, type: int"}
	}
	const raise = "update t set unit_price = unit_price + 1"
	addsComputed := [2]string{"other:", "c: {type: int, computed: row.id * 3}, other:"}
	for _, c := range []struct {
		text   string
		change [2]string
		ends   bool
	}{
		{raise, addsComputed, false},
		{raise, converts("other"), false},
		{raise, [2]string{"other: {type: int, default: 0}, ", ""}, false},
		{raise, [2]string{"unit_price: {", "a: {renamed_from: unit_price, "}, false},
		{raise + " where exists (select * from u)", addsComputed, false},
		{raise + " where (select count(*) from u) > 0", converts("size"), false},
		{raise, converts("unit_price"), true},
		{"update t set UnitPrice = 5", converts("unit_price"), true},
		{"delete from t where twice > 0", [2]string{"row.id * 2", "row.id * 4"}, true},
		{raise + " where _revision > 0", addsComputed, true},
		{raise + " where exists (select 1 from u join picks using (size))", converts("size"), true},
		{raise + " where exists (select 1 from u natural join picks)", converts("size"), true},
		{raise + " where (1, 1) in (select * from u)", converts("size"), true},
		{raise + " where (1, 1) in u", converts("size"), true},
	} {
		g := newGroup(t, document)
		g.execute("insert into t (id, unit_price) values (1, 0), (2, 0), (3, 0) ;; insert into u values (1, 1) ;; insert into picks values (1, 1)")
		body := bodyOf(c.text, `{"run": 1, "rows": 1}`)
		g.submitBatch(must(g.evaluate(body, false)).Typed)
		g.setSchema(strings.Replace(document, c.change[0], c.change[1], 1))
		if change := g.machine.Change(); change != nil {
			g.apply(entry.Encode(&entry.Backfill{TimeMillis: 1, Change: change.ID, Rows: 100}))
			g.apply(entry.Encode(&entry.Finish{TimeMillis: 1, Change: change.ID}))
		}
		got := describe(g.submit(must(g.evaluate(body, false)).Typed))
		if want := map[bool]string{false: `"called":2`, true: "aborted: conflict"}[c.ends]; !strings.Contains(got, want) {
			t.Errorf("%s, after %q: got %s, want %s", c.text, c.change, got, want)
		}
	}
}
