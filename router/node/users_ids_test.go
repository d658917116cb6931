package node_test

import (
	"bufio"
	"strings"
	"testing"
	"time"

	"lockstep/engine"
	"lockstep/router/api"
)

func TestAnIDNeverGivesAUserItsOutcomeOfAnotherTenant(t *testing.T) {
	g := newTenancy(t)
	g.run(g.app, "insert members {tenant: 'bolt', user: 'ann@acme.example'}", "committed")
	signIn := func(claims string) string {
		return g.session(g.app, `{"role": "member", "user": "ann@acme.example", "claims": `+claims+`}`)
	}
	acme, renewed, bolt := signIn(`{"tenant": "acme", "plan": 1}`), signIn(`{"plan":1,"tenant":"acme"}`), signIn(`{"tenant": "bolt", "plan": 1}`)
	requests := map[string]string{
		"one":    `POST /transactions {"id": "one", "procedure": "who"}`,
		"line":   `POST /batch {"transaction": {"id": "line", "procedure": "who"}}`,
		"sql":    `POST /execute {"id": "sql", "statements": [{"sql": "insert into orders values ('acme', 1, 'a') returning tenant"}]}`,
		"across": `POST /transactions {"id": "across", "parts": [{"group": "g", "procedure": "who"}]}`,
		"held":   `POST /transactions {"id": "held", "hold": "5m", "parts": [{"group": "g", "procedure": "who"}]}`,
	}
	retryAll := func() {
		for id, request := range requests {
			g.want(bolt, request, "this user has sent the id with other claims")
			g.want(bolt, "GET /transactions/"+id, "unknown_transaction")
			g.want(renewed, request, `"acme"`)
			g.want(renewed, "GET /transactions/"+id, `"acme"`)
			g.want(g.admin, "GET /transactions/"+id+"/owners/app:ann@acme.example", `"acme"`)
		}
	}
	for _, request := range requests {
		g.want(acme, request, `"acme"`)
	}
	retryAll()
	g.want(bolt, "POST /transactions/held/abort", "unknown_transaction")
	g.want(bolt, "POST /transactions/held/commit", "unknown_transaction")
	g.want(renewed, "POST /transactions/held/commit", "committed")

	const batch = `POST /transactions {"import": {"table": "orders", "id": "march", "to": 1, "rows": [{"tenant": "acme", "n": 5, "text": ""}]}}`
	g.want(acme, batch, "committed")
	g.want(bolt, batch, "the import march with other claims")
	g.want(bolt, "GET /tables/orders/imports", `"imports":[]`)
	g.want(renewed, "GET /tables/orders/imports", "march")

	// A router that refuses a document looks for its outcome without the log.
	g.want(g.admin, "PUT /v1/roles/member role: member\nread: [members]", `"changed":true`)
	awaits(t, "the copy knows the role", func() bool {
		status, _ := g.try(acme, "GET /tables/members/rows")
		return status == 200
	})
	retryAll()
}

func TestACustomRoleKeepsNoFileLongerThanItsFolder(t *testing.T) {
	g := newTenancy(t)
	put := func(token, path, body string, headers ...string) reply {
		return g.send("PUT", "/v1/groups/g/files/acme/"+path, body, append(headers, bearer(token))...)
	}
	wantKept := func(r reply, want time.Duration) {
		t.Helper()
		var f api.FileInfo
		r.into(&f)
		if f.Expires == nil || f.Expires.Sub(f.Modified) != want {
			t.Errorf("%s should be kept for %s", r.body, want)
		}
	}
	const first, last, tooLong = "Content-Range: bytes 0-0/2", "Content-Range: bytes 1-1/2", "the folder acme keeps files for 2h"
	put(g.ann, "old?retain=9h", "x", "Idempotency-Key: old").is(201)
	put(g.ann, "begun", "x", "Idempotency-Key: begun", first).is(202)
	g.want(g.admin, `PUT /settings {"file_folders": {"acme": {"retain": "2h"}}}`, "2h")
	awaits(t, "the copy knows the setting", func() bool { return strings.Contains(put(g.ann, "a", "x").body, "expires") })

	put(g.ann, "a?retain=3h", "x").is(403, tooLong)
	put(g.bob, "a?retain=3h", "x").is(403, "may not write this path")
	put(g.ann, "parts?retain=3h", "x", "Idempotency-Key: parts", first).is(403, tooLong)
	put(g.ann, "parts?retain=1h", "x", "Idempotency-Key: parts", first).is(202)
	put(g.ann, "parts?retain=3h", "y", "Idempotency-Key: parts", last).is(403, tooLong)
	wantKept(put(g.ann, "parts", "y", "Idempotency-Key: parts", last), time.Hour)
	wantKept(put(g.ann, "begun", "y", "Idempotency-Key: begun", last), 2*time.Hour)
	wantKept(put(g.ann, "a?retain=2h", "x"), 2*time.Hour)
	wantKept(put(g.app, "a?retain=3h", "x"), 3*time.Hour)
	wantKept(put(g.ann, "old?retain=9h", "x", "Idempotency-Key: old"), 9*time.Hour) // a retry
}

func TestAFeedSaysWhichFilesItLacks(t *testing.T) {
	g := newTenancy(t)
	g.want(g.admin, "PUT /v1/roles/member role: member\nread: ['*']", `"changed":true`)
	g.answerHas(g.ann, "/v1/groups/g/changes?follow=false", `"messages":true,"lacks":["$files"]}`)
	g.want(g.app, "GET /changes?follow=false&from=1", `"messages":true,"lacks":["$tasks/"]}`)
	g.want(g.app, "GET /changes?follow=false&topics=$files", `,"lacks":["$tasks/"]}`)
	g.want(g.admin, "GET /changes?follow=false", `"messages":true}`)
	if _, text := g.try(g.app, "GET /changes?follow=false&topics=news"); strings.Contains(text, "lacks") {
		t.Errorf("a feed of another topic: %s", text)
	}
}

func TestAnOpenFeedSaysWhatAuthenticationHides(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 1)[0]
	m.awaitFormat(engine.NewestFormat)
	admin, reader := m.grant("", "admin", "admin"), m.grant("", "reader", "reader")
	feed := m.open("GET", m.bankPath()+"/changes?from=0", nil, bearer(reader), "Accept: application/x-ndjson")
	defer feed.Body.Close()
	m.enableAuthentication(admin)
	m.answers(admin, "PUT", m.bankPath()+"/files/a", "x", 201)
	shown := ""
	for lines := bufio.NewScanner(feed.Body); !strings.Contains(shown, `"path":"a"`) && lines.Scan(); {
		shown += lines.Text()
	}
	wantParts(t, shown, `"lacks":["$tasks/"]`, `"path":"a"`)
}

func TestAConditionOnFilesNeedsItsFormat(t *testing.T) {
	t.Parallel()
	m, admin := guardedNode(t, engine.FormatGuards, "{}")
	m.answers(admin, "PUT", "/v1/roles/r", `{role: r, files: {read: [a/], when: "true"}}`, 422, "a condition on files needs", "format 8")
	m.answers(admin, "PUT", "/v1/roles/r", `{role: r, files: {read: [a/]}}`, 201)
}

func TestAnOlderFormatWarnsThatUsersShareIDs(t *testing.T) {
	t.Parallel()
	const warning = "keeping these apart needs format 9"
	m, admin := guardedNode(t, engine.FormatUpkeep, "{}")
	m.answers(admin, "PUT", "/v1/roles/r", `{role: r, files: {read: ["{caller.claims.tenant}/"]}}`, 201, warning)
	m.answers(admin, "PUT", "/v1/groups/g/schema?dry_run=true", "topics: {news: {}}", 200, warning)
}
