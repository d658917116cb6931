package node_test

import (
	"strings"
	"testing"
)

// Every way to replace a schema has the same plan, and only admins of the cluster see roles in it.
func TestPlanOfASchemaChange(t *testing.T) {
	t.Parallel()
	m := newMember(t, "n1")
	m.start()
	m.awaitReady()
	const path = "/v1/groups/notes/schema"
	const doc = "tables: {t: {key: [id], columns: {id: {type: int}, owner: {type: string}, at: {type: timestamp}}}}"
	without := strings.Replace(doc, "owner: {type: string}, ", "", 1)
	admin := m.grant("", "admin", "admin")
	expect := m.expecter(admin)
	expect("POST", "/v1/groups", `{"name": "notes", "nodes": ["n1"]}`, 201)
	expect("PUT", path, doc, 201)
	awaits(t, "authentication is on", func() bool {
		status, _ := m.as(admin, "PUT", "/v1/auth", `{"enabled": true}`)
		return status == 200
	})
	expect("PUT", "/v1/roles/till", "role: till\ngroup: notes\nread: [{table: t, when: \"row.owner == caller.name\"}]", 201)

	// The table is empty, but a row may be written before the change is.
	expect("PUT", path+"?drops=refuse", strings.Replace(doc, "key:", "expires: at, key:", 1), 409, "drops_data", "tables.t.expires")
	expect("PUT", path+"?breaks=refuse", without, 409, "breaks_dependants", `"name":"till"`, `"kind":"feed"`)
	expect("PUT", path+"?breaks=no", without, 400, "write refuse")
	local := m.grant(admin, "local", "admin@notes")
	if status, text := m.as(local, "PUT", path+"?breaks=refuse", without); status != 409 || strings.Contains(text, "till") || !strings.Contains(text, `"kind":"role","count":1`) {
		t.Errorf("the admin of one group: %d %s", status, text)
	}
	expect("PUT", path, without, 200, `"name":"till"`)

	m.expecter(m.grant(admin, "operator", "operator"))("POST", path+"/purge?name=t.owner", "", 403)
	expect("POST", path+"/restore?name=t.owner&breaks=refuse", "", 409, "inserts must now set it")
	expect("POST", path+"/restore?name=t.owner", "", 200, `"adds":["tables.t.columns.owner"]`)
	expect("PUT", path, doc, 200, `"changed":false`)
	expect("PUT", path, without, 200)
	m.expecter(local)("POST", path+"/purge?name=t.owner", "", 200)
	expect("POST", path+"/restore?name=t.owner", "", 404)

	const topic = "topics: {q: {}}"
	expect("PUT", path, topic, 200)
	expect("PUT", path+"?breaks=refuse&language=1", topic, 422, "needs language version 5")
	expect("PUT", path+"?breaks=refuse&language=5", topic, 200, `"changed":true`)
}
