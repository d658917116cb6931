package node_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/router/api"
)

// answerHas waits until a caller's answer contains a text.
func (m *member) answerHas(token, path, text string) {
	m.t.Helper()
	awaits(m.t, path+" has "+text, func() bool { _, got := m.as(token, "GET", path, ""); return strings.Contains(got, text) })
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
		if err := json.Unmarshal([]byte(text), &s); err != nil {
			t.Fatal(err)
		}
		for _, d := range s.InDoubt {
			minutes[d.Owner] = int(d.Expires.Sub(d.Since).Minutes() + 0.5)
		}
		return minutes["ann"] == 2 && minutes["bob"] == 4
	})
	reader := m.grant(token, "eve", "reader")
	m.answerHas(reader, "/v1/status", `"id":"same"`)
	m.answerLacks(reader, "/v1/status", `"owner"`)
}
