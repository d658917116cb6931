package node_test

import (
	"strings"
	"testing"

	"lockstep/engine"
)

// Every way to replace a schema has the same plan, and only admins of the cluster see roles in it.
func TestPlanOfASchemaChange(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 0)[0]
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
	converted := strings.Replace(doc, "type: string", `type: string, from: "old.owner + '@shop'"`, 1)
	expect("PUT", path+"?breaks=refuse", converted, 409, "the role till will see the converted values of t.owner")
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

func TestAClusterOfAnOlderFormatNamesWhatItLacks(t *testing.T) {
	t.Parallel()
	m, token := guardedNode(t, engine.FormatServices, "tables: {t: {key: [id], columns: {id: {type: int}}}}")
	const path = "/v1/groups/g/schema"
	admin := m.expecter(token)
	admin("PUT", path, "{}", 200)
	admin("POST", path+"/purge?name=t", "", 422, "lockstep cluster format 7")
	admin("PUT", path, "procedures: {a: {return: '1'}}\nschedules: {s: {every: 1s, call: a}}", 400, "Before that, run: lockstep cluster format 5")
}

func TestThePlanNamesAPausedScheduleThatOwesRuns(t *testing.T) {
	t.Parallel()
	const procedures = "procedures: {a: {return: '1'}}\n"
	m, token := guardedNode(t, engine.FormatGuards, procedures+"schedules: {s: {every: 1s, call: a}}")
	m.expecter(token)("POST", "/v1/groups/g/schedules/s/pause", "", 200)
	awaits(t, "the plan names the schedule", func() bool {
		_, plan := m.as(token, "PUT", "/v1/groups/g/schema?dry_run=true", procedures)
		return strings.Contains(plan, "the schedule s will lose")
	})
}

// The time of a group stands still without entries, but a change would get the present time.
func TestThePlanOfAQuietGroupCountsTheRowsThatHaveExpiredSince(t *testing.T) {
	t.Parallel()
	const doc = "tables: {t: {key: [id], columns: {id: {type: int}, until: {type: timestamp}}}}"
	m, token := guardedNode(t, engine.FormatGuards, doc)
	m.expecter(token)("POST", "/v1/groups/g/transactions", `{"steps": [{"insert": {"table": "t", "row": {"id": 1, "until": "tx.now + duration('1s')"}}}]}`, 200)
	awaits(t, "the plan counts the row", func() bool {
		_, plan := m.as(token, "PUT", "/v1/groups/g/schema?dry_run=true", strings.Replace(doc, "key:", "expires: until, key:", 1))
		return strings.Contains(plan, `"expired":1`)
	})
}
