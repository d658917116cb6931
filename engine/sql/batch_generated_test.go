package sql

import (
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

var runSeeds = flag.Uint64("batches.seeds", 20, "seeds for the comparison of runs with single transactions")

const (
	estateTables = 3
	estateRows   = 7
)

// estate is a random schema with references, computed columns, checks and unique indexes, and its rows.
type estate struct {
	*author
	schema, load string
	expiring     bool // the rows of the last table expire when n grows, so nothing may refer to it
}

func newEstate(a *author, expiring bool) *estate {
	s := &estate{author: a, expiring: expiring, schema: "# ordered\ntables:\n"}
	var deletes, inserts, links []string
	for table := range estateTables {
		s.addTable(table)
		var rows []string
		for id, place := range a.Perm(estateRows) {
			link := func() string { return a.pick("null", fmt.Sprint(a.IntN(estateRows))) }
			rows = append(rows, fmt.Sprintf("(%d, %s, %s, %d, %d)", id, link(), link(), a.IntN(4), place))
		}
		deletes = append([]string{fmt.Sprintf("update t%d set a = null, b = null, bound = false", table)}, deletes...)
		deletes = append(deletes, fmt.Sprintf("delete from t%d", table))
		inserts = append(inserts, fmt.Sprintf("insert into t%d (id) select value from generate_series(0, %d)", table, estateRows-1))
		links = append(links, fmt.Sprintf("update t%d set (a, b, n, place, bound) = (column2, column3, column4, column5, column2 is not null and column4 = 0) "+
			"from (values %s) where id = column1", table, strings.Join(rows, ", ")))
	}
	s.load = strings.Join(append(append(deletes, inserts...), links...), " ;; ")
	return s
}

func (s *estate) addTable(table int) {
	targets := estateTables
	if s.expiring {
		targets--
	}
	target := func() string {
		return fmt.Sprintf("t%d, on_delete: %s", s.IntN(targets), s.pick("cascade", "cascade", "set_null", "set_null", "set_null", "restrict"))
	}
	s.schema += fmt.Sprintf(`  t%d:
    key: [id]
    columns:
      id: {type: int}
      n: {type: int, default: 0}
      place: {type: int, optional: true}
      bound: {type: bool, default: false}
      a: {type: int, optional: true, references: %s}
      b: {type: int, optional: true%s}
      c: {type: bool, computed: %q}
      ends: {type: timestamp, computed: "row.n > 3 ? timestamp('1970-01-01T00:00:00Z') : timestamp('2999-01-01T00:00:00Z')"}
    indexes: {by_place: {columns: [place], unique: %s}}
    checks: [%s]
`, table, target(), s.pick("", ", references: "+target()), s.pick("row.a == null", "has(row.a) == has(row.b)", "row.n > 1"), s.pick("true", "false"),
		s.pick("", `{expr: "!row.bound || has(row.a)", code: loose}`,
			`{expr: "!row.bound || has(row.a) || has(row.b)", code: loose}`, "{expr: row.n < 9, code: big}"))
	if table == targets {
		s.schema += "    expires: ends\n"
	}
	if s.IntN(6) == 0 {
		s.schema += "    references: {shared: {columns: [a], table: " + target() + "}}\n"
	}
}

// fill replaces OTHER by a table, LINK by a reference, and SOME by a condition on one row.
func (s *estate) fill(text string) string {
	some := s.pick("true", "c", "not c", "n > 1", "a is null", "b is not null", "id % 2 = 0", "id < 3", "place >= 0", "a = 2")
	return strings.NewReplacer("OTHER", fmt.Sprint("t", s.IntN(estateTables)), "LINK", s.pick("a", "a", "b"), "SOME", some).Replace(text)
}

func (s *estate) condition() string {
	return s.fill(s.pick("SOME", "SOME", "SOME", "SOME",
		"not exists (select * from OTHER o where o.LINK = OWN.id)",
		"exists (select 1 from OTHER o where LINK = OWN.id and SOME)",
		"exists (select 1 from OTHER o where o.id = OWN.LINK and SOME)",
		"exists (select 1 from OTHER o join t1 p on p.a = o.id where OWN.id = o.LINK)",
		"(select count(*) from OTHER o where o.LINK = OWN.id or o.n = 3) % 2 = 0",
		"id in (select LINK from OTHER where SOME)",
		"id in (select LINK from OTHER group by LINK having count(*) = 1)",
		"id in (select id from OTHER where SOME order by n, id limit 3)",
		"id not in (select LINK from OTHER where SOME)",
		"id not in (select LINK from OTHER where LINK is not null)",
		"id not in (select min(id) from OWN where SOME group by n)",
		"n >= (select avg(n) from OTHER)",
		"_revision = (select min(_revision) from OTHER)"))
}

func (s *estate) statement() string {
	where := " where " + s.pick(s.condition(), s.condition(), s.condition()+s.pick(" and ", " or ")+s.condition())
	if s.expiring && s.IntN(2) == 0 { // chance alone rarely expires a row that a later one reads
		where = strings.NewReplacer("t0", "t2", "t1", "t2", "OWN", "t2").Replace(where)
		return "update t2 set n = n + 2" + where
	}
	text := "delete from OWN" + where
	if s.IntN(3) == 0 {
		text = "update OWN set " + s.fill(s.pick("n = n + 1"+where, "LINK = null"+where, "place = place - 1"+where, "place = place - 1 where place between 0 and 3",
			"n = (select count(*) from OTHER o where o.LINK = OWN.id and SOME)"+where, "n = (select max(n) from OTHER) + 1"+where,
			"n = o.n + 1 from OTHER o where o.id = OWN.LINK"))
	}
	return strings.ReplaceAll(text, "OWN", fmt.Sprint("t", s.IntN(estateTables)))
}

func (g *group) estateRows() string {
	return g.answer("sql", "select 0, * from t0 union all select 1, * from t1 union all select 2, * from t2 order by 1, 2")
}

// runToEnd returns the refusal of the first batch, or whether a row has failed. size gives the rows of each batch.
func (g *group) runToEnd(text string, run int, size func(batch int) int) (failed bool, refused error) {
	for batch := range 1000 {
		done, err := g.evaluate(bodyOf(text, fmt.Sprintf(`{"run": %d, "rows": %d, "skip_failed": true}`, run, size(batch))), false)
		if err != nil && batch == 0 {
			return false, err
		}
		reply := g.submit(must(done, err).Typed)
		var p batchProgress
		if json.Unmarshal(reply.Outcome.Result, &p) != nil {
			g.Fatal(text, describe(reply))
		}
		failed = failed || len(p.Failed) > 0
		if p.Done {
			return failed, nil
		}
	}
	panic(text + " doesn't end")
}

// canDiffer runs a refused statement without its forecast, in batches of several sizes.
func (g *group) canDiffer(s *estate, text, want string) bool {
	for key, compiled := range g.pool.writes {
		if key.text == text {
			compiled.risks = risks{}
		}
	}
	for run := 1; run <= 2*estateRows; run++ {
		g.execute(s.load)
		failed, err := g.runToEnd(text, run, func(batch int) int {
			if batch < run/2 || run == 1 {
				return 1 + (run-1)%2*s.IntN(2)
			}
			return estateRows
		})
		if must(failed, err) || g.estateRows() != want {
			return true
		}
	}
	return false
}

// Where a statement commits as one transaction, its run gives the same tables, or is refused before its first write.
func TestARunDoesWhatOneTransactionWould(t *testing.T) {
	var equal, refused, needless, aborted int
	for seed := *writeSeed; seed < *writeSeed+*runSeeds; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			s := newEstate(&author{Rand: rand.New(rand.NewPCG(seed, 9))}, seed%3 == 0)
			g := newGroup(t, s.schema)
			for number := range 8 {
				text := fmt.Sprintf("%s and %d >= 0", s.statement(), number) // each has its own run
				g.execute(s.load)
				if !g.submit(must(g.evaluate(bodyOf(text, ""), false)).Typed).Outcome.Committed {
					aborted++
					continue
				}
				want := g.estateRows()
				g.execute(s.load)
				previewed, previewErr := g.evaluate(bodyOf(text, `{"run": 1, "rows": 1}`), true)
				most := 1 + s.IntN(3)
				failed, err := g.runToEnd(text, 1, func(int) int { return 1 + s.IntN(most) })
				switch got := g.estateRows(); {
				case (err == nil) != (previewErr == nil), err == nil && previewed.Preview.Obstacle != "":
					t.Fatalf("%s: the preview says %+v, %v, and the run %v", text, previewed.Preview, previewErr, err)
				case err == nil && (failed || got != want):
					t.Fatalf("%s\n%s\n%s\nfailed rows: %t\n got %s\nwant %s", s.schema, s.load, text, failed, got, want)
				case err == nil:
					equal++
				case g.canDiffer(s, text, want):
					refused++
				default:
					t.Logf("needless: %s: %v", text, err)
					needless++
				}
			}
		})
	}
	t.Logf("%d equal, %d refused rightly, %d refused needlessly, %d abort as one transaction", equal, refused, needless, aborted)
	const byChance = 3
	if needless > byChance+equal/100 {
		t.Error("more than one in 100 harmless runs is refused")
	}
}
