package node_test

import (
	"io"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/router/node"
)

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
	n1.enableAuthentication(admin)
	n1.answers(admin, "PUT", "/v1/roles/own", `{"role": "own", "write": [{"table": "accounts", "when": "row.owner == caller.name"}]}`, 201)
	app := n1.grant(admin, "app", "writer@bank")
	reader, own, all := n1.session(app, `{"role": "reader"}`), n1.session(app, `{"role": "own"}`), n1.session(app, `{"role": "writer"}`)
	set := func(id string) string {
		return `{"steps": [{"update": {"table": "accounts", "key": ["'` + id + `'"], "set": {"balance": "500"}}}]}`
	}

	for _, m := range []*member{n1, nodes[1], n4} {
		m.answers(reader, "GET", bank+"/tables/accounts/rows?key=b", "", 200, "bob")
		m.answers(reader, "POST", bank+"/transactions", transferOf(1), 403, "may not call transfer")
		m.answers(reader, "POST", "/v1/auth/session", "{}", 403, "can't issue sessions")
		m.answers(all, "POST", bank+"/transactions", transferOf(1), 200, "committed")
		m.answers(all, "GET", "/v1/auth/tokens", "", 403, "admin")
		// Only execution sees the row, so the log must know the session's role.
		m.answers(own, "POST", bank+"/transactions", set("a"), 200, "committed")
		m.answers(own, "POST", bank+"/transactions", set("b"), 403, "may not see the row")
		m.answers("", "GET", bank+"/changes?from=0&follow=false&access_token="+reader, "", 200, "bob")
		if feed := m.answers("", "GET", bank+"/changes?from=0&follow=false&access_token="+own, "", 200, `"owner":"app"`); strings.Contains(feed, "bob") {
			t.Errorf("the feed shows another's row: %s", feed)
		}
		m.answers("", "GET", bank+"/changes?follow=false&access_token="+app, "", 401, "only a session token")
		m.answers("", "GET", bank+"/tables/accounts/rows?access_token="+reader, "", 401, "unauthenticated")
	}
	n1.answers(n1.session(admin, `{"role": "admin"}`), "POST", "/v1/auth/tokens", `{"name": "lasting", "roles": ["admin"]}`, 403, "can't create tokens")
	n1.answers(app, "POST", "/v1/auth/session", `{"role": "admin"}`, 403, "needs that role itself")
	n1.answers(app, "POST", "/v1/auth/session", `{"role": "raeder"}`, 422, "there is no role")
	n1.answers(app, "POST", "/v1/auth/session", `{"role": "reader", "expires": "13h"}`, 422, "1s to 12h")
	n1.answers(admin, "POST", "/v1/auth/session", "{}", 422, "must name its role")

	// An open feed ends with its session.
	short := n4.session(app, `{"role": "reader", "expires": "3s"}`)
	rs := n1.open("GET", bank+"/changes?access_token="+short, nil)
	if text, _ := io.ReadAll(rs.Body); !strings.Contains(string(text), "the session has expired") {
		t.Errorf("the feed ended with %d %s", rs.StatusCode, text)
	}
	n4.answers(short, "GET", bank+"/schema", "", 401, "the session has expired")

	// A session outlives the node that issued it, but not its caller's token.
	n1.crash()
	n4.answers(reader, "GET", bank+"/schema", "", 200, "accounts")
	awaits(t, "the token is revoked", func() bool {
		_, _ = n4.as(admin, "DELETE", "/v1/auth/tokens/app", "")
		status, _ := n4.as(reader, "GET", bank+"/schema", "")
		return status == 401
	})
}

func TestSessionsNeedTheirFormat(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 0, func(cfg *node.Config) { node.KnowFormat(cfg, 5) })[0]
	if status, text := m.as(m.grant("", "app", "writer"), "POST", "/v1/auth/session", `{"role": "reader"}`); status != 422 || !strings.Contains(text, "lockstep cluster format 6") {
		t.Errorf("got %d %s", status, text)
	}
}

func TestASessionRepeatsAnUploadOnlyIfItsRoleCouldHaveMadeIt(t *testing.T) {
	t.Parallel()
	m, token := guardedNode(t, engine.FormatGuards, "{}")
	admin := m.expecter(token)
	admin("PUT", "/v1/roles/pictures", "{role: pictures, group: g, files: {write: [pictures/]}}", 201)
	admin("PUT", "/v1/roles/logs", "{role: logs, group: g, files: {write: [logs/]}}", 201)
	upload := func(by string) int {
		return m.send("PUT", "/v1/groups/g/files/pictures/a", "content", bearer(by), "Idempotency-Key: first").status
	}
	shop := m.grant(token, "shop", "writer")
	first := upload(shop)
	covered, other := upload(m.session(shop, `{"role": "pictures"}`)), upload(m.session(shop, `{"role": "logs"}`))
	if first != 201 || covered != 201 || other != 403 {
		t.Errorf("the server gets %d, the session for pictures %d, and the one for logs %d", first, covered, other)
	}
}
