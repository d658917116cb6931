package node_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/router/node"
	"lockstep/txlog/testkit/wait"
)

// endless is a query that would run for hours.
const endless = `{"steps": [{"let": {"n": "params.n"}}], "params": {"n": [` + hundred + `]}, "types": {"n": ["int"]},
	"return": "n.all(a, n.all(b, n.all(c, n.all(d, n.all(e, n.all(f, a + b + c + d + e + f >= 0))))))"}`

const (
	ten     = "1,1,1,1,1,1,1,1,1,1"
	hundred = ten + "," + ten + "," + ten + "," + ten + "," + ten + "," + ten + "," + ten + "," + ten + "," + ten + "," + ten
)

// A query stops promptly at its deadline, whatever its budget. Long queries don't block the
// replica: transactions commit meanwhile, and light queries see them.
func TestHeavyQueriesStopAndStarveNobody(t *testing.T) {
	t.Parallel()
	n := cluster(t, 1, 0, func(cfg *node.Config) { cfg.QueryBudget = 1000 })[0]
	n.must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n1"]}`)
	n.must("PUT", "/v1/groups/bank/schema", `
tables:
  counters:
    columns: {id: {type: string}, n: {type: int}}
    key: [id]
`)
	const deadline = time.Second // a fast machine has used the largest budget up within three
	ask := func() {
		began := time.Now()
		status, _, text := n.ask("POST", "/v1/groups/bank/query?timeout=1&consistency=local", "application/json", []byte(endless))
		var p struct{ Code, Outcome string }
		if err := json.Unmarshal([]byte(text), &p); err != nil || p.Code != "deadline_exceeded" || p.Outcome != "not_applied" {
			t.Errorf("the endless query: %d %s, %v", status, text, err)
		}
		if took := time.Since(began); took < deadline || took > 30*deadline {
			t.Errorf("it ended after %v", took)
		}
	}
	var queries sync.WaitGroup
	defer queries.Wait()
	var enough atomic.Bool
	for range 8 {
		queries.Go(func() {
			for !enough.Load() && !t.Failed() {
				ask()
			}
		})
	}
	// Transactions keep committing while the queries run, on a machine of any speed.
	began, count := time.Now(), 0
	for ; count < 20 || time.Since(began) < 2*deadline; count++ {
		n.must("POST", "/v1/groups/bank/transactions", `{"steps": [{"upsert": {"table": "counters", "key": ["'a'"], "set": {"n": "row == null ? 1 : row.n + 1"}}}]}`)
	}
	enough.Store(true)
	queries.Wait()
	answer := n.must("POST", "/v1/groups/bank/query?explain=true", `{"steps": [{"get": {"table": "counters", "key": ["'a'"], "as": "c"}}], "return": "c.n"}`)
	if !strings.Contains(answer, fmt.Sprintf(`"result":%d,"explain":{"steps":[{"step":"steps[0]","kind":"get","table":"counters","access":"key"`, count)) {
		t.Errorf("after %d increments: %s", count, answer)
	}
}

// A page token works at any node, the pages add up, and the last one has no token.
func TestPagingContinuesAtAnotherNode(t *testing.T) {
	t.Parallel()
	nodes := sharedCluster(t, 3, 3)
	group := nodes[0].bankPath()
	for i := range 7 {
		nodes[0].must("POST", group+"/transactions", fmt.Sprintf(`{"procedure": "open", "params": {"id": "a%d", "owner": "o%d", "balance": 1}}`, i, i%2))
	}
	query := `{"steps": [{"scan": {"table": "accounts", "index": "by_owner", "as": "all"}}], "return": "all.map(a, a.id)"}`
	var got []string
	after := ""
	for i := 0; ; i++ {
		var page struct {
			Revision uint64
			Result   []string
			Next     string
		}
		path := group + "/query?limit=2"
		if after != "" {
			path += "&after=" + after
		}
		decode(t, nodes[i%3].must("POST", path, query), &page)
		got = append(got, page.Result...)
		if after = page.Next; after == "" {
			break
		}
	}
	if fmt.Sprint(got) != "[a0 a2 a4 a6 a1 a3 a5]" {
		t.Errorf("the pages are %v", got)
	}
	if status, _, text := nodes[0].ask("POST", group+"/query?limit=2&after=AQJab2UA", "application/json", []byte(query)); status != 400 || !strings.Contains(text, `"pointer":"?after"`) {
		t.Errorf("an invalid token: %d %s", status, text)
	}
	row := nodes[1].must("GET", group+"/tables/accounts/rows?index=by_owner&prefix=o1&limit=1", "")
	if !strings.Contains(row, `"id":"a1"`) || !strings.Contains(row, `"next":"`) {
		t.Errorf("rows by an index: %s", row)
	}
}

// n3 has no copy, so it forwards and relays.
func TestEveryNodeReadsEarlierRevisions(t *testing.T) {
	t.Parallel()
	nodes := sharedCluster(t, 3, 0)
	name, group := nodes[0].bank, nodes[0].bankPath()
	nodes[0].createOwn(name, "n1", "n2")
	nodes[0].must("PUT", group+"/schema", `{"tables": {"items": {"columns": {"id": {"type": "int"}, "price": {"type": "int"}}, "key": ["id"], "indexes": {"by_price": {"columns": ["price"]}}}}}`)
	var last struct{ Revision uint64 }
	set := func(id, price int) {
		text := nodes[0].must("POST", group+"/transactions", fmt.Sprintf(`{"steps": [{"upsert": {"table": "items", "row": {"id": %d, "price": %d}}}]}`, id, price))
		decode(t, text, &last)
	}
	set(1, 20)
	set(2, 10)
	at := fmt.Sprint("at_revision=", last.Revision)
	reads := []struct{ method, path, body, accept, want string }{
		{method: "GET", path: "/tables/items/rows?key=1&"},
		{method: "GET", path: "/tables/items/rows?index=by_price&limit=1&"},
		{method: "GET", path: "/schema?"},
		{method: "POST", path: "/query?", body: `{"steps": [{"scan": {"table": "items", "limit": 9, "as": "found"}}], "return": "found"}`},
		{method: "POST", path: "/sql?", body: `{"sql": "select sum(price), max(_revision) from items"}`},
		{method: "POST", path: "/sql?", body: `{"sql": "select * from items order by price desc"}`, accept: "text/csv"},
	}
	read := func(m *member, i int, query string) string {
		r := reads[i]
		return m.send(r.method, group+r.path+query, r.body, jsonBody, "Accept: "+r.accept).is(200).body
	}
	for i := range reads {
		reads[i].want = read(nodes[0], i, "consistency=linearizable")
	}
	set(1, 5)
	set(3, 1)
	nodes[0].must("PUT", group+"/schema", `{"tables": {"other": {"columns": {"id": {"type": "int"}}, "key": ["id"]}}}`)
	for _, m := range nodes {
		for i, r := range reads {
			if got := read(m, i, at); got != r.want {
				t.Errorf("%s%s: got %s, want %s", r.path, at, got, r.want)
			}
		}
		for query, want := range map[string]string{
			"key=3&" + at:     "there is no row",
			"at_revision=999": "at_revision: the group has not reached revision 999",
			"at_revision=0":   "from 1 on",
		} {
			if _, text := m.as("", "GET", group+"/tables/items/rows?"+query, ""); !strings.Contains(text, want) {
				t.Errorf("%s: %s", query, text)
			}
		}
	}
	nodes[0].must("DELETE", group, "")
	nodes[0].createOwn(name, "n1", "n2")
	if status, text := nodes[0].as("", "GET", group+"/tables/items/rows?"+at, ""); status != 410 || !strings.Contains(text, "earliest available revision is 10000") {
		t.Errorf("a revision of the deleted group: %d %s", status, text)
	}
}

func TestRolesDoNotPermitReplacedProcedures(t *testing.T) {
	t.Parallel()
	admin := sqlCluster(t, 1, 1)[0]
	admin.do("POST", "groups", `{"name": "h", "nodes": ["n1"]}`)
	const schema = `{"tables": {"t": {"columns": {"id": {"type": "int"}}, "key": ["id"]}}, "procedures": {
		"calling": {"steps": [{"call": {"procedure": "changed"}}]}, "kept": %[1]s"1"}, "changed": %[1]s%[2]q}%[3]s}}`
	const scan = `{"steps": [{"scan": {"table": "t", "limit": 9, "as": "found"}}], "return": `
	admin.do("PUT", "groups/h/schema", fmt.Sprintf(schema, scan, "found", `, "removed": `+scan+`"found"}`))
	admin.do("PUT", "groups/h/schema", fmt.Sprintf(schema, scan, "size(found)", ""))
	token := func(role string) string {
		var made struct{ Token string }
		admin.check(json.Unmarshal([]byte(admin.do("POST", "auth/tokens", fmt.Sprintf(`{"name": %q, "roles": [%[1]q]}`, role))), &made))
		return made.Token
	}
	admin.token = token("admin")
	wait.Works(t, func() error { _, err := admin.try("PUT", "auth", `{"enabled": true}`); return err })
	admin.do("PUT", "roles/app", "role: app\ngroup: h\ncall: ['*']")
	app := admin
	app.token = token("app")
	const query = "groups/h/query?at_revision=1"
	wait.Works(t, func() error { _, err := app.try("POST", query, `{"procedure": "kept"}`); return err })
	for _, call := range []string{`{"procedure": "changed"}`, `{"procedure": "removed"}`, `{"procedure": "calling"}`, `{"steps": [{"call": {"procedure": "changed"}}]}`} {
		admin.do("POST", query, call)
		if text, err := app.try("POST", query, call); err == nil || !strings.Contains(err.Error(), "may not call its earlier version") {
			t.Errorf("%s: got %s, %v", call, text, err)
		}
	}
}
