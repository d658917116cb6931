package node_test

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/router/node"
)

const (
	tenants       = "/v1/groups/tenants"
	tenantsSchema = `{"functions": {"voucher": {"expr": "'4711'"}}, "topics": {"news": {}},
		"tables": {"notes": {"key": ["id"], "columns": {"id": {"type": "int", "sequence": true}}}},
		"procedures": {"add": {"steps": [{"insert": {"table": "notes", "row": {}}}]},
			"put": {"params": {"id": "int"}, "steps": [{"insert": {"table": "notes", "row": {"id": "params.id"}}}]},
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
	wantParts(t, m.must("PUT", "/v1/roles/tenant", tenantRole), "can evaluate all functions", "can use up the sequence of notes", "needs language 8")
	m.wantAnswers("", [][4]string{
		{"PUT", "/v1/roles/f", `{"role": "f", "functions": ["*"]}`, "lockstep cluster format 8"},
		{"PUT", "/v1/roles/f", `{"role": "f", "call": ["put"]}`, "can use up the sequence of notes"},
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

func TestRightsCoverPrivateCallsErrorsAndTheAuditLog(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 0)[0]
	m.must("POST", "/v1/groups", `{"name": "tenants", "nodes": ["n1"]}`)
	m.must("PUT", "/v1/roles/tenant", tenantRole)
	const escape, send, worker = "procedures.soon.steps[0]: erase will run as the group", tenants + "/transactions", tenants + "/topics/news/consumers/w"
	m.wantAnswers("", [][4]string{{"PUT", tenants + "/schema", tenantsSchema, escape}, {"PUT", "/v1/roles/tenant", tenantRole, escape}})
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
		t.Errorf("after following the warning: %s", text)
	}
	awaitsAll(t, []*member{m}, "one record for each run, import, barrier and cancelled upload", func(m *member) bool {
		_, text := m.as(tokens["admin"], "GET", "/v1/audit", "")
		return strings.Count(text, "touch over notes") == 2 && strings.Count(text, "post import") == 3 && strings.Contains(text, "post barrier") && strings.Contains(text, "delete upload")
	})
}
