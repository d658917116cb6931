package node_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"lockstep/engine/entry"
	"lockstep/router/api"
	"lockstep/router/mirror"
	"lockstep/router/node"
	"lockstep/router/node/config"
	"lockstep/router/order"
	"lockstep/router/testkit/postgres"
	"lockstep/testdata/bank"
	"lockstep/txlog/testkit/wait"
)

// Each case has its own cluster, and its own schema in one PostgreSQL.
func TestSlowAMirrorTaskMeetsItsCluster(t *testing.T) {
	t.Parallel()
	pg := postgres.ForTest(t)
	for name, test := range map[string]func(*testing.T, *postgres.Server){
		"recovery": mirrorAfterRecovery, "failover": mirrorAfterFailover, "compaction": mirrorAfterCompaction, "security": mirrorWithSecurity,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, pg)
		})
	}
}

// warehouseAt gives some nodes the target.
func warehouseAt(pg *postgres.Server, names ...string) func(*node.Config) {
	return func(cfg *node.Config) {
		if slices.Contains(names, cfg.Name) {
			cfg.MirrorTargets = map[string]string{"warehouse": pg.URL("postgres", "postgres")}
		}
	}
}

func (m *mirrored) define(schema, more string) {
	m.t.Helper()
	m.must("PUT", "/v1/tasks/reports", fmt.Sprintf(`{"group": %q, "role": "reader", "mirror": {"target": "warehouse", "schema": %q%s}}`, m.group, schema, more))
}

// reloadsWithConsent checks that the mirror keeps the accounts that it had until it is resumed.
func (m *mirrored) reloadsWithConsent(schema, had, then string) {
	m.t.Helper()
	ids := "SELECT string_agg(id, ' ' ORDER BY id) FROM " + schema + ".accounts"
	m.openAccount("new")
	waiting := m.awaitMirror("waits", func(s api.MirrorStatus) bool { return s.WaitsFor != "" })
	m.has(ids, had)
	m.define(schema, fmt.Sprintf(`, "reload": %q`, waiting.WaitsFor))
	m.gets(ids, then)
	m.openAccount("z")
	m.gets(ids, then+" z")
}

// The holder has the copy that is left, so it meets the recovery while it runs.
func mirrorAfterRecovery(t *testing.T, pg *postgres.Server) {
	nodes := cluster(t, 4, 0, warehouseAt(pg, "n1"))
	m := &mirrored{member: nodes[0], group: "bank", pg: pg}
	m.must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n1", "n4"]}`)
	m.must("PUT", "/v1/groups/bank/schema", bank.Schema)
	m.openAccount("kept")
	m.define("recovered", "")
	m.gets("SELECT id FROM recovered.accounts", "kept")
	nodes[3].stop()
	m.until("no majority", func(g api.GroupStatus) bool { return g.Primary == "" })
	m.rebuild("bank")
	m.reloadsWithConsent("recovered", "kept", "kept new")
}

func mirrorAfterFailover(t *testing.T, pg *postgres.Server) {
	east, west := sites(t, 1, warehouseAt(pg, "n1", "n2"))
	m := &mirrored{member: east[0], group: "bank", pg: pg}
	m.define("moved", "")
	m.openAccount("kept")
	west[0].awaitMirror("follows", inPhase(mirror.Following))
	awaits(t, "the standby has the account", func() bool { return west[0].hasAccount("kept") })
	west[0].stop()
	m.openAccount("lost")
	m.gets("SELECT count(*) FROM moved.accounts", "2")
	m.crash()
	m.member = west[0]
	m.start()
	m.failover("west")
	m.reloadsWithConsent("moved", "kept lost", "kept new")
}

func mirrorAfterCompaction(t *testing.T, pg *postgres.Server) {
	m := &mirrored{member: cluster(t, 1, 0, warehouseAt(pg, "n1"), secondPerFeedEntry)[0], group: "g", pg: pg}
	m.must("POST", "/v1/groups", `{"name": "g", "nodes": ["n1"]}`)
	m.apply(people)
	m.put("people", `"id": "1", "name": "'Ann'", "zip": "0"`)
	m.define("late", "")
	m.gets("SELECT name FROM late.people", "Ann")
	m.sql("CREATE VIEW late.names AS SELECT name FROM late.people")
	m.define("late", `, "paused": true`)
	m.awaitMirror("pauses", inPhase(api.MirrorPaused))
	m.write(`{"delete": {"table": "people", "key": ["1"]}}`, "")
	m.outrun("late")
	m.define("late", "")
	m.gets("SELECT name FROM late.names", "Bo")
	if text := m.must("GET", "/v1/tasks/reports/logs", ""); !strings.Contains(text, "the feed no longer has the mirror's position") {
		t.Errorf("the log is %s", text)
	}
}

// outrun adds Bo until the feed has passed the mirror in a schema. It needs secondPerFeedEntry.
func (m *mirrored) outrun(schema string) {
	t := m.t
	position := m.sql("SELECT revision FROM " + schema + "._lockstep_mirror")
	awaits(t, "the feed has passed the mirror", func() bool {
		var entries sync.WaitGroup
		for range 250 {
			entries.Go(func() {
				wait.Works(t, func() error { return m.Order("g", &order.Request{Command: &entry.Feed{}}) })
			})
		}
		entries.Wait()
		m.put("people", `"id": "2", "name": "'Bo'", "zip": "0"`)
		status, _ := m.as("", "GET", "/v1/groups/g/changes?follow=false&from="+position, "")
		return status == http.StatusGone
	})
}

// Clients need a certificate and a token. The node that is asked isn't the holder.
func mirrorWithSecurity(t *testing.T, pg *postgres.Server) {
	a := newAuthority(t)
	var logs logBuffer
	n1 := cluster(t, 2, 0, warehouseAt(pg, "n2"), func(cfg *node.Config) {
		f := a.node(cfg.Name)
		cfg.Security, cfg.Log = config.Security{CACert: f.CA, Cert: f.Cert, Key: f.Key, ClientCertAuth: true}, logs.logger()
	})[0]
	m := &mirrored{member: n1, pg: pg}
	var admin struct{ Token string }
	alice := browser(t, a.client("alice"))
	until := func(method, path, body, want string) string {
		t.Helper()
		return wait.Until(t, method+" "+path+" gives "+want, func() (string, bool) {
			rs, err := roundTrip(t.Context(), alice, method, "https://"+n1.cfg.HTTP+path, strings.NewReader(body), bearer(admin.Token))
			if err != nil {
				t.Fatal(err)
			}
			status, text, err := readWhole(rs, nil)
			return text, err == nil && status/100 == 2 && strings.Contains(text, want)
		})
	}
	open := func(id string) {
		t.Helper()
		until("POST", "/v1/groups/bank/transactions", fmt.Sprintf(`{"id": %q, "procedure": "open", "params": {"id": %[1]q, "owner": "O", "balance": 1}}`, id), "")
	}
	decode(t, until("POST", "/v1/auth/tokens", `{"name": "ann", "roles": ["admin"]}`, ""), &admin)
	until("PUT", "/v1/auth", `{"enabled": true}`, "")
	until("POST", "/v1/groups", `{"name": "bank", "nodes": ["n2"]}`, "")
	until("PUT", "/v1/groups/bank/schema", bank.Schema, "")
	open("a")
	until("PUT", "/v1/tasks/reports", fmt.Sprintf(reportsTask, ""), "")
	m.gets("SELECT id FROM bank.accounts", "a")
	open("b")
	m.gets("SELECT count(*) FROM bank.accounts", "2")
	until("POST", "/v1/tasks/reports/verify", "", `"equal":true`)
	until("PUT", "/v1/tasks/reports", fmt.Sprintf(reportsTask, `, "paused": true`), "")
	until("GET", "/v1/status", "", `"phase":"paused"`)
	until("DELETE", "/v1/tasks/reports", "", "")

	// The audit log and the node's log have a mirror like any task.
	wait.Until(t, "the mirror's changes are audited", func() (got []string, ok bool) {
		var log struct{ Actions []api.Action }
		decode(t, until("GET", "/v1/audit", "", ""), &log)
		for _, a := range log.Actions {
			if a.Target == "reports" && a.Caller == "ann" && a.Status/100 == 2 && !strings.Contains(a.Action, "verify") {
				got = append(got, a.Action)
			}
		}
		return got, len(got) >= 3
	})
	for _, line := range []string{"a task's command was started", "a task's command has ended"} {
		awaits(t, "the log says that "+line, func() bool { return strings.Contains(logs.String(), line) })
	}
}

// A verification locks the mirror's tables. Here it waits for a user, as it would for many rows.
func TestSlowAVerificationEndsWhenNobodyWantsIt(t *testing.T) {
	t.Parallel()
	pg := postgres.ForTest(t)
	m := &mirrored{member: cluster(t, 1, 1, warehouseAt(pg, "n1"))[0], group: "bank", pg: pg}
	m.define("bank", "")
	m.awaitMirror("follows", inPhase(mirror.Following))
	m.begin("LOCK bank.accounts")
	verify := func() string { _, text := m.as("", "POST", "/v1/tasks/reports/verify?timeout=300ms", ""); return text }
	waits := func() (string, bool) { return verify(), m.sql(waitingLocks) == "1" }
	wait.Until(t, "a verification waits", waits)
	m.gets(waitingLocks, "0")

	// One of a former definition isn't continued.
	wait.Until(t, "a verification waits", waits)
	m.define("other", `, "paused": true`)
	wait.Until(t, "the new schema is verified", func() (string, bool) {
		text := verify()
		return text, strings.Contains(text, "the schema other has no mirror")
	})

	// A mirror can be changed while no node has its target.
	m.stop()
	m.cfg.MirrorTargets = nil
	m.start()
	m.awaitReady()
	m.define("bank", `, "paused": true`)
	if text := wait.Until(t, "it has no holder", func() (string, bool) { text := verify(); return text, strings.Contains(text, "no node holds") }); !strings.Contains(text, `"status":503`) {
		t.Errorf("a mirror may get a holder at any time, but the answer is %s", text)
	}
}
