package node_test

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"lockstep/engine"
	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/txlog/testkit/wait"
)

const (
	tenants       = "/v1/groups/tenants"
	tenantsSchema = `{"functions": {"voucher": {"expr": "'4711'"}}, "topics": {"news": {}},
		"tables": {"notes": {"key": ["id"], "columns": {"id": {"type": "int", "sequence": true}}}},
		"procedures": {"add": {"steps": [{"insert": {"table": "notes", "row": {}}}]},
			"put": {"params": {"id": "int"}, "steps": [{"insert": {"table": "notes", "row": {"id": "params.id"}}}]},
			"hidden": {"private": true, "params": {"id": "int"}, "steps": [{"call": {"procedure": "put", "params": {"id": "params.id"}}}]},
			"plan": {"params": {"id": "int"}, "steps": [{"later": {"id": "'p'", "at": "tx.now", "call": "hidden", "params": {"id": "params.id"}}}]},
			"touch": {"params": {"id": "int"}, "steps": []},
			"erase": {"private": true, "params": {"why": "string"}, "steps": [{"require": {"code": "no", "expr": "false", "message": "params.why"}}, {"delete": {"table": "notes", "key": [1]}}]},
			"soon": {"params": {"why": "string"}, "steps": [{"later": {"id": "'e'", "in": "0s", "call": "erase", "params": {"why": "params.why"}}}]}}}`
	tenantRole = `{"role": "tenant", "group": "tenants", "write": [{"table": "notes", "when": "row.id > 1"}], "call": [{"procedure": "soon", "rows": {"notes": "row.id > 1"}}]}`
)

func TestRolesAreWarnedOfWhatFormat7Permits(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 0, func(cfg *node.Config) { node.KnowFormat(cfg, engine.FormatGuards) })[0]
	m.must("POST", "/v1/groups", `{"name": "tenants", "nodes": ["n1"]}`)
	m.must("PUT", tenants+"/schema", tenantsSchema)
	m.answers("", "PUT", "/v1/roles/tenant", tenantRole, 422, "erase will run as the group", "needs language 8")
	withoutRows := strings.Replace(tenantRole, `"rows": {"notes": "row.id > 1"}`, `"when": "true"`, 1)
	wantParts(t, m.must("PUT", "/v1/roles/tenant", withoutRows), "can evaluate all functions", "can use up the sequence of notes")
	m.wantAnswers("", [][4]string{
		{"PUT", "/v1/roles/f", `{"role": "f", "functions": ["*"]}`, "lockstep cluster format 8"},
		{"PUT", "/v1/roles/f", `{"role": "f", "call": ["put"]}`, "can use up the sequence of notes"},
		{"PUT", "/v1/roles/f", `{"role": "f", "call": ["plan"]}`, "can use up the sequence of notes"},
		{"PUT", tenants + "/schema", strings.Replace(tenantsSchema, `"in":`, `"run_as": "caller", "in":`, 1), "--language 8"},
	})
	if text := m.must("PUT", "/v1/roles/f", `{"role": "f", "call": [{"procedure": "add", "rows": {"notes": "true"}}]}`); strings.Contains(text, "sequence") {
		t.Errorf("a procedure that only draws numbers: %s", text)
	}
	admin := m.grant("", "root", "admin")
	m.as(admin, "PUT", "/v1/auth", `{"enabled": true}`)
	m.wantAnswers(admin, [][4]string{
		{"PUT", tenants + "/schema", strings.Replace(tenantsSchema, "0s", "1s", 1), "procedures.soon.steps[0]: a writer can forget or replace"},
		{"GET", tenants + "/rights?role=tenant", "", `"name":"voucher","action":"evaluate","extent":"always"`},
	})
}

func TestARoleKeepsItsFunctionsThroughTheSwitchToFormat8(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 0, func(cfg *node.Config) { node.KnowFormat(cfg, engine.FormatGuards) })[0]
	m.must("POST", "/v1/groups", `{"name": "tenants", "nodes": ["n1"]}`)
	m.must("PUT", tenants+"/schema", tenantsSchema)
	put := func(name, functions string) string {
		return m.must("PUT", "/v1/roles/"+name, fmt.Sprintf(`{"role": %q, "write": ["notes"], "functions": [%s]}`, name, functions))
	}
	put("keeps", "")
	wantParts(t, put("keeps", `"voucher"`), `"changed":true`)
	wantParts(t, put("keeps", `"voucher"`), `"changed":false`)
	wantParts(t, m.must("GET", "/v1/roles/keeps", ""), "voucher")
	put("loses", `"voucher"`)
	put("loses", "")
	admin, keeps, loses := m.grant("", "root", "admin"), m.grant("", "ann", "keeps"), m.grant("", "bob", "loses")
	m.as(admin, "PUT", "/v1/auth", `{"enabled": true}`)
	m.stop()
	node.KnowFormat(&m.cfg, 0)
	m.start()
	m.awaitReady()
	if roles := m.LoggedRoles("tenants"); len(roles) != 2 || strings.Contains(fmt.Sprint(roles), "functions") {
		t.Errorf("older versions can't read %s", roles)
	}

	const steps = `{"steps": [{"insert": {"table": "notes", "row": {}}}], "return": "voucher()"}`
	evaluate := [][4]string{{"POST", tenants + "/transactions", steps, `"result":"4711"`}}
	m.wantAnswers(loses, evaluate)
	var switched atomic.Bool
	var callers sync.WaitGroup
	for range 4 {
		callers.Go(func() {
			for !switched.Load() && !t.Failed() {
				m.wantAnswers(keeps, evaluate)
			}
		})
	}
	m.wantAnswers(admin, [][4]string{{"PUT", "/v1/format", `{"version": 8}`, `"version":8`}})
	switched.Store(true)
	callers.Wait()
	m.wantAnswers(keeps, evaluate)
	m.wantAnswers(loses, [][4]string{{"POST", tenants + "/transactions", steps, "functions: [voucher]"}})
}

func TestRightsCoverPrivateCallsErrorsAndTheAuditLog(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 0)[0]
	m.must("POST", "/v1/groups", `{"name": "tenants", "nodes": ["n1"]}`)
	m.must("PUT", "/v1/roles/tenant", tenantRole)
	const escape, send, worker = "procedures.soon.steps[0]: erase will run as the group", tenants + "/transactions", tenants + "/topics/news/consumers/w"
	m.answers("", "PUT", tenants+"/schema", tenantsSchema, 422, escape)
	m.must("PUT", tenants+"/schema", strings.Replace(tenantsSchema, `"in":`, `"run_as": "group", "in":`, 1))
	tokens := map[string]string{}
	for _, role := range []string{"admin", "operator", "writer", "tenant"} {
		tokens[role] = m.grant("", "the-"+role, role)
	}
	m.must("POST", send, `{"procedure": "soon", "params": {"why": "secret"}}`)
	m.must("PUT", worker, `{}`)
	m.must("POST", tenants+"/topics/news", `{"value": 1}`)
	_, receipt, _ := strings.Cut(m.must("POST", worker+"/receive", `{}`), `"receipt":"`)
	receipt, _, _ = strings.Cut(receipt, `"`)
	m.must("POST", worker+"/retry", fmt.Sprintf(`{"receipts": [%q], "reason": "secret"}`, receipt))
	awaitsAll(t, []*member{m}, "the failure", func(m *member) bool { return strings.Contains(m.must("GET", tenants+"/later/e", ""), "failed") })
	m.as(tokens["admin"], "PUT", "/v1/auth", `{"enabled": true}`)

	for _, path := range []string{tenants + "/later", tenants + "/later/e", worker} {
		for role, sees := range map[string]bool{"operator": false, "writer": true} {
			if status, text := m.as(tokens[role], "GET", path, ""); status != 200 || strings.Contains(text, "secret") != sees {
				t.Errorf("the %s sees %s", role, text)
			}
		}
	}
	const forget = `{"steps": [{"forget": {"id": "'e'"}}]}`
	m.wantAnswers(tokens["writer"], [][4]string{{"POST", send, forget, "is private"}})
	m.wantAnswers(tokens["tenant"], [][4]string{
		{"POST", tenants + "/query", `{"steps": [], "return": "voucher()"}`, "functions: [voucher]"},
		{"POST", tenants + "/query", `{"steps": [], "return": "vouchers()"}`, `unknown function vouchers"`},
		{"POST", tenants + "/query", `{"steps": [], "return": "sizes('')"}`, "did you mean size?"},
	})
	const run = `{"procedure": "touch", "over": {"table": "notes", "run": %d, "rows": 1}}`
	m.wantAnswers(tokens["admin"], [][4]string{
		{"POST", send, forget, "committed"},
		{"POST", send, `{"import": {"table": "notes", "columns": ["id"], "rows": [[1], [2], [3]]}}`, `"inserted":3`},
		{"POST", send, `{"import": {"table": "notes", "columns": ["id"], "rows": [[4]]}}`, `"inserted":1`},
		{"POST", send, `{"import": {"table": "notes", "id": "f", "from": 0, "to": 1, "rows": [{}]}}`, `"inserted":1`},
		{"POST", send, `{"import": {"table": "notes", "id": "f", "from": 1, "to": 2, "done": true, "rows": [{}]}}`, `"inserted":1`},
		{"POST", send, `{"parts": [{"group": "tenants", "barrier": true}]}`, "committed"},
		{"GET", tenants + "/rights?role=tenant", "", `"name":"voucher","action":"evaluate","extent":"never"`},
		{"POST", send, fmt.Sprintf(run, 1), "committed"},
		{"POST", send, fmt.Sprintf(run, 1), "committed"},
		{"POST", send, fmt.Sprintf(run, 2), "committed"},
		{"DELETE", tenants + "/uploads/a?id=k&owner=the-writer", "", ""},
		{"PUT", "/v1/roles/tenant", `{"functions": ["voucher"], ` + tenantRole[1:], `"changed":true`},
	})
	m.wantAnswers(tokens["tenant"], [][4]string{{"POST", tenants + "/query", `{"steps": [], "return": "voucher()"}`, "4711"}})
	if status, text := m.as(tokens["admin"], "PUT", tenants+"/schema", strings.Replace(tenantsSchema, `"in":`, `"run_as": "caller", "in":`, 1)); status != 200 || strings.Contains(text, "warnings") {
		t.Errorf("with the rights of the caller: %s", text)
	}
	awaitsAll(t, []*member{m}, "one record for each run, import, barrier and cancelled upload", func(m *member) bool {
		_, text := m.as(tokens["admin"], "GET", "/v1/audit", "")
		return strings.Count(text, "touch over notes") == 2 && strings.Count(text, "post import") == 3 && strings.Contains(text, "post barrier") && strings.Contains(text, "delete upload")
	})
}

// answerLacks checks that a caller gets an answer without a text.
func (m *member) answerLacks(token, path, text string) {
	m.t.Helper()
	if status, got := m.as(token, "GET", path, ""); status != 200 || strings.Contains(got, text) {
		m.t.Errorf("GET %s: %d %s, want 200 without %q", path, status, got, text)
	}
}

func TestAdminsSeeABrokenRole(t *testing.T) {
	t.Parallel()
	const schema, reader = "/v1/groups/g/schema", "{role: reading, group: g, read: [accounts]}"
	m, token := guardedNode(t, engine.FormatGuards, accountsSchema("accounts: {…}", "accounts"))
	admin := m.expecter(token)
	admin("PUT", "/v1/roles/reading", reader, 201)
	admin("PUT", schema, accountsSchema("savings: {…, renamed_from: accounts}", "savings"), 200)
	admin("PUT", schema, accountsSchema("savings: {…}", "savings"), 200)
	m.answerHas(token, "/v1/status", `the role reading is broken in g: read[0]: the group's schema has no table`)
	admin("PUT", schema, accountsSchema("savings: {…}, accounts: {…}", "savings"), 200)
	m.answerHas(token, "/v1/status", "write savings for the former one, or run lockstep role apply --rebind for the present one")
	admin("GET", "/v1/roles", "", 200, `"broken":{"reading":["g"]}`, "meant another table")
	m.answerLacks(m.grant(token, "ops", "operator", "admin@g"), "/v1/status", "broken")

	admin("PUT", "/v1/roles/reading?rebind=true", reader, 200)
	m.answerLacks(token, "/v1/roles", "broken")
	m.answerLacks(token, "/v1/status", "broken")

	for i := range 10 {
		admin("PUT", fmt.Sprint("/v1/roles/r", i), fmt.Sprintf("{role: r%d, group: h, read: [gone]}", i), 201)
	}
	admin("POST", "/v1/groups", `{"name": "h", "nodes": ["n1"]}`, 201)
	admin("PUT", "/v1/groups/h/schema", accountsSchema("accounts: {…}", "accounts"), 201)
	m.answerHas(token, "/v1/roles", "the group h has 10 broken roles")
	m.answerLacks(token, "/v1/roles", "broken in g")
}

func TestAdminsSeeARoleThatNeedsALaterLanguage(t *testing.T) {
	t.Parallel()
	const act = "procedures: {act: {steps: [{let: {n: 1}}]}}"
	for format, why := range map[uint32]string{engine.FormatGuards - 1: "language version 5", engine.FormatGuards: `no topic \"news\"`} {
		m, token := guardedNode(t, format, act)
		admin := m.expecter(token)
		admin("PUT", "/v1/roles/later", "{role: later, group: old, call: [act], append: [news]}", 201)
		admin("POST", "/v1/groups", `{"name": "old", "nodes": ["n1"]}`, 201)
		admin("PUT", "/v1/groups/old/schema", act, 201)
		admin("PUT", "/v1/groups/old/schema?language=4", act, 200)
		m.answerHas(token, "/v1/roles", "lockstep schema upgrade old")
		admin("GET", "/v1/status", "", 200, "the role later is broken in old: append[0]: ", why)
	}
}

func TestStatusTellsHoldsWithOneIDApart(t *testing.T) {
	t.Parallel()
	m, token := guardedNode(t, engine.FormatGuards, accountsSchema("accounts: {…}", "accounts"))
	for owner, hold := range map[string]string{"ann": "2m", "bob": "4m"} {
		m.expecter(m.grant(token, owner, "writer"))("POST", "/v1/groups/g/transactions",
			`{"id": "same", "hold": "`+hold+`", "parts": [{"group": "g", "steps": [{"scan": {"table": "accounts", "as": "all"}}]}]}`, 202)
	}
	operator := m.grant(token, "ops", "operator@g")
	awaits(t, "each hold has its owner and its own end", func() bool {
		var s api.ClusterStatus
		_, text := m.as(operator, "GET", "/v1/status", "")
		minutes := map[string]int{}
		decode(t, text, &s)
		for _, d := range s.InDoubt {
			minutes[d.Owner] = int(d.Expires.Sub(d.Since).Minutes() + 0.5)
		}
		return minutes["ann"] == 2 && minutes["bob"] == 4
	})
	reader := m.grant(token, "eve", "reader")
	m.answerHas(reader, "/v1/status", `"id":"same"`)
	m.answerLacks(reader, "/v1/status", `"owner"`)
}

func TestRefusalsListOnlyTheNamesOfANarrowRole(t *testing.T) {
	t.Parallel()
	nodes := cluster(t, 2, 1)
	m := nodes[0]
	m.must("POST", "/v1/groups", `{"name": "clinic", "nodes": ["n1"]}`)
	m.must("POST", "/v1/groups", `{"name": "clinic-desk", "nodes": ["n2"]}`)
	m.must("PUT", "/v1/groups/clinic-desk/schema", `{topics: {admitted: {}}, tables: {visits: {key: [id], columns: {id: {type: int}}}}, procedures: {admit: {steps: [{let: {a: 1}}]}}}`)
	m.must("PUT", "/v1/groups/clinic/schema", `
tables: {visits: {key: [id], columns: {id: {type: int}}}, salaries: {key: [id], columns: {id: {type: int}}}}
topics: {admitted: {}, dismissed: {}}
procedures: {admit: {steps: [{let: {a: 1}}]}, dismiss: {steps: [{let: {a: 1}}]}}`)
	m.must("PUT", "/v1/roles/nurse", `{"role": "nurse", "group": "clinic*", "call": ["admit"], "read": ["visits", {"topic": "admitted"}]}`)
	root, nurse := m.grant("", "root", "admin"), m.grant("", "nina", "nurse")
	m.expecter(root)("PUT", "/v1/auth", `{"enabled": true}`, 200)
	const clinic, lines = "/v1/groups/clinic", "Content-Type: application/x-ndjson"
	for token, narrow := range map[string]bool{root: false, nurse: true, m.session(root, `{"role": "nurse"}`): true} {
		var answers []string
		for _, m := range nodes { // the second has no copy, and gets some refusals as text
			wait.Until(t, "the node has authentication and the token", func() (string, bool) {
				stranger, _ := m.as("", "GET", clinic+"/tables/visits/rows", "")
				status, text := m.as(token, "GET", clinic+"/tables/visits/rows", "")
				return text, stranger == 401 && status == 200
			})
			answers = append(answers,
				m.asWith(token, clinic+"/transactions", lines, `{"procedure": "x"}`),
				m.asWith(token, clinic+"/batch", lines, `{"transaction": {"procedure": "x"}}`))
			for _, request := range []string{
				`POST /transactions {"procedure": "x"}`,
				`POST /transactions {"steps": [{"insert": {"table": "x", "row": {"id": 1}}}]}`,
				`POST /transactions {"steps": [{"call": {"procedure": "x"}}]}`,
				`POST /transactions {"import": {"table": "x", "rows": []}}`,
				`POST /transactions {"procedure": "admit", "over": {"table": "x", "run": 1, "rows": 1}}`,
				`POST -desk/transactions {"parts": [{"group": "clinic-desk", "procedure": "admit"}, {"group": "clinic", "procedure": "x"}]}`,
				`POST /transactions {"steps": [{"ack": {"topic": "x", "receipt": "'r'"}}]}`,
				`POST /query {"procedure": "x"}`,
				`POST /sql {"sql": "select * from x"}`,
				`GET /changes?follow=false&tables=x%22y`,
				`GET /changes?follow=false&where=table==%22x%22`,
			} {
				words := append(strings.SplitN(request, " ", 3), "")
				_, answer := m.as(token, words[0], clinic+words[1], words[2])
				answers = append(answers, answer)
			}
		}
		for _, answer := range answers {
			has := func(a, b string) bool { return strings.Contains(answer, a) || strings.Contains(answer, b) }
			if !has("visits", "admit") || has("salaries", "dismiss") == narrow {
				t.Errorf("with a narrow role: %t: %s", narrow, answer)
			}
		}
	}
}
