package sql

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/ncruces/go-sqlite3"

	"lockstep/engine/value"
)

// joinJudge compares the rows of queries with SQLite's, in an early language and in the newest.
type joinJudge struct {
	t                *testing.T
	early, newest    *group
	db               *sqlite3.Conn
	queries, refused int
}

func newJoinJudge(t *testing.T, tables []*tradeTable, indexed bool) *joinJudge {
	db := must(sqlite3.Open(":memory:"))
	t.Cleanup(func() { must(0, db.Close()) })
	must(0, db.Exec(strings.Join(tradeScript(tables, indexed), ";")))
	return &joinJudge{t: t, early: earlyTradeGroup(t, tables, indexed), newest: tradeGroup(t, tables, indexed), db: db}
}

// check lets the newest language refuse a query that orders text beside a number.
func (j *joinJudge) check(text string, o Options) {
	j.queries++
	want := slices.Sorted(slices.Values(plainRows(j.db, text)))
	for _, g := range []*group{j.early, j.newest} {
		got, _, err := g.query(&Request{Text: text}, o)
		if g == j.newest && err != nil && strings.Contains(err.Error(), " is text, and ") {
			j.refused++
			continue
		}
		slices.Sort(got)
		if err != nil || !slices.Equal(got, want) {
			j.t.Errorf("%s: %d rows and %v, want %d (newest language: %v)", text, len(got), err, len(want), g == j.newest)
		}
	}
}

func (j *joinJudge) wantMostAccepted() {
	if 2*j.refused > j.queries {
		j.t.Errorf("the newest language has refused %d of %d queries", j.refused, j.queries)
	}
}

func TestRandomJoinsGiveTheRowsOfSQLite(t *testing.T) {
	var tables []*tradeTable
	for name, count := range []int{30, 12, 20} {
		table := filled(string(rune('a'+name)), "id int, k int, n int, s string", "id", count, func(i int) []any {
			return []any{i, i * (name + 3) % 7, i * i % 11, fmt.Sprint(i % 5)}
		})
		table.links = []string{"k, s"}
		tables = append(tables, table)
	}
	j := newJoinJudge(t, tables, true)
	// The caller sees a part of b, which is all that SQLite has.
	n, _ := j.early.view.Compiled().Table("b").Column("n")
	narrow := seeing("b", func(row value.Value) (bool, error) { return row.Field(n).Int() != 4, nil })
	must(0, j.db.Exec("delete from b where n = 4"))

	rng := rand.New(rand.NewPCG(1, 2))
	pick := func(list ...string) string { return list[rng.IntN(len(list))] }
	column := func(tables ...string) string { return pick(tables...) + "." + pick("id", "k", "n", "s") }
	condition := func(tables ...string) string {
		return column(tables...) + pick(" = 3", " = '4'", " > 2", " <= '3'", " is null", " is not null", " is 1", " in (1, 4)", " between 1 and 5.5")
	}
	join := func(name string, earlier ...string) string {
		all := append(earlier, name)
		return fmt.Sprintf("%s join %s on %s = %s %s %s", pick("", "cross", "left", "left", "right", "full"), name,
			column(name), column(earlier...), pick("and", "and", "and", "or"), condition(all...))
	}
	for range 150 {
		text := fmt.Sprintf("select a.id, b.id, c.id, %s from a %s %s where %s", column("a", "b", "c"), join("b", "a"), join("c", "a", "b"),
			pick("true", condition("a", "b", "c"), pick("", "not")+" exists (select 1 from c d where "+column("d")+" = a.n and "+condition("a", "d")+")"))
		j.check(text, narrow)
	}
	j.wantMostAccepted()
}

func TestImpliedConditionsChangeNoResult(t *testing.T) {
	var tables []*tradeTable
	for name, count := range []int{12, 9, 7} {
		tables = append(tables, filled(string(rune('a'+name)), "id int, k int, d double, s string", "id", count, func(i int) []any {
			return []any{i, i * (name + 3) % 7, float64(i%6) / 2, fmt.Sprintf("%0*d", 1+i%2, i%4)}
		}))
	}
	j := newJoinJudge(t, tables, false)
	rng := rand.New(rand.NewPCG(5, 6))
	pick := func(list ...string) string { return list[rng.IntN(len(list))] }
	column := func(tables ...string) string { return pick(tables...) + "." + pick("id", "id", "k", "k", "d", "s") }
	constant := func() string { return pick("1", "2", "3.0", "'1'", "'01'", "null") }
	for range 400 {
		shared, tested := column("b"), column("a", "b", "c")
		branch := func() string {
			return pick(tested, tested, tested, column("a", "c")) + pick(" = "+constant(), " = "+constant(), " > 1",
				pick(" in (", " in (", " not in (")+constant()+", "+constant()+")") + pick("", " and "+column("b")+" != 2")
		}
		text := fmt.Sprintf("select a.id, b.id, c.id from a %s join b on %s = %s %s join %s c on %s %s %s where %s (%s or %s or %s)",
			pick("", "", "left"), column("a"), shared, pick("", "", "cross", "left", "right", "full"), pick("c", "c", "(select * from c)"),
			column("c"), pick("=", "=", "=", "<="), shared, pick("", "", "not", "true or"), branch(), branch(), branch())
		j.check(text, Options{})
	}
	j.wantMostAccepted()
}

func TestTextsThatEqualOneNumberMayDiffer(t *testing.T) {
	g := tradeGroup(t, []*tradeTable{
		filled("code", "s string", "s", 2, func(i int) []any { return []any{fmt.Sprintf("%0*d", i+1, 1)} }),
		filled("number", "id int", "id", 2, func(i int) []any { return []any{i} }),
	}, false)
	if got := fmt.Sprint(g.lines("select count(*) from code a, number n, code b where a.s = n.id and n.id = b.s", Options{})); got != "[[4]]" {
		t.Error(got)
	}
}

func TestImpliedConditionsKeepTheNumbersOfParameters(t *testing.T) {
	const text = "select a.id, ? from numbers a join numbers b on b.id = a.id where a.n = ? and b.id < 5 or a.n = ? order by 1 limit ?"
	request := must(ParseRequest([]byte(`{"sql": "` + text + `", "params": ["x", 14, 49, 5]}`)))
	if got, _, err := numbers(t, 10).query(request, Options{}); fmt.Sprint(got) != `[[2,"x"] [7,"x"]]` {
		t.Error(got, err)
	}
}

func TestImpliedConditionsRepeatNoRowOfASeries(t *testing.T) {
	g := numbers(t, 1)
	for _, series := range []string{"generate_series(0, 2)", "(select * from generate_series(0, 2))", "numbers s"} {
		text := "with numbers as (select * from generate_series(0, 2)) select value from (select 0 id limit 1), " + series +
			" where value = 1 and id = 0 or value = '1' and id = 5"
		if got := fmt.Sprint(g.lines(text, Options{})); got != "[[1]]" {
			t.Errorf("%s: %s", text, got)
		}
	}
}

func TestTheDeadlineEndsTheSearchForImpliedConditions(t *testing.T) {
	late := errors.New("late")
	o := Options{Poll: func(cost uint64) error {
		if cost > 20*progressCost {
			return late
		}
		return nil
	}}
	text := "select 1 from numbers a, numbers b /*" + strings.Repeat(" ", 100_000) + "*/ where a.n = 0 or a.n in (" + strings.Repeat("1, ", 60) + "2)"
	if got, _, err := numbers(t, 0).query(&Request{Text: text}, o); err != late {
		t.Error(got, err)
	}
}

func TestALeftJoinKeepsTheRowsThatFailItsCondition(t *testing.T) {
	g := numbers(t, 10)
	for _, condition := range []string{"a.n = 7", "a.n > 20", "a.n is null", "a.name like '%7'", "a.name glob '*7'"} {
		text := "select count(*) from numbers a left join numbers b on b.id = a.id and " + condition
		if got := fmt.Sprint(g.lines(text, Options{})); got != "[[10]]" {
			t.Errorf("%s: %s", text, got)
		}
	}
}

func TestASubqueryIsExplainedInOurWords(t *testing.T) {
	got := numbers(t, 1).answer("explain", "select (select min(n) from numbers where name = a.name) from numbers a")
	if strings.Count(got, "READ ") != 2 || strings.Contains(got, "VIRTUAL") {
		t.Error(got)
	}
}

func TestARowIsFoundAgainAfterAScan(t *testing.T) {
	// 'x' is no int, so its lookup reads all rows.
	const text = "select n from (values (1), (1), ('x'), (1), (99), (99), (2)) cross join numbers on id = column1"
	if got := fmt.Sprint(numbers(t, 5).lines(text, Options{})); got != "[[7] [7] [7] [14]]" {
		t.Error(got)
	}
}

func TestAJoinOfAllRowsScansEarlyUnlessItHasALimit(t *testing.T) {
	g := numbers(t, 4000)
	cost := func(limit string) (last uint64) {
		o := Options{Poll: func(cost uint64) error { last = cost; return nil }}
		text := "select count(*), sum(b.n) from numbers a cross join numbers b on b.name = a.name" + limit
		if got := fmt.Sprint(g.lines(text, o)); got != "[[4000,1998000]]" {
			t.Errorf("%s: %s", text, got)
		}
		return last
	}
	cost("") // a statement is prepared only once
	cost(" limit 1")
	if early, late := cost(""), cost(" limit 1"); early >= late*9/10 {
		t.Errorf("the join costs %d, and %d with a limit", early, late)
	}
}

func TestSlowThePlannerKnowsTheRowsOfValuesThatItsSampleHasOnce(t *testing.T) {
	const orders, each = 300_000, 3
	g := newGroup(t, "# ordered\ntables: {orders: {key: [id], columns: {id: {type: int}, customer: {type: int}}, indexes: {by_customer: {columns: [customer]}}}}")
	for first := 0; first < orders; first += 2000 {
		const insert = "insert into orders select value, value %% %d from generate_series(%d, %d)"
		g.write("execute", fmt.Sprintf(insert, orders/each, first, first+1999))
	}
	table := g.view.Compiled().Table("orders")
	customer, _ := table.Column("customer")
	if got, _ := must(takeSample(g.view, table)).rowsPerValue([]int{customer}); got < each-0.01 || got > each+0.01 {
		t.Errorf("a customer is thought to have %.2f orders", got)
	}
}
