package engine_test

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/engine/timer"
)

func (l *lab) restoreKept(name string) outcome.Reply {
	return l.log(entry.Encode(&entry.Schema{Origin: l.origin(), TimeMillis: l.millis, Restore: entry.Restore{Name: name}}))
}

// breaksOf returns the parts of a plan for which breaks=refuse refuses it.
func (l *lab) breaksOf(document string) string {
	r := l.view().Rehearse([]byte(document), l.machine.Compiled().Env().Plain(), 0, nil)
	if r.Err != nil || r.Problems != nil {
		l.t.Fatal(r.Err, r.Problems)
	}
	return fmt.Sprint(append(r.Dependants, r.Plan.Risks...))
}

func TestAPlanNamesIndexesWhoseScansChange(t *testing.T) {
	const document = `
functions: {large: {params: {n: int}, expr: n > 9}}
tables:
  t:
    key: [id]
    columns: {id: {type: int}, a: {type: int}, b: {type: int}, twice: {type: int, optional: true, computed: row.b * 2}}
    indexes:
      all: {columns: [a]}
      some: {columns: [b], unique: true, where: large(row.twice)}
`
	l := newLab(t, engine.NewestFormat, document)
	for _, c := range []struct{ old, new, breaks, warns string }{
		{"[a]", "[a], where: row.b > 0", "all: its scans lose the rows", ""},
		{"all: {", "few: {renamed_from: all, where: row.b > 0, ", "few: its scans lose the rows", ""},
		{", where: large(row.twice)", "", "some: its scans also get the rows", ""},
		{"large(row.twice)", "large(row.a)", "some: its scans may lose or gain rows", ""},
		{"n > 9", "n > 99", "some: its scans may lose or gain rows", ""},
		{"* 2", "* 3", "some: its scans may lose or gain rows", ""},
		{"[a]", "[b, a]", "by [b, a] instead of [a]", ""},
		{"large(row.twice)", "large( row.twice )", "[]", ""},
		{"[a]", "[a, b]", "another order", ""},
		{"[a]", "[a], unique: true", "[]", "it becomes unique"},
		{"unique: true, ", "", "no longer unique", ""},
		{", computed: row.b * 2", "", "no longer computed", ""},
	} {
		next := strings.Replace(document, c.old, c.new, 1)
		l.wantIn(l.breaksOf(next), c.breaks)
		l.wantIn(l.planned(next), c.warns)
	}
}

func TestAPlanNamesAKeptDropThatComesBackEmpty(t *testing.T) {
	document := orders("net: {type: int, optional: true}")
	for name, without := range map[string]string{"t.net": orders(""), "t": "{}"} {
		l := newLab(t, engine.NewestFormat, document)
		l.must(l.send("root", twoRows))
		l.mustChange(without)
		l.wantIn(l.breaksOf(document), `"lockstep schema restore GROUP `+name+`"`)
		l.wantIn(l.planned(orders(netPlain)), `"lockstep schema restore GROUP `+name+`"`)
		restore := l.view().RehearseRestore(entry.Restore{Name: name}, l.machine.Compiled().Env(), nil)
		l.wantIn(fmt.Sprint(restore.Dependants), "[]")

		l.mustChange(document)
		l.wantIn(l.breaksOf(document+"topics: {news: {}}"), "[]")
		l.mustChange(without)
		l.wantIn(l.breaksOf(document), name+" --revision ")
	}
}

func TestTheFromThatMakesARestoredColumnRequiredWorks(t *testing.T) {
	const net = "net: {type: int, one_of: [10, 20]%s}"
	l := newLab(t, engine.NewestFormat, orders(fmt.Sprintf(net, "")))
	l.must(l.send("root", twoRows))
	for id := 3; id < 7; id++ { // the earlier rounds are in the column's history
		l.mustChange(orders(""))
		l.must(l.send("root", fmt.Sprintf(`{"body": "insert t {id: %d}"}`, id)))
		l.must(l.restoreKept("t.net"))
		from, _, _ := strings.Cut(l.machine.Compiled().Table("t").Columns[1].FromToRequire(), ", with your own")
		l.mustChange(orders(fmt.Sprintf(net, ", from: "+from)))
		l.wantIn(fmt.Sprint(l.scan("t")), fmt.Sprintf("id:%d net:10", id))
	}
}

func TestAPlanSaysEachWarningOnce(t *testing.T) {
	const document = "tables: {t: {key: [id], columns: {id: {type: int}, net: {type: int}}}, u: {key: [id], columns: {id: {type: int}, %s}}}"
	l := newLab(t, engine.NewestFormat, fmt.Sprintf(document, netPlain))
	l.must(l.send("root", twoRows))
	plan := l.planned(fmt.Sprintf(document, "units: {type: int, from: old.net / 100}, cents: {type: int, from: old.net % 100}"))
	if strings.Count(plan, "it isn't converted") != 1 {
		t.Errorf("got %s", plan)
	}
}

func TestAPlanNamesWhatARenamedScheduleLeavesBehind(t *testing.T) {
	b := newBiller(t, billedSchema, 1, 0, 3)
	b.pass(2, notLastBatch)
	b.wait(10_000)
	b.wait(20_000)
	renamed := billedWith("monthly:", "billing:")
	b.wantIn(b.breaksOf(renamed), "can no longer be retried")
	b.wantIn(b.breaksOf(billedWith("  bill:", "  charge:", "call: bill", "call: charge")), "will run charge instead")
	b.does(timer.Pause("monthly"), "null")
	b.wantIn(b.breaksOf(renamed), "although monthly was paused")
}
