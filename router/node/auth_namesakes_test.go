package node_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/router/client"
	"lockstep/txlog/testkit/wait"
)

const (
	notesAndNews = `tables: {notes: {key: [id], columns: {id: {type: string}}}, other: {key: [id], columns: {id: {type: int}}}}
topics: {news: {}}`
	neitherNotesNorNews = `tables: {other: {key: [id], columns: {id: {type: int}}}}`
)

// newsCluster has a group h that has dropped a secret note and message, and declared notes and news
// again. app may read these two.
func newsCluster(t *testing.T) (admin, app sqlNode) {
	admin = sqlCluster(t, 1, 1)[0]
	admin.do("POST", "groups", `{"name": "h", "nodes": ["n1"]}`)
	admin.do("PUT", "groups/h/schema", notesAndNews)
	admin.publish("secret")
	admin.do("PUT", "groups/h/schema", neitherNotesNorNews)
	admin.do("PUT", "groups/h/schema", notesAndNews)
	admin.publish("public")
	token := func(role string) string {
		var made struct{ Token string }
		admin.check(json.Unmarshal([]byte(admin.do("POST", "auth/tokens", fmt.Sprintf(`{"name": %q, "roles": [%[1]q]}`, role))), &made))
		return made.Token
	}
	admin.token = token("admin")
	wait.Works(t, func() error { _, err := admin.try("PUT", "auth", `{"enabled": true}`); return err })
	admin.do("PUT", "roles/app", "role: app\ngroup: h\nread: [notes, {topic: news}]")
	app = admin
	app.token = token("app")
	wait.Works(t, func() error { _, err := app.try("GET", "groups/h/tables/notes/rows", ""); return err })
	return admin, app
}

func (n sqlNode) publish(text string) {
	n.do("POST", "groups/h/transactions", fmt.Sprintf(`{"steps": [{"insert": {"table": "notes", "row": {"id": "'%s'"}}}, {"emit": {"topic": "news", "value": "'%[1]s'"}}]}`, text))
}

func TestARoleDoesNotCoverTheHistoryOfANamesake(t *testing.T) {
	t.Parallel()
	admin, app := newsCluster(t)
	for _, filter := range []string{"", "&tables=notes", "&topics=news", "&where=table=='notes'"} {
		path := "groups/h/changes?from=0&follow=false" + filter
		if all, own := admin.do("GET", path, ""), app.do("GET", path, ""); !strings.Contains(all, "secret") || strings.Contains(own, "secret") || !strings.Contains(own, "public") {
			t.Errorf("%s: the admin gets\n%s\nand the role gets\n%s", filter, all, own)
		}
	}
	// The role still names the table after its second drop.
	for _, schema := range []string{notesAndNews, neitherNotesNorNews} {
		admin.do("PUT", "groups/h/schema", schema)
		reads := [][3]string{
			{"GET", "tables/notes/rows?"}, {"GET", "tables?name=notes&"}, {"POST", "sql?", `{"sql": "select * from notes"}`},
			{"POST", "query?", `{"steps": [{"scan": {"table": "notes", "limit": 9, "as": "all"}}], "return": "all"}`},
		}
		for _, read := range reads {
			path := "groups/h/" + read[1] + "at_revision=2"
			admin.do(read[0], path, read[2])
			if text, err := app.try(read[0], path, read[2]); err == nil || !strings.Contains(text, "meant something else") {
				t.Errorf("%s: got %s", path, text)
			}
		}
	}
}

func TestReadersOfTheFeedAreToldOfDrops(t *testing.T) {
	t.Parallel()
	admin, app := newsCluster(t)
	c, err := client.New(client.Config{Servers: []string{app.HTTPAddr()}, Token: app.token})
	app.check(err)
	defer c.Close()
	var got []string
	for e, err := range c.Changes(t.Context(), "h", client.ChangesOptions{Tables: []string{"notes"}, Topics: []string{"news"}}) {
		app.check(err)
		if got = append(got, fmt.Sprint(e.Schema, len(e.Changes), len(e.Emitted))); len(got) == 3 {
			admin.publish("last")
			admin.do("PUT", "groups/h/schema", `topics: {other: {}}`)
		}
		if len(got) == 5 {
			break
		}
	}
	const dropped = "[{dropped notes  } {dropped   news}] 0 0"
	if want := []string{dropped, "[{created notes  } {created   news}] 0 0", "[] 1 1", "[] 1 1", dropped}; fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAFeedFollowsRightsAcrossADrop(t *testing.T) {
	t.Parallel()
	admin, app := newsCluster(t)
	admin.do("PUT", "roles/app", "role: app\ngroup: h\nread: [notes, other]")
	c, err := client.New(client.Config{Servers: []string{app.HTTPAddr()}, Token: app.token})
	app.check(err)
	defer c.Close()
	const insert = `{"steps": [{"insert": {"table": %q, "row": {"id": %s}}}]}`
	var last uint64 // before the drop
	for e, err := range c.Changes(t.Context(), "h", client.ChangesOptions{}) {
		app.check(err)
		switch {
		case len(e.Changes) > 0 && e.Changes[0].Table == "notes":
			last = e.Revision
			admin.do("PUT", "groups/h/schema", neitherNotesNorNews)
		case last != 0 && e.Revision == last+1:
			if text := app.do("GET", fmt.Sprint("groups/h/changes?follow=false&from=", last), ""); !strings.Contains(text, `{"op":"dropped","table":"notes"}`) {
				t.Errorf("a reader that was away gets %s", text)
			}
			admin.do("POST", fmt.Sprint("groups/h/schema/restore?name=notes&as=archive&revision=", e.Revision), "")
			admin.do("POST", "groups/h/transactions", fmt.Sprintf(insert, "archive", `"'secret'"`))
			admin.do("POST", "groups/h/transactions", fmt.Sprintf(insert, "other", "1"))
		case len(e.Changes) > 0:
			if e.Changes[0].Table != "other" {
				t.Errorf("the role gets %+v", e.Changes)
			}
			return
		}
	}
}

func TestARoleDoesNotSeeTheValuesOfAColumnsNamesake(t *testing.T) {
	t.Parallel()
	const bare = "tables: {t: {key: [id], columns: {id: {type: int}}}}"
	noted := strings.Replace(bare, "columns: {", "columns: {note: {type: string, optional: true}, ", 1)
	m, token := guardedNode(t, engine.FormatGuards, noted)
	admin := m.expecter(token)
	admin("POST", "/v1/groups/g/transactions", `{"steps": [{"insert": {"table": "t", "row": {"id": 1, "note": "'secret'"}}}]}`, 200)
	admin("PUT", "/v1/groups/g/schema", bare, 200)
	admin("PUT", "/v1/groups/g/schema", noted, 200)
	admin("PUT", "/v1/roles/app", "{role: app, group: g, read: [t]}", 201)
	const feed = "/v1/groups/g/changes?from=0&follow=false"
	admin("GET", feed, "", 200, "secret")
	if _, own := m.as(m.grant(token, "app", "app"), "GET", feed, ""); !strings.Contains(own, `"new":{"id":1}`) {
		t.Errorf("the role gets %s", own)
	}
}

// Such a group keeps no replaced schemas, so the feed must remember the last one.
func TestAnOpenFeedTellsOfADropInAGroupWithoutHistory(t *testing.T) {
	t.Parallel()
	m, token := guardedNode(t, engine.FormatHistory-1, "tables: {t: {key: [id], columns: {id: {type: int}}}}")
	admin := m.expecter(token)
	admin("POST", "/v1/groups/g/transactions", `{"steps": [{"insert": {"table": "t", "row": {"id": 1}}}]}`, 200)
	c, err := client.New(client.Config{Servers: []string{m.cfg.HTTP}, Token: token})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	var got []string
	for e, err := range c.Changes(t.Context(), "g", client.ChangesOptions{}) {
		if err != nil {
			t.Fatal(err)
		}
		if got = append(got, fmt.Sprint(e.Schema)); len(got) == 2 {
			break
		}
		admin("PUT", "/v1/groups/g/schema", "{}", 200)
		admin("POST", "/v1/groups/g/transactions", `{"steps": [{"emit": {"topic": "last", "value": 1}}]}`, 200)
	}
	if fmt.Sprint(got) != "[[] [{dropped t  }]]" {
		t.Errorf("got %q", got)
	}
}

func accountsSchema(tables, closed string) string {
	return "tables: {" + strings.ReplaceAll(tables, "…", "key: [id], columns: {id: {type: int}, owner: {type: string}}") + "}\n" +
		"procedures: {close: {steps: [{delete: {table: " + closed + ", key: [1], optional: true}}]}}"
}

func TestARoleDoesNotPassToANamesake(t *testing.T) {
	t.Parallel()
	const schema, reader = "/v1/groups/g/schema", "{role: reading, group: g, read: [accounts]}"
	const closer = `{role: closer, group: g, call: [{procedure: close, rows: {accounts: "row.owner == caller.name"}}]}`
	for _, format := range []uint32{engine.FormatGuards - 1, engine.FormatGuards} {
		m, token := guardedNode(t, format, accountsSchema("accounts: {…}", "accounts"))
		admin := m.expecter(token)
		admin("PUT", "/v1/roles/reading", reader, 201)
		admin("PUT", "/v1/roles/closer", closer, 201)
		admin("PUT", schema, accountsSchema("other: {…}", "other"), 200)
		admin("POST", schema+"/restore?name=accounts", "", 200) // this is the table that the roles mean
		admin("PUT", schema, accountsSchema("savings: {…, renamed_from: accounts}", "savings"), 200)
		retired := accountsSchema("savings: {…}", "savings")
		admin("PUT", schema+"?breaks=refuse", retired, 409, "breaks_dependants", "the rule read[0] of the role reading will permit nothing")
		admin("PUT", schema, retired, 200, "call[0].rows.accounts of the role closer")
		ann := m.expecter(m.grant(token, "ann", "reading", "closer")) // the group learns of the roles only now
		ann("POST", "/v1/groups/g/transactions", `{"procedure": "close"}`, 403, `rules of its role`, `no table \"accounts\"`)
		reused := accountsSchema("savings: {…}, accounts: {…}", "savings")
		if format < engine.FormatGuards {
			admin("PUT", schema, reused, 422, "close doesn't use the new table")
			m.expecter(m.grant(token, "local", "admin@g"))("PUT", schema, reused, 422, "a role limits close") // it may not read roles
			admin("DELETE", "/v1/roles/closer", "", 200)
			admin("PUT", schema, reused, 200, "the role reading permits nothing at read[0] now, and will cover")
			continue
		}
		admin("PUT", schema, reused, 200)
		ann("POST", "/v1/groups/g/transactions", `{"procedure": "close"}`, 403, "meant another table", "write savings")
		ann("GET", "/v1/groups/g/tables/accounts/rows", "", 403, "meant another table")
		ann("POST", "/v1/groups/g/sql", `{"sql": "select id from accounts"}`, 403, "rules of its role", "meant another table")
		admin("PUT", "/v1/roles/reading", reader, 422, "--rebind")
		admin("PUT", "/v1/roles/closer", strings.Replace(closer, "call:", "emit: [x], call:", 1), 422, "--rebind")
		admin("PUT", "/v1/roles/reading?rebind=true", reader, 200, `"changed":true`)
		admin("PUT", "/v1/roles/reading", reader, 200, `"changed":false`)
		admin("GET", "/v1/roles/reading", "", 200, `{"role":"reading",`)
		ann("GET", "/v1/groups/g/tables/accounts/rows", "", 200)
	}
}

// Its log would let these transactions pass.
func TestARouterProtectsAGroupOfAnOlderFormat(t *testing.T) {
	t.Parallel()
	const procedures = `
procedures:
  approve: {steps: [{require: {expr: "caller.name != 'ann'", code: not_your_own}}]}
  note: {params: {}, steps: [{let: {caller_id: 1}}, {emit: {topic: notes, value: caller_id}}]}
  wipe: {steps: [{emit: {topic: wiped, value: 1}}]}
  order: {steps: [{later: {id: "'wipe'", in: 1h, call: wipe}}]}
  remind: {steps: [{later: {id: "'note'", in: 1h, call: note}}]}`
	m, token := guardedNode(t, engine.FormatGuards-1, procedures)
	admin := m.expecter(token)
	admin("PUT", "/v1/roles/clerk", "{role: clerk, group: g, call: [approve, note, order, remind]}", 201)
	ann := m.expecter(m.grant(token, "ann", "clerk"))
	const transactions = "/v1/groups/g/transactions"
	for procedure, want := range map[string]int{"approve": 403, "order": 403, "note": 200, "remind": 200} {
		steps := fmt.Sprintf(`"steps": [{"later": {"id": "'own %s'", "in": "1h", "call": %[1]q}}]`, procedure)
		ann("POST", transactions, "{"+steps+"}", want)
		ann("POST", transactions, `{"parts": [{"group": "g", `+steps+"}]}", want)
	}
	admin("POST", transactions, `{"steps": [{"emit": {"topic": "$files", "value": 1}}]}`, 422, "only the group emits to $files")

	admin("PUT", "/v1/roles/later", "{role: later, group: old, call: [act], append: [news]}", 201)
	admin("POST", "/v1/groups", `{"name": "old", "nodes": ["n1"]}`, 201)
	const act = "procedures: {act: {steps: [{let: {n: 1}}]}}"
	admin("PUT", "/v1/groups/old/schema", act, 201)
	admin("PUT", "/v1/groups/old/schema?language=4", act, 200, "the role later will permit nothing")
	const why = "its role later permits nothing in this group"
	bob := m.expecter(m.grant(token, "bob", "later"))
	bob("POST", "/v1/groups/old/transactions", `{"procedure": "act"}`, 403, why, "language version 5")
	bob("GET", "/v1/groups/old/files/a", "", 403, why)
	admin("PUT", "/v1/groups/g/schema", procedures+"\ntopics: {news: {}, notes: {}, wiped: {}}\ntables: {t: {key: [id], columns: {id: {type: int}}}}", 200)
	admin("PUT", "/v1/roles/clerk", "{role: clerk, group: g, read: [t]}", 200)
	admin("PUT", "/v1/groups/g/schema", procedures+"\ntopics: {news: {}, notes: {}, wiped: {}}", 200)
	ann("GET", "/v1/groups/g/topics/news?follow=false", "", 403, "rules of its role clerk permit nothing")

	admin("POST", "/v1/groups/g/timers/pause", "", 200)
	awaits(t, "the status says what else the pause keeps", func() bool {
		_, status := m.as(token, "GET", "/v1/status", "")
		return strings.Contains(status, "before format 7, abandoned uploads")
	})
}
