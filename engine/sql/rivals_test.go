package sql

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/value"
)

func (g *group) planOf(request *Request, o Options) string {
	explained := *request
	explained.Explain = true
	lines, _, err := g.query(&explained, o)
	return fmt.Sprint(must(lines, err))
}

// visits has one tenant with ten rows a day. Only ten rows have the state 1, and the others 0.
func visits(t testing.TB) *group {
	table := filled("visits", "tenant int, id int, day int, state int, customer int, room string", "tenant, id", 3000, func(i int) []any {
		return []any{1, i, i / 10, i / 2990, i * 7 % 500, "r"}
	})
	table.links = []string{"tenant, day", "tenant, state", "customer"}
	return tradeGroup(t, []*tradeTable{table}, true)
}

var seesSomeVisits = seeing("visits", func(value.Value) (bool, error) { return true, nil })

func TestAnIndexAfterTheTenantServesEveryCaller(t *testing.T) {
	g := visits(t)
	for _, o := range []Options{{}, seesSomeVisits} {
		o.MaxRows = 10
		for _, condition := range []string{"day = 7", "day in (7, 900)", "day >= 299", "day between 7 and 7 order by id"} {
			if got := g.lines("select room from visits where tenant = 1 and "+condition, o); len(got) != 10 {
				t.Errorf("%s: %s", condition, got)
			}
		}
	}
}

func TestAnIndexGivesTheOrderOnlyIfThatIsCheaperThanSorting(t *testing.T) {
	g := visits(t)
	const grouped = "select customer, max(room) r from visits group by customer"
	for text, want := range map[string]string{
		grouped:                          "by key",
		grouped + " order by r limit 10": "by key",
		"with g as (" + grouped + ") select max(r) from g":                                              "by key",
		grouped + " order by 1 limit 10":                                                                "by index",
		"select customer, count(*) from visits group by customer":                                       "by index",
		"select * from visits order by customer limit 10":                                               "by index",
		"select * from (select * from visits order by customer) limit 10":                               "by index",
		"select * from visits order by customer limit 10 offset 2900":                                   "by key",
		"select * from visits order by customer limit -1 offset 5":                                      "by key",
		"select * from visits where tenant = 1 and day <= 49 order by customer limit 1":                 "by index link2",
		"select * from visits where tenant = 1 and day <= 49 and room <> 'r' order by customer limit 1": "by index link0",
		"select max(customer), room from visits":                                                        "by index",
	} {
		if got := g.planOf(&Request{Text: text}, Options{}); !strings.Contains(got, want) {
			t.Errorf("%s: %s", text, got)
		}
	}
}

func TestAPreparedStatementFollowsItsParamsButNoHiddenValues(t *testing.T) {
	g := visits(t)
	for range 2 {
		for state, want := range []string{"by key", "by index link1"} {
			request := &Request{Text: "select room from visits where tenant = 1 and state = ?", Positional: []value.Value{value.OfInt(int64(state))}}
			if got := g.planOf(request, Options{}); !strings.Contains(got, want) {
				t.Errorf("state %d: %s", state, got)
			}
			if got := g.planOf(request, seesSomeVisits); !strings.Contains(got, "by index link1") {
				t.Errorf("state %d under a condition: %s", state, got)
			}
		}
	}
}

func TestATransactionConflictsOnlyWithinItsNarrowestRange(t *testing.T) {
	g := visits(t)
	g.apply(entry.Encode(&entry.Format{TimeMillis: 1, Version: engine.NewestFormat}))
	for i, c := range []struct {
		condition string
		changed   int
		conflicts bool
	}{
		{"day >= 50", 0, false},                  // a scan would be faster
		{"state = 0 and customer = 7", 0, false}, // only the trial reads that row
		{"state = 0 and customer = 7", 1, true},
	} {
		done := must(g.evaluate(bodyOf("update visits set room = room || 'x' where id % 500 = 1 and tenant = 1 and "+c.condition, ""), false))
		g.write("execute", fmt.Sprintf("update visits set room = 'r%d' where tenant = 1 and id = %d", i, c.changed))
		if got := describe(g.submit(done.Typed)); strings.Contains(got, "changes") == c.conflicts {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

func TestATransactionReadsAsFewRowsAsItCan(t *testing.T) {
	g := visits(t)
	g.apply(entry.Encode(&entry.Format{TimeMillis: 1, Version: engine.NewestFormat}))
	for text, most := range map[string]uint64{
		"select * from visits where customer < 400 order by tenant, id limit 1":                1,
		"select (select room from visits where customer < 400 order by tenant, id limit 1)":    1,
		"select room from visits where tenant = 1 and id between 0 and 399 and customer <= 14": 90,
	} {
		d := g.view.Draft(engine.DraftOptions{TimeMillis: 1, ID: entry.ID{Key: "t"}})
		var read uint64
		must(g.pool.Evaluate(d, must(ParseTransaction(bodyOf(text, ""))), Options{Ended: func(u StatementUsage) { read = u.Used.Rows }}, false))
		if read > most {
			t.Errorf("%s reads %d rows", text, read)
		}
	}
}

func TestASortThatDoesNotFitGivesWayToTheIndex(t *testing.T) {
	g := visits(t)
	rows := must(g.pool.Query(g.view, &Request{Text: "select printf('%2000s', room) from visits order by customer"}, Options{MaxRows: 3000}))
	defer rows.Close()
	rows.run.memory = spillBytes
	count := 0
	for rows.Next() {
		count++
	}
	if count != 3000 || rows.Err() != nil || rows.run.wanted <= spillBytes {
		t.Errorf("%d rows after asking for %d bytes: %v", count, rows.run.wanted, rows.Err())
	}
}

func TestAFasterPlanDoesNotRunIntoTheLimitOnRows(t *testing.T) {
	if got := visits(t).lines("select room from visits where customer <= 249", Options{MaxRows: 1500}); len(got) != 1500 {
		t.Error(len(got))
	}
}

func TestAParamWithoutAnIndexKeepsTheDescendingOrderOfTheKey(t *testing.T) {
	request := &Request{Text: "select id from visits where room = ? order by tenant desc, id desc limit 1", Positional: []value.Value{value.OfString("r")}}
	if got, _, err := visits(t).query(request, Options{MaxRows: 1}); fmt.Sprint(got) != "[[2999]]" {
		t.Error(got, err)
	}
}

func TestAnEntryThatFailsAConditionFetchesNoRow(t *testing.T) {
	request := &Request{Text: "select * from visits where customer <= 49 and room = 'r' and id in (1, 2)"}
	const entries = 300 // are counted in the trial, and then read
	if got := visits(t).measure(request, choice{}); len(got.lines) != 2 || got.work > 4*entries {
		t.Errorf("%+v", got)
	}
}

func BenchmarkShortReads(b *testing.B) {
	g := visits(b)
	for _, condition := range []string{"tenant = 1 and id = 7", "customer = 7", "customer <= 15", "true order by customer limit 10"} {
		b.Run(condition, func(b *testing.B) {
			for b.Loop() {
				g.lines("select room from visits where "+condition, Options{})
			}
		})
	}
}

// SQLite doesn't tell the collation of an IN's list.
func TestAListKeepsItsCollation(t *testing.T) {
	g := numbers(t, 100)
	for _, condition := range []string{
		`name in (select value collate nocase from json_each('["NAME7"]'))`,
		`name > 'a' and name in (select 'NAME7' collate nocase)`,
		`(name, n) in (select 'NAME7' collate nocase, 49)`,
		`(name = 'NAME7' collate nocase or name = 'NAME' collate nocase)`,
	} {
		lines, _, err := g.query(&Request{Text: "select n from numbers where " + condition}, Options{})
		if err != nil || len(lines) != 1 {
			t.Errorf("%s finds %v, %v", condition, lines, err)
		}
	}
}

func TestAWrittenListKeepsItsIndexBesideACollation(t *testing.T) {
	for _, text := range []string{
		"select n from numbers where name in ('name7', 'name8') and (name = 'NAME7' collate nocase)",
		"select n from numbers where name = 'name7' and lower(name) in (select 'NAME7' collate nocase)",
	} {
		if lines, _, err := numbers(t, 100).query(&Request{Text: text}, Options{MaxRows: 5}); err != nil || len(lines) != 1 {
			t.Errorf("%s finds %v, %v", text, lines, err)
		}
	}
}

// The usual plan is prepared already, so only the other one words a hint for the misspelled column. That hint asks for
// the table with the alias's name, and so finds the abort of the first statement. No row may be added to that statement.
func TestAnEarlierAbortEndsAStatementThatChangesItsPlan(t *testing.T) {
	const document = `# ordered
tables:
  guests: {key: [id], columns: {id: {type: int}, age: {type: int}, nights: {type: int}}}
  notes: {key: [id], columns: {id: {type: int}, room: {type: string}}}
  visits:
    key: [id]
    columns: {id: {type: int}, state: {type: int}, day: {type: int}, room: {type: string}}
    indexes: {by_state: {columns: [state]}, by_day: {columns: [day]}}`
	const text = `insert into notes select id, "Ro om" from visits as guests where state = ? and day = ? @ `
	// Each pair of values is rare in another index, so one of them has the usual plan.
	for first, second := range map[string]string{"[1, 0]": "[0, 1]", "[0, 1]": "[1, 0]"} {
		g := newGroup(t, document)
		g.write("execute", "insert into visits select value, value = 1, value = 2, 'r' from generate_series(1, 1000)")
		must(g.evaluate(bodyOf(text+first, ""), false))
		got := g.write("execute", "insert into guests values (1, 30, 2), (1, 40, 2) ;; "+text+second)
		if !strings.HasPrefix(got, "aborted: already_exists at statements[0]") {
			t.Errorf("with %s: %s", second, got)
		}
	}
}
