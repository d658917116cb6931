package node_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"lockstep/txlog/testkit/wait"
)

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
		if err := json.Unmarshal([]byte(text), &last); err != nil {
			t.Fatal(err)
		}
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
		rq, err := http.NewRequest(r.method, "http://"+m.cfg.HTTP+group+r.path+query, strings.NewReader(r.body))
		if err != nil {
			t.Fatal(err)
		}
		rq.Header.Set("Content-Type", "application/json")
		rq.Header.Set("Accept", r.accept)
		rs, err := http.DefaultClient.Do(rq)
		if err != nil {
			t.Fatal(err)
		}
		defer rs.Body.Close()
		text, err := io.ReadAll(rs.Body)
		if err != nil || rs.StatusCode != http.StatusOK {
			t.Fatalf("%s%s: %d %s %v", r.path, query, rs.StatusCode, text, err)
		}
		return string(text)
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
