package engine_test

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/lang"
)

func (l *lab) restoreAs(name, as string) {
	l.t.Helper()
	l.must(l.log(entry.Encode(&entry.Schema{Origin: l.origin(), TimeMillis: l.millis, Restore: entry.Restore{Name: name, As: as}})))
}

func (l *lab) switchTo(language uint32) {
	l.t.Helper()
	l.beginSwitch(language)
	l.endSwitch(language)
}

func TestAPlanNamesAKeptDropOfAnotherLanguage(t *testing.T) {
	document := orders("name: {type: string}, folded: {type: string, computed: fold(row.name)}")
	for then, now := range map[uint32]uint32{lang.UpkeepVersion: lang.TenantsVersion, lang.TenantsVersion: lang.UpkeepVersion} {
		l := newFoldingLab(t, document, "a")
		l.switchTo(then)
		l.mustChange("{}")
		l.switchTo(now)
		plan := l.breaksOf(document)
		l.wantIn(plan, fmt.Sprintf(`"lockstep schema apply GROUP FILE --language %d"`, then))
		l.wantIn(plan, `"lockstep schema restore GROUP t"`)

		l.switchTo(then)
		l.must(l.restoreKept("t"))
		l.switchTo(now)
		l.wantIn(fmt.Sprint(l.scan("t")), "name:a")
	}
}

func TestAPlanNamesAKeptDropWhoseFunctionsAreGone(t *testing.T) {
	const functions = "functions: {seven: {params: {n: int}, expr: n + 7}}"
	for name, c := range map[string]struct{ with, without string }{
		"t.net": {orders("net: {type: int, default: seven(0)}"), orders("")},
		"t":     {orders(netPlain + ", more: {type: int, computed: seven(row.net)}"), ""},
	} {
		l := newLab(t, engine.NewestFormat, c.with+functions)
		l.must(l.send("root", twoRows))
		l.mustChange(c.without + functions)
		again := orders("net: {type: int, optional: true}")
		if plan := l.breaksOf(again); !strings.Contains(plan, "before this change") || strings.Contains(plan, "after") {
			t.Errorf("%s can only be restored before the change: %s", name, plan)
		}

		l.mustChange(c.without + "topics: {}")
		remedy := `first apply a schema with the functions, time zones and language that it had, then run "lockstep schema restore GROUP ` + name + `"`
		l.wantIn(l.breaksOf(again), remedy)
		l.wantIn(l.planned(orders(netPlain)), remedy)
		l.mustChange(c.without + functions)
		l.must(l.restoreKept(name))
	}
}

func TestAPlanNamesAKeptDropWhoseNameIsTaken(t *testing.T) {
	const (
		other  = "b: {type: int, default: 1}"
		tableB = "tables: {b: {key: [id], columns: {id: {type: int}}}}"
	)
	inU := func(columns string) string {
		return strings.Replace(orders(columns), "t: {", "u: {renamed_from: t, ", 1)
	}
	for name, c := range map[string]struct{ without, next, says, restore string }{
		"renamed column": {orders(other), orders("net: {type: int, renamed_from: b}"), "takes the name", "t.net"},
		"and converted":  {orders(other), orders("net: {type: string, renamed_from: b, from: string(old.b)}"), "takes the name", "t.net"},
		"renamed table":  {tableB, strings.Replace(tableB, "b: {", "t: {renamed_from: b, ", 1), "takes the name", "t"},
		"both renamed":   {orders(other), inU("net: {type: int, renamed_from: b}"), "takes the name", "u.net"},
		"new in renamed": {orders(other), inU(other + ", net: {type: int, optional: true}"), "it is new", "u.net"},
		"computed":       {orders(other), orders(other + ", net: {type: int, computed: row.b * 2}"), "it is new", "t.net"},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLab(t, engine.NewestFormat, orders(netPlain+", "+other))
			l.must(l.send("root", twoRows))
			l.mustChange(c.without)
			plan := l.breaksOf(c.next)
			l.wantIn(plan, c.says)
			l.wantIn(plan, `"lockstep schema restore GROUP `+c.restore+` --as NAME" after`)

			l.mustChange(c.next)
			if later := l.breaksOf(c.next + "\ntopics: {news: {}}"); strings.Contains(later, "restore") {
				t.Errorf("a later plan names the drop again: %s", later)
			}
			l.restoreAs(c.restore, "earlier")
		})
	}
}

func TestARestoreNamesTheKeptDropWhoseNameItTakes(t *testing.T) {
	l := newLab(t, engine.NewestFormat, orders(netPlain+", b: {type: int, default: 1}"))
	l.must(l.send("root", twoRows))
	l.mustChange(orders(""))
	r := l.view().RehearseRestore(entry.Restore{Name: "t.b", As: "net"}, l.machine.Compiled().Env(), nil)
	l.wantIn(fmt.Sprint(r.Dependants), `"lockstep schema restore GROUP t.net --as NAME" after`)
}

func TestAPlanOffersNoRestoreOfAComputedColumn(t *testing.T) {
	document := orders(netPlain + ", twice: {type: int, computed: row.net * 2}")
	l := newLab(t, engine.NewestFormat, document)
	l.must(l.send("root", twoRows))
	l.mustChange(orders(netPlain))
	l.wantIn(l.breaksOf(document), "[]")
	l.wantIn(l.breaksOf(orders(netPlain+", twice: {type: int, optional: true}")), "declare it as computed again")
}

func TestTheRemedyForADropThatLosesItsFunctionsAvoidsItsNamesake(t *testing.T) {
	const functions = "functions: {seven: {params: {n: int}, expr: n + 7}}"
	l := newLab(t, engine.NewestFormat, orders("net: {type: int, default: seven(0)}")+functions)
	l.must(l.send("root", twoRows))
	l.mustChange(orders("") + functions)
	again := orders("net: {type: int, optional: true}")
	l.mustChange(again + functions)
	l.wantIn(l.breaksOf(again), `"lockstep schema restore GROUP t.net --as NAME" before`)
	l.restoreAs("t.net", "earlier")
}
