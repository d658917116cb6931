package node_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/schema"
	"lockstep/router/client"
	"lockstep/router/node"
	"lockstep/router/zones"
)

// withEarlyRules makes a group's first schema look as if an older program had proposed it.
func withEarlyRules(cmd []byte) []byte {
	var r entry.Reader
	if kind, _ := r.Reset(cmd); kind != entry.KindSchema {
		return cmd
	}
	e, _ := r.Schema()
	if e.IfMatch != entry.NoSchema {
		return cmd
	}
	doc, _ := schema.Reparse(e.Document)
	doc, _ = doc.WithZones(zones.Early.Zone)
	e.Document = doc.Stored()
	return entry.Encode(&e)
}

func TestStoredRulesStayUntilTheyAreUpdated(t *testing.T) {
	t.Parallel()
	var clock wrongClock
	clock.off.Store(int64(time.Until(time.Date(2030, 7, 15, 0, 0, 0, 0, time.UTC))))
	m := cluster(t, 1, 0, func(cfg *node.Config) {
		node.SetClock(cfg, clock.now)
		node.Plant(cfg, "g", withEarlyRules)
	})[0]
	m.awaitFormat(engine.NewestFormat)
	const text = `time_zones: [Africa/Casablanca, Asia/Tokyo]
procedures: {start: {return: "date('2030-07-16').startOfDay('Africa/Casablanca')"}}
schedules: {s: {cron: "0 3 * * *", time_zone: Africa/Casablanca, call: start}}
`
	want := func(method, path, body, part string) string {
		t.Helper()
		got := m.must(method, "/v1/groups/g"+path, body)
		if !strings.Contains(got, part) {
			t.Errorf("%s %s: %s lacks %s", method, path, got, part)
		}
		return got
	}
	m.must("POST", "/v1/groups", `{"name": "g", "nodes": ["n1"]}`)
	want("PUT", "/schema", text, `"time_zones.Asia/Tokyo"`)
	want("PUT", "/schema", text, `"changed":false`)
	want("PUT", "/schema", text+"topics: {a: {}}", `"plan":{"adds":["topics.a"]}`)
	before := fieldIn(want("POST", "/transactions", `{"procedure": "start"}`, "07-15T23:00:00Z"), "revision")
	want("GET", "/timers", "", "07-15T02:00:00Z")
	m.answerHas("", "/v1/status", `the schema of g has outdated rules for Africa/Casablanca"`)

	want("PUT", "/schema?update_time_zones=true", text+"topics: {a: {}}", `"changes":["time_zones.Africa/Casablanca"]`)
	want("POST", "/transactions", `{"procedure": "start"}`, "07-16T00:00:00Z")
	want("POST", "/query?at_revision="+before, `{"procedure": "start"}`, "07-15T23:00:00Z")
	want("GET", "/timers", "", "07-15T03:00:00Z")
	awaits(t, "the notice ends", func() bool { return !strings.Contains(m.must("GET", "/v1/status", ""), "outdated") })
}

func TestAnswersNameFilesAndLines(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 0)[0]
	m.awaitFormat(engine.NewestFormat)
	m.must("POST", "/v1/groups", `{"name": "g", "nodes": ["n1"]}`)
	cl, err := client.New(client.Config{Servers: []string{m.cfg.HTTP}})
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	files := map[string]string{"ledger/post.yaml": `tables:
  legs:
    key: [id]
    columns: {id: {type: int}, amount: {type: int}}
    checks:
      - {expr: "row.amount > 0", code: bad}
      - {expr: "row.amount < 9", code: bad}
procedures:
  post:
    params: {n: int}
    steps:
      - if:
          expr: "true"
          then:
            - insert: {table: legs, row: {id: 1, amount: params.n}}
`, "pay.yaml": `procedures:
  pay:
    params: {n: int}
    steps:
      - require: {expr: "params.n != 5", code: bad}
      - call: {procedure: post, params: {n: params.n}}
`}
	put := func(want string) {
		t.Helper()
		body, _ := json.Marshal(map[string]any{"files": files})
		if _, got := m.as("", "PUT", "/v1/groups/g/schema", string(body)); !strings.Contains(got, want) {
			t.Fatalf("%s lacks %s", got, want)
		}
	}
	aborts := func(document, want string) {
		t.Helper()
		var p client.Problem
		if _, got := m.as("", "POST", "/v1/groups/g/transactions", document); json.Unmarshal([]byte(got), &p) != nil || !p.Recorded() || fmt.Sprint(p.Source) != want {
			t.Errorf("%s: got %s, want %s", document, got, want)
		}
	}
	const first = `{"id": "first", "procedure": "pay", "params": {"n": 5}}`
	put(`"created":true`)
	aborts(first, "[{procedures.pay.steps[0] pay.yaml 5 0}]")
	aborts(`{"procedure": "pay", "params": {"n": 9}}`,
		"[{procedures.pay.steps[1] pay.yaml 6 0} {procedures.post.steps[0].then[0] ledger/post.yaml 15 0} {tables.legs.checks[1] ledger/post.yaml 7 0}]")
	aborts(`{"steps": [{"insert": {"table": "legs", "row": {"id": 1, "amount": 0}}}]}`, "[{tables.legs.checks[0] ledger/post.yaml 6 0}]")

	files["pay.yaml"] = "# Payments\n" + files["pay.yaml"]
	put(`"changed":false,"dry_run":false,"moved":true}`)
	put(`"changed":false,"dry_run":false}`)
	aborts(first, "[{procedures.pay.steps[0] pay.yaml 6 0}]")

	// A program adds something to the canonical text.
	canonical := m.must("GET", "/v1/groups/g/schema?types=false", "")
	m.must("PUT", "/v1/groups/g/schema", `{"topics":{},`+canonical[1:])
	aborts(`{"procedure": "pay", "params": {"n": 5}}`, "[{procedures.pay.steps[0] pay.yaml 6 0}]")
	aborts(first, "[]")
	if s, err := cl.SchemaAsWritten(t.Context(), "g", false); err != nil || !bytes.Contains(s.Document, []byte(`"columns":{"id"`)) || !strings.Contains(canonical, `"columns":{"amount"`) {
		t.Errorf("as written: %s (%v); canonical: %s", s, err, canonical)
	}

	files["timers.yaml"] = "schedules:\n  s: {cron: never, call: pay, params: {n: 1}}"
	put("schedules.s.cron: timers.yaml:2: ")
	_, err = cl.PutSchema(t.Context(), "g", []byte("\ntime_zones: [berlin]"), client.SchemaOptions{File: "bücher.yaml"})
	if p, ok := errors.AsType[*client.Problem](err); !ok || p.Detail != `time_zones[0]: bücher.yaml:2: there is no time zone "berlin"; did you mean Europe/Berlin?` {
		t.Errorf("got %v", err)
	}
}

func TestOnlyReadersOfTheSchemaSeeItsPlaces(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 0)[0]
	m.awaitFormat(engine.NewestFormat)
	m.must("POST", "/v1/groups", `{"name": "g", "nodes": ["n1"]}`)
	m.must("PUT", "/v1/groups/g/schema", "procedures:\n  p: {steps: [{require: {expr: tx.revision < 0, code: refused}}]}")
	m.must("PUT", "/v1/roles/app", `{role: app, group: g, call: [p]}`)
	admin, app := m.grant("", "root", "admin"), m.grant("", "app", "app")
	m.expecter(admin)("PUT", "/v1/auth", `{"enabled": true}`, 200)
	for _, route := range []string{"transactions", "query", "dry-run"} {
		for _, token := range []string{admin, app} {
			_, got := m.as(token, "POST", "/v1/groups/g/"+route, `{"procedure": "p"}`)
			if !strings.Contains(got, `"step":"steps[0]"`) || strings.Contains(got, `"source"`) != (token == admin) {
				t.Errorf("%s, admin %t: %s", route, token == admin, got)
			}
		}
	}
	for _, token := range []string{admin, app} {
		_, got := m.as(token, "POST", "/v1/groups/g/transactions", `{"parts": [{"group": "g", "procedure": "p"}]}`)
		if !strings.Contains(got, `"step":"steps[0]"`) || strings.Contains(got, `"source"`) != (token == admin) {
			t.Errorf("a part, admin %t: %s", token == admin, got)
		}
	}
}

func TestEveryKindOfAbortHasItsPlace(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 0)[0]
	m.awaitFormat(engine.NewestFormat)
	for _, group := range []string{"first", "g"} {
		m.must("POST", "/v1/groups", `{"name": "`+group+`", "nodes": ["n1"]}`)
	}
	m.must("PUT", "/v1/groups/first/schema", "procedures: {p: {}}")
	m.must("PUT", "/v1/groups/g/schema", `tables: {t: {key: [id], columns: {id: {type: int}}}}
procedures:
  p: {params: {id: int}, steps: [{require: {expr: params.id < 0, code: refused}}]}
schedules:
  once: {every: 36500d, call: p, params: {id: 1}}
  rows: {every: 36500d, call: p, over: t, retry: {attempts: 1}}`)
	const group, call, place = "/v1/groups/g", `"procedure": "p", "params": {"id": 1}`, `[{"place":"procedures.p.steps[0]","line":3}]`
	m.must("POST", group+"/transactions", `{"steps": [{"insert": {"table": "t", "row": {"id": 1}}}]}`)
	for _, c := range [][3]string{
		{group + "/transactions", "application/x-ndjson", "{" + call + "}\n"},
		{"/v1/groups/first/transactions", "application/json", `{"parts": [{"group": "first", "procedure": "p"}, {"group": "g", ` + call + `}]}`},
	} {
		if _, _, got := m.ask("POST", c[0], c[1], []byte(c[2])); !strings.Contains(got, `"source":`+place) {
			t.Errorf("%s: %s", c[2], got)
		}
	}
	cl, err := client.New(client.Config{Servers: []string{m.cfg.HTTP}})
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	p, err := cl.RunOver(t.Context(), "g", &client.OverBatch{Table: "t", Procedure: "p", Run: 1, Rows: 1})
	if err != nil || len(p.Failed) != 1 || fmt.Sprint(p.Failed[0].Source) != "[{procedures.p.steps[0]  3 0}]" {
		t.Errorf("a run has given %+v, %v", p, err)
	}
	for schedule, path := range map[string]string{"once": "/schedules/once", "rows": "/later?failed=true"} {
		m.must("POST", group+"/schedules/"+schedule+"/run", "")
		awaits(t, "the run has failed", func() bool { return strings.Contains(m.must("GET", group+path, ""), `"refused"`) })
		if got := m.must("GET", group+path, ""); !strings.Contains(got, `"source":`+place) {
			t.Errorf("%s: %s", path, got)
		}
	}
}
