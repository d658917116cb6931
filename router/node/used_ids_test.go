package node_test

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/router/api"
)

const onceSchema = `{
	"tables": {"bills": {"key": ["nr"], "columns": {"nr": {"type": "int", "sequence": true}, "n": {"type": "int", "default": "0"}}}},
	"topics": {"mail": {}},
	"procedures": {"bill": {"steps": [{"insert": {"table": "bills", "row": {}, "as": "b"}}], "return": "b.nr"}},
	"schedules": {"yearly": {"cron": "0 0 1 1 *", "call": "bill"}}}`

func (m *member) createOnce(group, nodes string) {
	m.must("POST", "/v1/groups", fmt.Sprintf(`{"name": %q, "nodes": [%s]}`, group, nodes))
	m.must("PUT", "/v1/groups/"+group+"/schema", onceSchema)
}

func TestSlowALateRetryRunsOnNoRoute(t *testing.T) { simulate(t, testALateRetryRunsOnNoRoute) }

func testALateRetryRunsOnNoRoute(t *testing.T) {
	const group, bill = "/v1/groups/shop", `{"procedure": "bill"}`
	m := cluster(t, 1, 0, fastTicks)[0]
	m.createOnce("shop", `"n1"`)
	m.createOnce("other", `"n1"`)
	m.must("PUT", group+"/settings", `{"key_retention": "1m"}`)
	requests := []struct{ id, path, body string }{
		{"procedure", "/transactions", bill},
		{"sql", "/execute", `{"statements": [{"sql": "insert into bills (nr) values (100)"}]}`},
		{"across", "/transactions", `{"parts": [{"group": "shop", "procedure": "bill"}, {"group": "other", "procedure": "bill"}]}`},
		{"operation", "/topics/mail", `{"value": 1}`},
	}
	send := func(id, path, body string) reply {
		return m.send("POST", group+path, body, "Content-Type: application/json", "Idempotency-Key: "+id)
	}
	m.must("POST", group+"/topics/mail", `{"id": "m1", "value": 1}`)
	m.refuses("POST", group+"/topics/mail", `{"id": "m1", "value": 2}`, 422, "idempotency_key_reused", "another message")
	for _, r := range requests {
		send(r.id, r.path, r.body).is(200)
	}
	for _, r := range requests {
		m.answerHas("", group+"/transactions/"+r.id, `"code":"id_used"`)
	}
	rows := m.must("POST", group+"/sql", `{"sql": "select count(*) from bills"}`)
	wantParts(t, rows, "[[3]]")

	for _, r := range requests {
		send(r.id, r.path, r.body).is(422, `"code":"id_used"`, `"outcome":"unknown"`, `"retryable":false`, "Nothing ran now")
	}
	send("procedure", "/transactions", `{"procedure": "gone"}`).is(422, `"code":"id_used"`)
	m.send("POST", group+"/transactions", `{"id": "procedure", "procedure": "bill"}`+"\n", "Content-Type: application/x-ndjson").is(200, `"code":"id_used"`)
	awaits(t, "the message's id has ended", func() bool {
		_, text := m.as("", "POST", group+"/topics/mail", `{"id": "m1", "value": 1}`)
		return strings.Contains(text, `"code":"message_id_used"`)
	})
	wantParts(t, m.must("POST", group+"/sql", `{"sql": "select count(*) from bills"}`), "[[3]]")
	wantParts(t, m.must("POST", "/v1/groups/other/sql", `{"sql": "select count(*) from bills"}`), "[[1]]")
	wantParts(t, m.must("POST", group+"/erasure", ""), `"keeps_id_hashes":true`)

	wantParts(t, m.must("PUT", group+"/settings", `{"used_ids": "forget"}`), `"used_ids":"forget"`)
	m.answerHas("", group+"/transactions/procedure", `"code":"unknown_transaction"`)
	send("procedure", "/transactions", bill).is(200)
}

func TestAnUploadDoesNotBeginUnderALateID(t *testing.T) {
	simulate(t, func(t *testing.T) {
		m := cluster(t, 1, 0)[0]
		m.createOnce("shop", `"n1"`)
		const made, late = 1_800_000_000, 1_800_000_000 + 2*24*3600
		put := func(name string, clock int, body string, headers ...string) reply {
			key := fmt.Sprintf("Idempotency-Key: c-%d-AbCdEfGhIjKlMnO%s", made, name)
			return m.send("PUT", "/v1/groups/shop/files/"+name, body, append(headers, key, fmt.Sprint("Lockstep-Clock: ", clock))...)
		}
		put("a", late, "abc").is(422, `"code":"id_expired"`)
		put("a", late, "abc", "Content-Range: bytes 0-2/6").is(422, `"code":"id_expired"`)

		put("b", made, "abc", "Content-Range: bytes 0-2/6").is(202)
		put("b", late, "def", "Content-Range: bytes 3-5/6").is(201)

		put("c", made, "abc").is(201)
		put("c", late, "abc").is(201) // its outcome is still there
	})
}

func TestARetryFindsItsOutcomeUnderAnotherName(t *testing.T) {
	simulate(t, testARetryFindsItsOutcomeUnderAnotherName)
}

func testARetryFindsItsOutcomeUnderAnotherName(t *testing.T) {
	const json, lines = "application/json", "application/x-ndjson"
	m := cluster(t, 1, 0)[0]
	m.createOnce("shop", `"n1"`)
	m.must("PUT", "/v1/groups/shop/topics/mail/consumers/work", `{"lease": "1h"}`)
	requests := []struct{ path, kind, body string }{
		{"/transactions", json, `{"procedure": "bill"}`},
		{"/execute", json, `{"statements": [{"sql": "insert into bills (nr) values (100)"}]}`},
		{"/execute", json, `{"statements": [{"sql": "update bills set n = n + 1"}]}`},
		{"/topics/mail", json, `{"value": 1}`},
		{"/topics/mail", lines, `{"value": 2}` + "\n"},
		{"/topics/mail/consumers/work/receive", json, "{}"},
		{"/schedules/yearly/pause", json, ""},
	}
	sendAll := func(group string) {
		for i, r := range requests {
			m.send("POST", "/v1/groups/"+group+r.path, r.body, "Content-Type: "+r.kind, fmt.Sprint("Idempotency-Key: k", i)).is(200)
		}
	}
	sendAll("shop")
	m.restore("/v1/groups/fork/restore?history=true&from=shop", nil)
	m.restore("/v1/groups/back/restore", []byte(m.must("GET", "/v1/groups/fork/export?from=now", "")))
	m.must("PUT", "/v1/groups/back/schema?breaks=allow", strings.Replace(onceSchema, `"n": {"type"`, `"count": {"renamed_from": "n", "type"`, 1))
	for _, group := range []string{"fork", "back"} {
		sendAll(group)
		path := "/v1/groups/" + group
		wantParts(t, m.must("POST", path+"/sql", `{"sql": "select count(*) from bills"}`), "[[2]]")
		m.send("POST", path+"/topics/mail", `{"value": 3}`, "Content-Type: "+json, "Idempotency-Key: k3").is(422, "idempotency_key_reused")
	}
	wantParts(t, m.must("POST", "/v1/groups/fork/sql", `{"sql": "select sum(n) from bills"}`), "[[2]]")
}

func TestSlowARecoveryRepeatsNothing(t *testing.T) { simulate(t, testARecoveryRepeatsNothing) }

func testARecoveryRepeatsNothing(t *testing.T) {
	nodes := three(t)
	n1 := nodes[0]
	cases := []struct{ group, choices, number, paused string }{
		{"safe", "", `"result":1000002`, `"paused":true`},
		{"chosen", `, "resume": true, "keep_sequences": true`, `"result":2}`, `"paused":false`},
	}
	for _, c := range cases {
		n1.createOnce(c.group, `"n1", "n2", "n3"`)
		n1.must("POST", "/v1/groups/"+c.group+"/transactions", `{"procedure": "bill"}`)
		n1.must("GET", "/v1/groups/"+c.group+"/tables/bills/rows", "") // so n1 has it
	}
	n1.grant("", "app", "writer")
	nodes[1].crash()
	nodes[2].crash()
	n1.untilStatus("the catalog has no majority", func(s *api.ClusterStatus) bool { return s.Catalog.Status == api.HealthNoQuorum })

	plan := n1.plan("system")
	n1.refuses("POST", "/v1/groups/system/recover", fmt.Sprintf(`{"token": %q}`, plan.Token), 422, "invalid", "--revive-access")
	n1.recoverCatalog()
	for _, c := range cases {
		path := "/v1/groups/" + c.group
		n1.answerHas("", path+"/recover", `"token"`)
		n1.must("POST", path+"/recover", fmt.Sprintf(`{"token": %q%s}`, n1.plan(c.group).Token, c.choices))
		wantParts(t, n1.must("POST", path+"/transactions", `{"procedure": "bill"}`), c.number)
		wantParts(t, n1.must("GET", path+"/timers", ""), c.paused)
	}
}

func TestSlowAFailoverRepeatsNoNumber(t *testing.T) { simulate(t, testAFailoverRepeatsNoNumber) }

func testAFailoverRepeatsNoNumber(t *testing.T) {
	const path, bill = "/v1/groups/bank", `{"procedure": "bill"}`
	east, west := sites(t, 3)
	n1, n4 := east[0], west[0]
	n1.must("PUT", path+"/schema?drops=allow&breaks=allow", onceSchema)
	wantParts(t, n1.must("POST", path+"/transactions", bill), `"result":1}`)
	each(west, func(m *member) { m.answerHas("", path+"/tables/bills/rows?consistency=local", `"nr":1`) })
	each(west, (*member).crash)
	wantParts(t, n1.must("POST", path+"/transactions", bill), `"result":2}`)
	each(east, (*member).crash)
	each(west, (*member).start)
	n4.failover("west")
	wantParts(t, n4.must("POST", path+"/transactions", bill), `"result":1000002}`)
}
