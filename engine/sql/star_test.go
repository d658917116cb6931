package sql

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"lockstep/engine"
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
