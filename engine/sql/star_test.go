package sql

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/lang"
	"lockstep/engine/schema"
)

const people = `
tables:
  people:
    key: [id]
    columns: {name: {type: string}, id: {type: int}, city: {type: string}, age: {type: int}}
    indexes: {by_age: {columns: [age]}}
  salaries: {key: [id], columns: {id: {type: int}}}`

func TestAStarFollowsTheSchemaOnRequest(t *testing.T) {
	g := newGroup(t, people)
	g.insert("people", `{"id": "1", "name": "'Ann'", "city": "'Oslo'", "age": "30"}`)
	written, _ := schema.Parse([]byte(people))
	check := func(text string, schemaOrder bool, want string) {
		t.Helper()
		if lines, _, err := g.query(&Request{Text: text, SchemaOrder: schemaOrder}, Options{}); err != nil || fmt.Sprint(lines) != "["+want+"]" {
			t.Errorf("%s, in the schema's order: %t: %v, %v; want %s", text, schemaOrder, lines, err, want)
		}
	}
	const byName, asWritten = `[1,30,"Oslo","Ann"]`, `[1,"Ann","Oslo",30]`
	check("select * from people", true, byName) // the group got a sorted document
	g.view.Compiled().Doc.MoveTo(written)
	for _, text := range []string{
		"select * from people",
		"select p.* from people p where age = 30 order by age",
		"select * from (select * from people) where city = 'Oslo'",
		"select * from people join (select 1 as id) using (id)",
		"select a.* from people a join people b on a.city = b.city",
	} {
		for range 2 { // the second run finds the statement prepared
			check(text, true, asWritten)
			check(text, false, byName)
		}
	}
	_, _, err := g.query(&Request{Text: "select nam from people", SchemaOrder: true}, Options{})
	if !strings.HasSuffix(fmt.Sprint(err), "people has id, name, city, age, _revision") {
		t.Errorf("an unknown column: %v", err)
	}
}

func TestAStarHasTheOrderOfTheSchema(t *testing.T) {
	g := newGroup(t, "# ordered"+people)
	g.write("execute", "insert into people values ('Ann', 1, 'Oslo', 30)")
	const row = `["Ann",1,"Oslo",30]`
	for text, want := range map[string]string{
		"select * from people":                                               row,
		"select * from people where id = 1 or age = 30":                      row,
		"select * from people union select name, id, city, age from people":  row,
		"select * from people where age = 30 order by 2":                     row,
		"select city, count(*), sum(age), max(id) from people group by city": `["Oslo",1,30,1]`,
	} {
		if lines, _, err := g.query(&Request{Text: text}, Options{}); fmt.Sprint(lines) != "["+want+"]" {
			t.Errorf("%s gives %v, %v; want %s", text, lines, err, want)
		}
	}
	g.wantIn(g.write("execute", "update people set age = 30 returning *"), row)

	g.setLanguage(lang.TenantsVersion)
	g.wantIn(g.answer("sql", "select * from people"), `[1,30,"Oslo","Ann"]`)
	g.wantIn(g.write("execute", "insert into people values ('Bo', 2, 'Rome', 40)"), "the schema doesn't list the key first")
	plan := g.view.RehearseLanguage(must(g.env.At(lang.SafetyVersion)), nil).Plan
	g.wantIn(fmt.Sprint(plan.Changes), "* has the columns in the schema's order", "keep their types")
}

func TestAnotherOrderOfColumnsBreaksCallers(t *testing.T) {
	g := newGroup(t, "# ordered"+people)
	const present = "city: {type: string}, age: {type: int}"
	for columns, breaks := range map[string]bool{
		present:                                  false,
		"age: {type: int}, city: {type: string}": true,
		"age: {type: int}, town: {type: string, renamed_from: city}":                  true,
		"town: {type: string, renamed_from: city}, age: {type: int}":                  false,
		"city: {type: string}, zip: {type: string, optional: true}, age: {type: int}": false,
	} {
		r := g.view.Rehearse([]byte(strings.Replace(people, present, columns, 1)), g.view.Compiled().Env(), 0, nil)
		if r.Problems != nil || strings.Contains(fmt.Sprint(r.Dependants), "keep the order name, id, city, age") != breaks {
			t.Errorf("with %s, the plan has %v and %v", columns, r.Problems, r.Dependants)
		}
	}
}

func TestAnUnknownTableListsOnlyReadableOnes(t *testing.T) {
	onlyPeople := Options{Access: func(t *schema.Table) (engine.RowFilter, error) {
		if t.Name != "people" {
			return nil, errors.New("denied")
		}
		return nil, nil
	}}
	_, _, err := newGroup(t, people).query(&Request{Text: "select * from salarie"}, onlyPeople)
	if !strings.HasSuffix(fmt.Sprint(err), `no table "salarie": the caller may read people`) {
		t.Error(err)
	}
}
