package node_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"testing"
)

func TestACustomRoleSeesNoDroppedColumn(t *testing.T) {
	const before = `
tables:
  people:
    key: [id]
    columns:
      id: {type: int}
      name: {type: string}
      salary: {type: int}
      boss: {type: int, optional: true}
    indexes: {by_pay: {columns: [salary]}, by_rich: {columns: [name], where: row.salary > 9}, by_name: {columns: [name]}}
    references: {led: {columns: [boss], table: people}}
    checks: [{expr: row.salary > 0, code: unpaid}]
  links: {key: [id], columns: {id: {type: int}, until: {type: timestamp}}, expires: until}
  slips: {key: [id], columns: {id: {type: int}, sum: {type: int}, text: {type: string, computed: string(row.sum)}}}
  chores:
    key: [id]
    columns: {id: {type: int}, owner: {type: int, references: people}, rank: {type: int}, label: {type: string, computed: string(row.rank)}}
    indexes: {by_owner: {columns: [owner, rank]}}
procedures:
  all: {body: "scan people as all\nreturn all"}
  pay: {body: "get people[1] as p\nreturn p.salary"}
  relay: {body: "call pay() as p\nreturn p"}
schedules: {hourly: {every: 1h, call: relay}}`
	const after = `
tables:
  people: {key: [id], columns: {id: {type: int}, title: {type: string%s}}}
  links: {key: [id], columns: {id: {type: int}}}
  slips: {key: [id], columns: {id: {type: int}, text: {type: string, computed: string(row.id)}}}
  chores: {key: [id], columns: {id: {type: int}, owner: {type: int}, label: {type: string}}}
procedures:
  all: {body: "scan people as all\nreturn all"}`
	const salary = "91234567"
	g := newTenancy(t)
	g.want(g.admin, "PUT /schema "+before, `"changed":true`)
	g.run(g.app, "insert slips {id: 1, sum: "+salary+"}", "committed")
	g.run(g.app, "insert people {id: 2, name: 'Eve', salary: 1}\ninsert chores {id: 1, owner: 2, rank: 7654321}", "committed")
	var written struct{ Revision uint64 }
	if err := json.Unmarshal([]byte(g.run(g.app, "insert people {id: 1, name: 'Bob', salary: "+salary+"}", "committed")), &written); err != nil {
		t.Fatal(err)
	}
	g.run(g.app, "update people[1] set name = 'Rob'", "committed")
	g.want(g.admin, "PUT /schema "+fmt.Sprintf(after, ", renamed_from: name, from: old.name"), `"changed":true`)
	g.want(g.admin, "PUT /schema "+fmt.Sprintf(after, ""), `"changed":true`)

	at := fmt.Sprint("?at_revision=", written.Revision)
	const feed = "GET /changes?follow=false&from=0"
	for name, tables := range map[string]string{"some": "people, links, slips, chores", "own": "{table: people, when: row.id == 1}, links", "every": "'*'"} {
		token := g.holderOf(name, "call: [{procedure: all, when: 'true'}]\nread: ["+tables+"]")
		for request, part := range map[string]string{
			feed:                           "Bob",
			"GET /tables" + at:             "by_name",
			"GET /tables/links/rows" + at:  "expired by a column that is gone",
			"GET /tables/people/rows" + at: "Bob",
			"GET /tables/people/rows" + at + "&key=1":         "Bob",
			"GET /tables/people/rows" + at + "&index=by_name": "Bob",
			"GET /tables/people/rows" + at + "&index=by_pay":  "has no index",
			"GET /tables/people/rows" + at + "&index=by_rich": "has no index",

			"POST /query" + at + ` {"procedure": "all"}`:                              "Bob",
			"POST /query" + at + ` {"procedure": "relay"}`:                            "unknown_procedure",
			"POST /query" + at + ` {"body": "scan people where row.salary > 9 as p"}`: `"code":"invalid"`,
			"POST /sql" + at + ` {"sql": "select * from people"}`:                     "Bob",
			"POST /sql" + at + ` {"sql": "select id from people where salary > 9"}`:   `"status":4`,
		} {
			if text := g.want(token, request, part); strings.Contains(text, salary) {
				t.Errorf("%s, %s: %s", name, request, text)
			}
		}
		if name != "own" {
			slips := map[string]string{"some": "slips.text meant something else", "every": `"id":1`}
			if text := g.want(token, "GET /tables/slips/rows"+at, slips[name]); strings.Contains(text, salary) {
				t.Errorf("%s sees a formula of the column: %s", name, text)
			}
			if text := g.want(token, "GET /tables/chores/rows"+at, `"label":"7654321"`); strings.Contains(text, "rank") {
				t.Errorf("%s sees a column of an index: %s", name, text)
			}
		}
		if text := g.want(token, feed+"&where=[new].exists(r,r.salary%3E9)", "id: "); strings.Contains(text, "Bob") {
			t.Errorf("the filter of %s sees the column: %s", name, text)
		}
		for _, path := range []string{"/tables/people/rows" + at, "/changes?follow=false&from=0&layout=true"} {
			text, err := io.ReadAll(g.open("GET", "/v1/groups/g"+path, nil, bearer(token), "Accept: application/x-ndjson").Body)
			shown := bytes.Contains(text, []byte(salary)) || bytes.Contains(text, []byte(`"name":"salary"`))
			if err != nil || shown || name != "own" && !bytes.Contains(text, []byte("Bob")) {
				t.Errorf("%s, %s: %s %v", name, path, text, err)
			}
		}
	}
	g.want(g.app, feed, salary)
	g.want(g.app, "GET /tables/people/rows"+at, salary)
}

// A condition in cents would let every price in euros pass.
func TestAConditionDoesNotJudgeValuesBeforeTheirConversion(t *testing.T) {
	const schema = `
tables:
  goods: {key: [id], columns: {id: {type: int}, price: {type: int%s}}}
procedures:
  all: {body: "scan goods as all\nreturn all"}`
	g := newTenancy(t)
	g.want(g.admin, "PUT /schema "+fmt.Sprintf(schema, ""), `"changed":true`)
	var written struct{ Revision uint64 }
	decode(t, g.run(g.app, "insert goods {id: 1, price: 50}", "committed"), &written)
	g.want(g.admin, "PUT /schema "+fmt.Sprintf(schema, ", from: old.price * 100"), `"changed":true`)

	at := fmt.Sprint("?at_revision=", written.Revision)
	reads := []string{"GET /tables/goods/rows" + at, "POST /sql" + at + ` {"sql": "select * from goods"}`}
	byPrice, byID := g.holderOf("cheap", "read: [{table: goods, when: row.price < 2000}]"), g.holderOf("first", "read: [{table: goods, when: row.id == 1}]")
	for _, request := range reads {
		g.want(byPrice, request, "goods.price meant something else")
		g.want(byID, request, "50")
	}
	caller := g.holderOf("caller", "call: [{procedure: all, rows: {goods: row.price < 2000}}]")
	g.want(caller, "POST /query"+at+` {"procedure": "all"}`, `"code":"forbidden"`)
}
