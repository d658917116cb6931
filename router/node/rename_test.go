package node_test

import (
	"strings"
	"testing"
)

func TestBothNamesWorkAfterARename(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 0)[0]
	has := func(text string, parts ...string) {
		t.Helper()
		for _, part := range parts {
			if !strings.Contains(text, part) {
				t.Errorf("%s\nlacks %s", text, part)
			}
		}
	}
	const (
		g       = "/v1/groups/bank"
		renamed = `tables: {people: {renamed_from: users, key: [nr], columns: {nr: {type: int, renamed_from: id}, town: {type: string, renamed_from: city}}}}`
		final   = `tables: {people: {key: [nr], columns: {nr: {type: int}, town: {type: string}}}}`
	)
	move := func(city string) {
		m.must("POST", g+"/transactions", `{"steps": [{"upsert": {"table": "users", "row": {"id": 1, "city": "'`+city+`'"}}}]}`)
	}
	m.must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n1"]}`)
	m.must("PUT", g+"/schema", `tables: {users: {key: [id], columns: {id: {type: int}, city: {type: string}}}}`)
	feed := m.follow("?from=0&tables=users&where=new.city!=''", "")
	move("Oslo")
	before, _ := feed.next()

	_, _, refusal := m.ask("PUT", g+"/schema?drops=refuse", "application/yaml", []byte(final))
	has(refusal, "drops_data", "renamed_from")
	has(m.must("PUT", g+"/schema?drops=refuse", renamed), `"renames":[{"place":"tables.people","from":"users"}`)
	move("Rome")
	_, event := feed.next()
	has(event, `"table":"users"`, `"new":{"city":"Rome","id":1,"nr":1,"town":"Rome"}`)
	for _, table := range []string{"users", "people"} {
		has(m.must("GET", g+"/tables/"+table+"/rows", ""), `"city":"Rome"`, `"town":"Rome"`)
		has(m.must("POST", g+"/sql", `{"sql": "select city || town from `+table+` where id = 1 or nr = 1 order by id"}`), `[["RomeRome"]]`)
	}

	has(m.must("PUT", g+"/schema?drops=refuse", final), `"retires":[{"place":"tables.people","from":"users"}`)
	_, event = feed.next()
	has(event, "the table users is now called people")
	_, event = m.follow("?from=0&tables=people", "").next()
	has(event, `"table":"people"`, `"town":"Oslo"`)
	has(m.must("GET", g+"/tables/users/rows?at_revision="+before, ""), `"city":"Oslo"`)

	m.must("POST", "/v1/groups", `{"name": "fresh", "nodes": ["n1"]}`)
	m.must("PUT", "/v1/groups/fresh/schema", renamed)
	m.must("GET", "/v1/groups/fresh/tables/users/rows", "")
}
