package node_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"lockstep/router/api"
	"lockstep/router/mirror"
	"lockstep/router/node"
	"lockstep/router/testkit/postgres"
	"lockstep/txlog/testkit/wait"
)

const reportsTask = `{"group": "bank", "role": "reader", "mirror": {"target": "warehouse"%s}}`

func (m *member) awaitMirror(what string, is func(api.MirrorStatus) bool) api.MirrorStatus {
	m.t.Helper()
	return wait.Until(m.t, "the mirror "+what, func() (s api.MirrorStatus, ok bool) {
		if all := m.status().Mirrors; len(all) == 1 {
			s = all[0]
		}
		return s, is(s)
	})
}

func inPhase(phase string) func(api.MirrorStatus) bool {
	return func(s api.MirrorStatus) bool { return s.Phase == phase }
}

func TestSlowAMirrorIsATask(t *testing.T) {
	t.Parallel()
	pg := postgres.ForTest(t)
	nodes := cluster(t, 4, 3, func(cfg *node.Config) {
		if cfg.Name != "n1" {
			cfg.MirrorTargets = map[string]string{"warehouse": strings.Replace(pg.URL("postgres", "postgres"), "@", ":hunter2@", 1)}
		}
	})
	m := &mirrored{member: nodes[3], group: "bank", pg: pg}
	const ids = "SELECT string_agg(id, '' ORDER BY id) FROM bank.accounts"
	m.openAccount("a")
	m.denies("PUT", "/v1/tasks/reports", `{"group": "bank", "role": "reader", "mirror": {"target": "postgres://u:p@db/x"}}`, "not an address")
	wait.Until(t, "n1 learns of the target from the others", func() (string, bool) {
		status, text := nodes[0].as("", "PUT", "/v1/tasks/reports", fmt.Sprintf(reportsTask, ""))
		return text, status/100 == 2
	})
	m.denies("PUT", "/v1/tasks/second", fmt.Sprintf(reportsTask, ""), "the mirror reports writes to the schema bank")
	first := m.awaitMirror("follows", inPhase(mirror.Following))
	m.gets(ids, "a")
	if text := m.must("POST", "/v1/tasks/reports/verify", ""); first.Node == "n1" || !strings.Contains(text, `"equal":true`) {
		t.Errorf("the mirror on %s is verified as %s", first.Node, text)
	}

	holder := nodes[slices.IndexFunc(nodes, func(n *member) bool { return n.cfg.Name == first.Node })]
	holder.crash()
	wait.Until(t, "another node verifies the mirror", func() (string, bool) {
		status, text := nodes[0].as("", "POST", "/v1/tasks/reports/verify", "")
		if status != 200 && status != 503 && status != 504 {
			t.Fatalf("the mirror moves, and the answer doesn't say that this will pass: %s", text)
		}
		return text, status == 200
	})
	m.openAccount("b")
	m.gets(ids, "ab")
	holder.start()

	// A row that PostgreSQL can't hold shows in the status and the metrics, but its key is only for admins.
	m.put("accounts", `"id": "'secret'", "owner": "'\\u0000'", "balance": "0"`)
	m.awaitMirror("stops", inPhase(mirror.Stopped))
	status, metrics := m.must("GET", "/v1/status", ""), m.must("GET", "/metrics", "")
	if !strings.Contains(status, "the mirror reports of bank fails: table accounts, column owner") || strings.Count(status, "secret") != 1 || strings.Contains(status, "hunter2") {
		t.Errorf("the status is %s", status)
	}
	if !strings.Contains(metrics, `lockstep_mirror_failing{group="bank",mirror="reports"} 1`) || !strings.Contains(metrics, `lockstep_mirror_delay_seconds{group="bank"`) {
		t.Error("the metrics lack the mirror")
	}
	awaits(t, "the log has the error", func() bool { return strings.Contains(m.must("GET", "/v1/tasks/reports/logs", ""), "NUL") })
	if text := m.must("GET", "/v1/tasks/reports/logs", ""); strings.Contains(text, "secret") {
		t.Errorf("the log, which operators read, is %s", text)
	}
	m.write(`{"delete": {"table": "accounts", "key": ["'secret'"]}}`, "")
	m.awaitMirror("goes on by itself", inPhase(mirror.Following))

	m.must("PUT", "/v1/tasks/reports", fmt.Sprintf(reportsTask, `, "paused": true`))
	m.awaitMirror("pauses", inPhase(api.MirrorPaused))
	m.openAccount("c")
	m.must("POST", "/v1/tasks/reports/verify", "")
	m.has(ids, "ab")
	m.must("PUT", "/v1/tasks/reports", fmt.Sprintf(reportsTask, ""))
	m.gets(ids, "abc")

	// A fork gets no mirror. A group that takes the original's place makes the mirror wait.
	recording := m.must("GET", "/v1/groups/bank/export", "")
	m.restore("/v1/groups/fork/restore", []byte(recording))
	m.openAccount("d")
	m.gets(ids, "abcd")
	m.must("DELETE", "/v1/groups/bank", "")
	m.restore("/v1/groups/bank/restore", []byte(recording))
	m.must("PUT", "/v1/tasks/reports", fmt.Sprintf(reportsTask, ""))
	waiting := m.awaitMirror("waits", func(s api.MirrorStatus) bool { return s.WaitsFor != "" })
	m.has(ids, "abcd")
	m.must("PUT", "/v1/tasks/reports", fmt.Sprintf(reportsTask, fmt.Sprintf(`, "reload": %q`, waiting.WaitsFor)))
	m.gets(ids, "abc")

	// The last report of a lost holder doesn't count. No other node has both a copy and the target.
	m.must("POST", "/v1/groups", `{"name": "far", "nodes": ["n4"]}`)
	m.must("DELETE", "/v1/tasks/reports", "")
	m.must("PUT", "/v1/tasks/reports", `{"group": "far", "role": "reader", "mirror": {"target": "warehouse"}}`)
	nodes[0].awaitMirror("follows on n4", func(s api.MirrorStatus) bool {
		return s.Node == "n4" && s.Group == "far" && s.Phase == mirror.Following
	})
	m.group = "far" // it had no schema when its mirror began
	m.apply(people)
	m.put("people", `"id": "1", "name": "'Ann'", "zip": "1"`)
	m.gets("SELECT name FROM far.people", "Ann")
	m.crash()
	nodes[0].awaitMirror("has no node", inPhase(api.MirrorVacant))
}

func TestSlowAMirrorNeedsItsRights(t *testing.T) {
	t.Parallel()
	pg := postgres.ForTest(t)
	n := cluster(t, 1, 1, func(cfg *node.Config) {
		cfg.MirrorTargets = map[string]string{"warehouse": pg.URL("postgres", "postgres")}
	})[0]
	m := &mirrored{member: n, group: "bank", pg: pg}
	m.openAccount("a")
	role := func(by, read string) {
		t.Helper()
		if status, text := m.as(by, "PUT", "/v1/roles/narrow", "role: narrow\ngroup: bank\nread: ["+read+"]"); status/100 != 2 {
			t.Fatal(status, text)
		}
	}
	role("", `{table: accounts}, {table: savings, when: "row.id == 1"}`)
	admin, operator, narrow := m.grant("", "ann", "admin"), m.grant("", "bo", "operator"), m.grant("", "cy", "narrow")
	m.enableAuthentication(admin)

	m.useToken(narrow)
	m.stops(m.mirror(), "name its tables with --tables", "row conditions")
	m.stops(m.mirror(onlyTable("savings")), "row conditions")
	role(admin, `{table: accounts}, {table: savings}`)
	awaits(t, "the role has both tables", func() bool {
		status, _ := m.as(narrow, "GET", "/v1/groups/bank/changes?follow=false&tables=savings", "")
		return status == 200
	})
	counted, loads := countLoads()
	it, _ := m.follow(onlyTable("accounts"), counted)
	m.has("SELECT string_agg(tablename, ' ' ORDER BY tablename) FROM pg_tables WHERE schemaname = 'm'", "_lockstep_mirror _lockstep_tables accounts")

	// The feed ends when the role loses any table. If that isn't mirrored, the mirror only connects again.
	role(admin, `{table: accounts}`)
	wait.Until(t, "the feed ends", func() (mirror.Status, bool) { return it.Status(), it.Status().Error != "" || loads() > 1 })
	m.answers(admin, "POST", "/v1/groups/bank/transactions", `{"steps": [{"update": {"table": "accounts", "key": ["'a'"], "set": {"balance": "7"}}}]}`, 200)
	if m.gets("SELECT balance FROM m.accounts", "7"); loads() != 1 {
		t.Errorf("the tables were loaded %d times", loads())
	}

	role(admin, `{table: accounts, when: "row.owner == 'x'"}, {table: savings}`)
	wait.Until(t, "the mirror stops", func() (mirror.Status, bool) {
		return it.Status(), it.Status().Phase == mirror.Stopped && strings.Contains(it.Status().Error, "row conditions")
	})
	m.sql("UPDATE m._lockstep_mirror SET history = 'former'") // a reload must not take the table for dropped either
	m.stops(m.mirror(onlyTable("accounts"), func(cfg *mirror.Config) { cfg.Reload = mirror.PresentHistory }), "may no longer read all rows of accounts")
	m.has("SELECT id FROM m.accounts", "a")

	if status, text := m.as(operator, "PUT", "/v1/tasks/reports", fmt.Sprintf(reportsTask, "")); status != 403 {
		t.Errorf("an operator creates a mirror: %d %s", status, text)
	}
	if status, text := m.as(admin, "PUT", "/v1/tasks/reports", fmt.Sprintf(reportsTask, "")); status != 201 {
		t.Fatal(status, text)
	}
	m.gets("SELECT id FROM bank.accounts", "a")
	if status, text := m.as(operator, "POST", "/v1/tasks/reports/verify", ""); status != 403 {
		t.Errorf("an operator gets the keys of rows: %d %s", status, text)
	}
	if status, text := m.as(admin, "POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "secret", "owner": "\u0000", "balance": 0}}`); status != 200 {
		t.Fatal(status, text)
	}
	awaits(t, "an admin sees the row", func() bool { _, text := m.as(admin, "GET", "/v1/status", ""); return strings.Contains(text, "secret") })
	if _, text := m.as(operator, "GET", "/v1/status", ""); strings.Contains(text, "secret") || !strings.Contains(text, "NUL") {
		t.Errorf("an operator sees %s", text)
	}

	// PostgreSQL quotes a value.
	m.sql("CREATE INDEX ON bank.accounts ((owner::int)) WHERE id <> 'a'")
	m.answers(admin, "POST", "/v1/groups/bank/transactions", `{"steps": [{"update": {"table": "accounts", "key": ["'secret'"], "set": {"owner": "'secret name'"}}}]}`, 200)
	awaits(t, "an admin sees the value", func() bool {
		_, text := m.as(admin, "GET", "/v1/status", "")
		return strings.Contains(text, "secret name")
	})
	for _, path := range []string{"/v1/status", "/v1/tasks/reports/logs"} {
		if text := wait.Until(t, path+" has the error", func() (string, bool) {
			_, text := m.as(operator, "GET", path, "")
			return text, strings.Contains(text, "22P02")
		}); strings.Contains(text, "secret") {
			t.Errorf("an operator sees %s", text)
		}
	}
}
