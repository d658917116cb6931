package node_test

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"

	"lockstep/router/api"
	"lockstep/router/node"
)

// session issues a session token.
func (m *member) session(by, spec string) string {
	m.t.Helper()
	status, text := m.as(by, "POST", "/v1/auth/session", spec)
	var s api.Session
	if err := json.Unmarshal([]byte(text), &s); err != nil || status != 200 || s.Token == "" {
		m.t.Fatalf("no session for %s: %d %s", spec, status, text)
	}
	return s.Token
}

func TestSlowSessions(t *testing.T) {
	t.Parallel()
	nodes := three(t)
	n1, n4 := nodes[0], newMember(t, "n4", nodes[0].cfg.Raft) // without a replica
	n4.start()
	n4.awaitReady()
	const bank = "/v1/groups/bank"
	n1.must("POST", bank+"/transactions", `{"procedure": "open", "params": {"id": "a", "owner": "app", "balance": 1000}}`)
	n1.must("POST", bank+"/transactions", `{"procedure": "open", "params": {"id": "b", "owner": "bob", "balance": 0}}`)
	n1.refuses("POST", "/v1/auth/session", "{}", 401, "unauthenticated", "belongs to a caller")
	admin := n1.grant("", "admin", "admin")
	awaits(t, "authentication is on", func() bool { status, _ := n1.as(admin, "PUT", "/v1/auth", `{"enabled": true}`); return status == 200 })
	expect := func(m *member, token, method, path, body string, want int, part string) {
		t.Helper()
		if status, text := m.as(token, method, path, body); status != want || !strings.Contains(text, part) {
			t.Errorf("%s %s %s at %s: got %d %s, want %d with %q", method, path, body, m.cfg.Name, status, text, want, part)
		}
	}
	expect(n1, admin, "PUT", "/v1/roles/own", `{"role": "own", "write": [{"table": "accounts", "when": "row.owner == caller.name"}]}`, 201, "")
	app := n1.grant(admin, "app", "writer@bank")
	reader, own, all := n1.session(app, `{"role": "reader"}`), n1.session(app, `{"role": "own"}`), n1.session(app, "")
	set := func(id string) string {
		return `{"steps": [{"update": {"table": "accounts", "key": ["'` + id + `'"], "set": {"balance": "500"}}}]}`
	}

	for _, m := range []*member{n1, nodes[1], n4} {
		expect(m, reader, "GET", bank+"/tables/accounts/rows?key=b", "", 200, "bob")
		expect(m, reader, "POST", bank+"/transactions", transferOf(1), 403, "may not call transfer")
		expect(m, reader, "POST", "/v1/auth/session", "{}", 403, "can't issue sessions")
		expect(m, all, "POST", bank+"/transactions", transferOf(1), 200, "committed")
		expect(m, all, "GET", "/v1/auth/tokens", "", 403, "admin")
		// Only execution sees the row, so the log must know the session's role.
		expect(m, own, "POST", bank+"/transactions", set("a"), 200, "committed")
		expect(m, own, "POST", bank+"/transactions", set("b"), 403, "may not see the row")
		expect(m, "", "GET", bank+"/changes?from=0&follow=false&access_token="+reader, "", 200, "bob")
		expect(m, "", "GET", bank+"/changes?from=0&follow=false&access_token="+own, "", 403, "forbidden")
		expect(m, "", "GET", bank+"/changes?follow=false&access_token="+app, "", 401, "only a session token")
		expect(m, "", "GET", bank+"/tables/accounts/rows?access_token="+reader, "", 401, "unauthenticated")
	}
	expect(n1, n1.session(admin, "{}"), "POST", "/v1/auth/tokens", `{"name": "lasting", "roles": ["admin"]}`, 403, "can't create tokens")
	expect(n1, app, "POST", "/v1/auth/session", `{"role": "admin"}`, 403, "needs that role itself")
	expect(n1, app, "POST", "/v1/auth/session", `{"role": "raeder"}`, 422, "there is no role")
	expect(n1, app, "POST", "/v1/auth/session", `{"expires": "13h"}`, 422, "1s to 12h")

	// An open feed ends with its session.
	short := n4.session(app, `{"role": "reader", "expires": "3s"}`)
	rs, err := http.Get("http://" + n1.cfg.HTTP + bank + "/changes?access_token=" + short)
	if err != nil {
		t.Fatal(err)
	}
	defer rs.Body.Close()
	if text, _ := io.ReadAll(rs.Body); !strings.Contains(string(text), "the session has expired") {
		t.Errorf("the feed ended with %d %s", rs.StatusCode, text)
	}
	expect(n4, short, "GET", bank+"/schema", "", 401, "the session has expired")

	// A session outlives the node that issued it, but not its caller's token.
	n1.crash()
	expect(n4, reader, "GET", bank+"/schema", "", 200, "accounts")
	awaits(t, "the token is revoked", func() bool {
		_, _ = n4.as(admin, "DELETE", "/v1/auth/tokens/app", "")
		status, _ := n4.as(reader, "GET", bank+"/schema", "")
		return status == 401
	})
}

func TestSessionsNeedTheirFormat(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 0, func(cfg *node.Config) { node.KnowFormat(cfg, 5) })[0]
	if status, text := m.as(m.grant("", "app", "writer"), "POST", "/v1/auth/session", "{}"); status != 422 || !strings.Contains(text, "lockstep cluster format 6") {
		t.Errorf("got %d %s", status, text)
	}
}
