package node_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"lockstep/router/node"
)

// Each event happens to a group that has every kind of replicated state. Then a caller goes on with
// what it was doing. testdata/events.txt has the cells.
func TestSlowEachKindOfStateMeetsEachEvent(t *testing.T) {
	t.Parallel()
	self, _ := os.Executable()
	nodes := cluster(t, 4, 0, func(cfg *node.Config) { cfg.Keeper, cfg.Deployed = []string{self, "keep"}, cfg.Name == "n1" })
	n1 := nodes[0]
	admin := n1.grant("", "admin", "admin")
	n1.enableAuthentication(admin)
	groups := make([]*eventGroup, len(stateEvents))
	for i, e := range stateEvents {
		groups[i] = &eventGroup{t: t, m: n1, spare: nodes[3], far: nodes[1], name: e.name, admin: admin, cells: map[string]string{}}
		groups[i].create(e.afterHold)
	}
	for i, e := range stateEvents {
		groups[i].read(n1) // the row is in the cache
		e.happen(groups[i])
	}
	var probing sync.WaitGroup // many probes wait for a hold
	for _, g := range groups {
		probing.Go(func() {
			for _, kind := range stateKinds {
				g.cells[kind.name] = kind.use(g)
			}
		})
	}
	probing.Wait()
	var listed []string
	datadriven.RunTest(t, "testdata/events.txt", func(t *testing.T, d *datadriven.TestData) (row string) {
		listed = append(listed, d.Cmd)
		for i, e := range stateEvents {
			if cell := groups[i].cells[d.Cmd]; cell == "" || strings.Contains(cell, "internal") {
				t.Errorf("the cell of %s and %s is %q", d.Cmd, e.name, cell)
			}
			row += fmt.Sprintf("%-11s %s\n", e.name, groups[i].cells[d.Cmd])
		}
		return row
	})
	for _, kind := range stateKinds {
		if !slices.Contains(listed, kind.name) {
			t.Errorf("testdata/events.txt has no row for %s", kind.name)
		}
	}
}

func TestEachKindOfStateHasARow(t *testing.T) {
	declared := regexp.MustCompile(`(?m)^\t([A-Z]\w+) += 0x|name: +"(\w+)",\s+since:|\b((?:timer|file)\.\w*Space)\b`)
	sources, _ := filepath.Glob("../../engine/*.go")
	sources = slices.DeleteFunc(sources, func(name string) bool { return strings.HasSuffix(name, "_test.go") })
	sources = append(sources, "../../engine/keyspace/keys.go")
	found := map[string]bool{}
	for _, source := range sources {
		text, err := os.ReadFile(source)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range declared.FindAllStringSubmatch(string(text), -1) {
			name := match[1] + match[2] + match[3]
			if found[name] = true; name != "Applied" && name != "End" && !slices.ContainsFunc(stateKinds, func(k stateKind) bool { return slices.Contains(strings.Fields(k.covers), name) }) {
				t.Errorf("%s declares %s: add it to stateKinds, and its row to testdata/events.txt", source, name)
			}
		}
	}
	if len(found) < 24 {
		t.Errorf("only %d key spaces and subjects were found", len(found))
	}
}

// eventGroup is the group of one event.
type eventGroup struct {
	t          *testing.T
	m, spare   *member
	far        *member // has no copy
	name       string  // of the group that the caller uses
	admin, app string  // tokens
	user       string  // a session of app
	cells      map[string]string

	// What the caller has read before the event.
	first, row, epoch, receipt string
	held                       bool // it has a hold

	// A deployed task, its program, and the token of its holder.
	task, program, holder string
}

const (
	eventThings = `{key: [id], columns: {id: {type: int}, n: {type: int}, twice: {type: int, computed: row.n * 2}}, ` +
		`indexes: {by_n: {columns: [n], unique: true}, odd: {columns: [twice], where: row.n % 2 == 1 || row.n == 200}}}`
	eventBills = `bills: {key: [nr], columns: {nr: {type: int, sequence: true}, first: {type: int, references: bills}}}`
	eventAct   = `{params: {id: int}, steps: [{let: {id: params.id}}], return: id}`
)

// eventSchema returns a schema. things and act have the definitions of tables and procedures, in which … stands for the usual one.
func eventSchema(things, act, rest string) string {
	return "tables: {" + eventBills + ", seats: {key: [id], columns: {id: {type: int}, until: {type: timestamp}}, expires: until}, " + strings.ReplaceAll(things, "…", eventThings[1:len(eventThings)-1]) + "}\n" +
		"procedures: {other: " + eventAct + ", " + strings.ReplaceAll(act, "…", eventAct[1:len(eventAct)-1]) + "}\ntime_zones: [Asia/Tokyo]\n" + rest
}

const eventRest = "topics: {news: {value: {at: timestamp}}}\nschedules: {daily: {every: 1000d, call: other, params: {id: 1}}, rows: {every: 1000d, call: other, over: seats}}"

func (g *eventGroup) ask(token, method, path, body string) (int, string) {
	if !strings.HasPrefix(path, "/v1/") {
		path = "/v1/groups/" + g.name + path
	}
	return g.m.as(token, method, path, body)
}

// timeout returns the parameter of a request that may meet a hold. Only a group with such a hold gets
// a short one: a busy machine may need longer for a request that succeeds.
func (g *eventGroup) timeout() string {
	if g.name == "hold" || g.name == "barrier" {
		return "timeout=3s"
	}
	return "timeout=1m"
}

// must sends a request that has to succeed, and returns the JSON of a field of the answer.
func (g *eventGroup) must(token, method, path, body, field string) string {
	g.m.t.Helper()
	status, text := g.ask(token, method, path, body)
	if status/100 != 2 {
		g.m.t.Fatalf("%s %s in %s: %d %s", method, path, g.name, status, text)
	}
	return fieldIn(text, field)
}

// fieldIn returns the first number, text or boolean of a name in JSON.
func fieldIn(text, name string) string {
	if match := regexp.MustCompile(`"` + name + `":("[^"]*"|\w+)`).FindStringSubmatch(text); match != nil {
		return match[1]
	}
	return ""
}

// try sends a request of the caller. It returns the code of the problem, or else the value of some fields.
func (g *eventGroup) try(method, path, body string, fields ...string) string {
	return g.tryAs(g.app, method, path, body, fields...)
}

func (g *eventGroup) tryAs(token, method, path, body string, fields ...string) string {
	status, text := g.ask(token, method, path, body)
	return eventCell(status, text, fields...)
}

func eventCell(status int, text string, fields ...string) string {
	if status/100 != 2 {
		return strings.Trim(cmp.Or(fieldIn(text, "code"), text), `"`)
	}
	told := "ok"
	for _, field := range fields {
		told += ", " + field + " " + strings.Trim(cmp.Or(fieldIn(text, field), "none"), `"`)
	}
	return told
}

func (g *eventGroup) steps(steps string, fields ...string) string {
	return g.try("POST", "/transactions?"+g.timeout(), `{"steps": [`+steps+`]}`, fields...)
}

// read gets row 1 by key and by a scan, singly and in batches. Only the key uses the cache of rows.
func (g *eventGroup) read(at *member) string {
	all := at.readsAlike(g.app, g.name, "things", "1", `{"steps": [{"scan": {"table": "things", "as": "all"}}], "return": "all"}`, "linearizable", "local")
	return eventCell(all[1].Status, string(all[1].Body), "n") + "; " + eventCell(all[2].Status, string(all[2].Body), "n")
}

// upload sends a part of the upload that has its path as its key.
func (g *eventGroup) upload(path, part, body string) reply {
	return g.m.files(g.t).put("/v1/groups/"+g.name+"/files/"+path+"?"+g.timeout(), body, "Authorization: Bearer "+g.app, "Idempotency-Key: "+path, "Content-Range: "+part)
}

func (g *eventGroup) change(things, act, rest string) {
	g.must(g.admin, "PUT", "/schema", eventSchema(things, act, rest), "")
}

func (g *eventGroup) hold(token, id, part string) {
	g.must(token, "POST", "/transactions", fmt.Sprintf(`{"id": %q, "hold": "5m", "parts": [{"group": %q, %s}]}`, id, g.name, part), "")
}

const eventFirst = `{"id": "first", "procedure": "act", "params": {"id": 1}}`

const eventBatch = `{"statements": [{"sql": "update things set n = n where id = 0 or id > 1"}], "batches": {"run": 1, "rows": 1}}`

// eventMember has a row of things as its membership, because the events change that table.
const eventMember = `{role: %s-member, group: "%[1]s*", users: true, lookups: {membership: {table: things, key: [int(caller.claims.thing)]}},
  write: [{table: seats, when: membership != null}]}`

const eventDoomed = "/topics/news/consumers/doomed"

const eventHeld = `"steps": [{"insert": {"table": "things", "row": {"id": 9, "n": 9}}}]`

func (g *eventGroup) create(withHold bool) {
	nodes := `["n1"]`
	if g.name == "recovery" {
		nodes = `["n1", "n4"]`
	}
	g.must(g.admin, "POST", "/v1/groups", fmt.Sprintf(`{"name": %q, "nodes": %s}`, g.name, nodes), "")
	g.change("things: "+strings.Replace(eventThings, "n: {type: int}", "n: {type: int, from: old.n + 1}", 1), "", "")
	g.change("things: {…}", "act: {…}", eventRest)
	g.must(g.admin, "PUT", "/v1/roles/"+g.name, fmt.Sprintf(`{role: %s, group: "%[1]s*", write: [things, seats, bills], call: [act], append: [news], consume: [news], files: {write: ["*"]}}`, g.name), "")
	g.must(g.admin, "PUT", "/v1/roles/"+g.name+"-member", fmt.Sprintf(eventMember, g.name), "")
	g.app = g.m.grant(g.admin, g.name, g.name, g.name+"-member")
	g.user = g.m.session(g.app, `{"role": "`+g.name+`-member", "user": "ann", "claims": {"thing": 1}, "expires": "1h"}`)
	g.first = g.must(g.app, "POST", "/transactions", eventFirst, "revision")
	g.row = g.must(g.app, "POST", "/transactions", `{"steps": [
		{"insert": {"table": "things", "row": {"id": 1, "n": 1}}},
		{"insert": {"table": "bills", "row": {"first": 1}}},
		{"insert": {"table": "seats", "row": {"id": 1, "until": "tx.now + duration('1h')"}}},
		{"later": {"id": "'call'", "in": "1h", "call": "act", "params": {"id": 1}}}]}`, "revision")
	g.must(g.app, "POST", "/transactions", `{"import": {"table": "things", "id": "x", "to": 1, "rows": [{"id": 2, "n": 2}]}}`, "")
	g.must(g.app, "POST", "/transactions", `{"procedure": "act", "over": {"table": "things", "run": 1, "rows": 1}}`, "")
	g.must(g.app, "POST", "/execute", eventBatch, "")
	g.must(g.app, "PUT", "/topics/news/consumers/work", `{"lease": "1h", "filter": "value.at > timestamp('2026-01-01T00:00:00Z')"}`, "")
	g.must(g.app, "POST", "/topics/news", `{"value": {"at": "2026-06-01T00:00:00Z"}}`, "")
	g.receipt = g.must(g.app, "POST", "/topics/news/consumers/work/receive", "{}", "receipt")
	g.must(g.app, "PUT", eventDoomed, `{"attempts": 1, "lease": "1h"}`, "")
	g.must(g.app, "POST", eventDoomed+"/retry", `{"receipts": [`+g.must(g.app, "POST", eventDoomed+"/receive", "{}", "receipt")+`]}`, "")
	g.must(g.app, "PUT", "/files/a", "content", "")
	g.upload("stored", "bytes 0-1/2", "ab").is(201)
	g.upload("open", "bytes 0-1/4", "ab").is(202)
	g.must(g.admin, "PUT", "/v1/tasks/"+g.name+"-job", fmt.Sprintf(`{"group": %q}`, g.name), "")
	awaits(g.m.t, "the task is held", func() bool {
		g.epoch = g.must(g.admin, "GET", "/v1/tasks/"+g.name+"-job", "", "epoch")
		return g.epoch != "0"
	})
	g.epoch = fmt.Sprintf(`{"task": "%s-job", "epoch": %s}`, g.name, g.epoch)
	g.deploy()
	g.must(g.admin, "POST", "/erasure", "", "")
	if g.held = withHold; withHold {
		g.hold(g.app, "earlier", eventHeld)
	}
}

// deploy starts a task whose program hands over its token.
func (g *eventGroup) deploy() {
	note := filepath.Join(g.t.TempDir(), "token")
	g.task, g.program = g.name+"-app", fmt.Sprintf("#!/bin/sh\necho $LOCKSTEP_TOKEN >%q\nexec sleep 3600\n", note)
	g.must(g.admin, "PUT", programURL(g.name, g.task, g.program), g.program, "")
	g.must(g.admin, "PUT", "/v1/tasks/"+g.task, deployment(g.name, g.program, `"role": "writer"`), "")
	awaits(g.t, "the task is deployed", func() bool {
		_, status := g.ask(g.admin, "GET", "/v1/tasks/"+g.task, "")
		token, _ := os.ReadFile(note)
		g.holder = strings.TrimSpace(string(token))
		return g.holder != "" && strings.Contains(status, `"status":"done"`)
	})
}

var stateEvents = []struct {
	name      string
	afterHold bool // the caller has a hold; schema changes and barriers would wait for it
	happen    func(*eventGroup)
}{
	{"nothing", true, func(*eventGroup) {}},
	{"rename", false, func(g *eventGroup) {
		g.change("items: {…, renamed_from: things}", "do: {…, renamed_from: act}", eventRest)
	}},
	{"drop", false, func(g *eventGroup) { // and create again
		g.change("", "", "")
		g.change("things: {…}", "act: {…}", eventRest)
	}},
	{"reuse", false, func(g *eventGroup) {
		g.change("items: {…, renamed_from: things}", "do: {…, renamed_from: act}", eventRest)
		g.change("items: {…}", "do: {…}", eventRest)
		g.change("items: {…}, things: {…}", "do: {…}, act: {…}", eventRest)
	}},
	{"conversion", false, func(g *eventGroup) {
		converted := strings.Replace(eventThings, "n: {type: int}", `n: {type: int, from: "old.n * 100"}`, 1)
		g.change("things: "+converted, "act: {…}", strings.Replace(eventRest, "{at: timestamp}", "json", 1))
	}},
	{"hold", true, func(g *eventGroup) {
		var receipt string
		_ = json.Unmarshal([]byte(g.receipt), &receipt)
		g.hold(g.admin, "held", `"steps": [{"update": {"table": "things", "key": [1], "set": {"n": 5}}}, {"forget": {"id": "'call'"}},
			{"insert": {"table": "bills", "row": {"first": 1}}},
			{"update": {"table": "seats", "key": [1], "set": {"until": "tx.now + duration('2h')"}}}, {"ack": {"receipt": "'`+receipt+`'"}}]`)
	}},
	{"barrier", false, func(g *eventGroup) { g.hold(g.admin, "cut", `"barrier": true`) }},
	{"window", true, func(g *eventGroup) {
		at := func(d time.Duration) string { return time.Now().UTC().Add(d).Format("15:04") }
		g.must(g.admin, "PUT", "/settings", fmt.Sprintf(`{"update_windows": [{"deny": "updates", "from": %q, "to": %q}]}`, at(-time.Hour), at(time.Hour)), "")
		awaits(g.m.t, "the window is closed", func() bool { return g.steps(`{"delete": {"table": "things", "key": [0], "optional": true}}`) == "held" })
	}},
	{"fork", true, func(g *eventGroup) {
		g.must(g.admin, "POST", "/v1/groups/fork-2/restore?history=true&nodes=n1&from=fork", "", "")
		g.name = "fork-2"
	}},
	{"restore", true, func(g *eventGroup) {
		_, backup := g.ask(g.admin, "GET", "/export", "")
		g.must(g.admin, "DELETE", "/v1/tasks/restore-job", "", "")
		g.must(g.admin, "DELETE", "/v1/tasks/"+g.task, "", "")
		g.must(g.app, "POST", "/transactions/earlier/abort", "", "")
		awaits(g.m.t, "the group is deleted", func() bool { return g.tryAs(g.admin, "DELETE", "", "") == "ok" })
		g.must(g.admin, "POST", "/restore?nodes=n1", backup, "")
	}},
	{"disaster", true, (*eventGroup).restoreCluster},
	{"revoked", true, func(g *eventGroup) {
		g.must(g.admin, "DELETE", "/v1/auth/tokens/revoked", "", "")
		awaits(g.m.t, "the hold has ended", func() bool { return g.tryAs(g.admin, "GET", "/holds", "", "id") == "ok, id none" })
		g.app = g.m.grant(g.admin, g.name, "reader") // the caller comes back with fewer rights
	}},
	{"recovery", true, func(g *eventGroup) {
		g.must(g.app, "GET", "/tables/things/rows", "", "") // n1 has everything
		g.spare.stop()
		awaits(g.m.t, "the group is recovered", func() bool {
			_, plan := g.ask(g.admin, "GET", "/recover", "")
			return fieldIn(plan, "token") != "" && g.tryAs(g.admin, "POST", "/recover", `{"token": `+fieldIn(plan, "token")+`}`) == "ok"
		})
	}},
}

// stateKind is a kind of replicated state.
type stateKind struct {
	name   string
	covers string // key spaces and subjects of package engine
	use    func(*eventGroup) string
}

var stateKinds = []stateKind{
	{"reads", "", func(g *eventGroup) string { return g.read(g.m) + "; " + g.read(g.far) }},
	{"formulas", "", func(g *eventGroup) string {
		return g.try("POST", "/query", `{"body": "var all = 0\neach t in table things index odd: all = all + t.twice\nreturn all"}`, "result")
	}},
	{"watches", "", func(g *eventGroup) string {
		const watch = `{"queries": [{"query": {"body": "get things[1] as t\nreturn t.n"}}]}`
		status, text := g.ask(g.app, "POST", "/watch", watch)
		return eventCell(status, text, "result", "code")
	}},
	{"outcomes", "Outcomes Packed Sessions Used", func(g *eventGroup) string {
		return strings.Replace(g.try("POST", "/transactions", eventFirst, "revision"), "revision "+g.first, "as recorded", 1)
	}},
	{"feed", "Feed", func(g *eventGroup) string {
		return g.try("GET", "/changes?follow=false&tables=things&from="+g.first, "", "op")
	}},
	{"rights", "Meta", func(g *eventGroup) string {
		return g.try("GET", "/tables/things/rows", "") + "; " + g.try("POST", "/transactions", `{"procedure": "other", "params": {"id": 1}}`)
	}},
	{"users", "", func(g *eventGroup) string {
		const seat = `{"body": "upsert seats {id: 2, until: tx.now + duration('1h')}"}`
		return g.tryAs(g.user, "GET", "/tables/seats/rows", "", "id") + "; " + g.tryAs(g.user, "POST", "/transactions?"+g.timeout(), seat)
	}},
	{"indexes", "Indexes", func(g *eventGroup) string {
		return g.steps(`{"insert": {"table": "things", "row": {"id": 3, "n": 1}}}`)
	}},
	{"rows", "Rows", func(g *eventGroup) string {
		return g.steps(`{"expect": {"table": "things", "key": [1], "revision": ` + g.row + `}}, {"update": {"table": "things", "key": [1], "set": {"n": 7}}}`)
	}},
	{"sequences", "", func(g *eventGroup) string {
		const bill = `{"steps": [{"insert": {"table": "bills", "row": {"first": 1}, "as": "b"}}], "return": "b.nr"}`
		return g.try("POST", "/transactions?"+g.timeout(), bill, "result")
	}},
	{"imports", "", func(g *eventGroup) string {
		return g.try("POST", "/transactions?"+g.timeout(), `{"import": {"table": "things", "id": "x", "from": 1, "to": 2, "rows": [{"id": 4, "n": 4}]}}`)
	}},
	{"sql", "", func(g *eventGroup) string {
		const update = `{"statements": [{"sql": "update things set n = n + 0 where id = 1 returning n"}]}`
		return g.try("POST", "/execute?"+g.timeout(), update, "changes") + "; " + g.try("POST", "/execute?"+g.timeout(), eventBatch, "called", "done")
	}},
	{"migrations", "", func(g *eventGroup) string {
		_, shown := g.ask(g.admin, "GET", "/schema", "")
		_, history, _ := strings.Cut(shown, `"conversions":`)
		return eventCell(200, history, "table", "from", "procedure", "done")
	}},
	{"expiries", "", func(g *eventGroup) string {
		return g.steps(`{"update": {"table": "seats", "key": [1], "set": {"until": "tx.now"}}}`) + "; " + g.try("GET", "/tables/seats/rows?key=1", "")
	}},
	{"tasks", "Tasks", func(g *eventGroup) string { return g.steps(`{"expect_task": ` + g.epoch + `}`) }},
	{"holders", "", func(g *eventGroup) string {
		return g.tryAs(g.holder, "POST", "/transactions?"+g.timeout(), `{"steps": [{"delete": {"table": "seats", "key": [0], "optional": true}}]}`)
	}},
	{"versions", "", func(g *eventGroup) string {
		path := "/v1/tasks/" + g.task
		listed := g.tryAs(g.admin, "GET", path+"/versions?group="+g.name, "", "status")
		if g.name == "barrier" { // no other hold stops a deployment, whose commits take long on a busy machine
			path += "?" + g.timeout()
		}
		return listed + "; " + g.tryAs(g.admin, "PUT", path, deployment(g.name, g.program, `"role": "reader"`))
	}},
	{"messages", "Messages topic", func(g *eventGroup) string {
		appended := g.try("POST", "/topics/news?"+g.timeout(), `{"value": {"at": "2026-06-02T00:00:00Z"}}`, "first_offset")
		if _, offset, _ := strings.Cut(appended, "first_offset "); len(offset) > 1 {
			appended = "ok, after a gap"
		}
		return appended + "; " + g.try("GET", "/topics/news?follow=false&offset=1", "", "at")
	}},
	{"consumers", "Topics", func(g *eventGroup) string {
		const work = "/topics/news/consumers/work"
		return g.try("POST", work+"/ack?"+g.timeout(), `{"receipts": [`+g.receipt+`]}`, "count") + "; " + g.try("POST", work+"/receive?"+g.timeout(), "{}", "attempt")
	}},
	{"dead", "", func(g *eventGroup) string {
		return g.try("GET", eventDoomed+"/dead", "", "offset") + "; " + g.try("POST", eventDoomed+"/discard?"+g.timeout(), `{"offsets": [0]}`, "count") +
			"; " + g.tryAs(g.admin, "GET", eventDoomed, "", "dead")
	}},
	{"calls", "timer.Space timer", func(g *eventGroup) string {
		return g.try("POST", "/transactions?"+g.timeout(), `{"steps": [{"forget": {"id": "'call'", "as": "found"}}], "return": "found"}`, "result")
	}},
	{"schedules", "", func(g *eventGroup) string {
		cell := g.tryAs(g.admin, "GET", "/timers", "", "paused") + "; " + g.tryAs(g.admin, "POST", "/schedules/daily/pause?"+g.timeout(), "")
		if strings.HasSuffix(cell, "row_held") {
			return cell // the run would only wait for its timeout too
		}
		return cell + "; " + g.tryAs(g.admin, "POST", "/schedules/rows/run?"+g.timeout(), "")
	}},
	{"files", "file.Space file.PieceSpace file", func(g *eventGroup) string {
		return g.try("GET", "/files/a", "") + "; " + g.try("DELETE", "/files/a?"+g.timeout(), "")
	}},
	{"uploads", "", func(g *eventGroup) string {
		stored, open := g.upload("stored", "bytes */*", ""), g.upload("open", "bytes 2-2/4", "c")
		return eventCell(stored.status, stored.body, "size") + "; " + eventCell(open.status, open.body) + "; " +
			g.try("GET", "/uploads", "", "received") + "; " + g.try("DELETE", "/uploads/open?id=open&"+g.timeout(), "", "status")
	}},
	{"holds", "Parts Across part coordinator loss", func(g *eventGroup) string {
		if !g.held { // it would have kept the event waiting
			return g.try("POST", "/transactions?"+g.timeout(), fmt.Sprintf(`{"id": "later", "hold": "5m", "parts": [{"group": %q, %s}]}`, g.name, eventHeld), "status") +
				"; " + g.try("POST", "/transactions/later/abort", "")
		}
		return g.try("POST", "/transactions/earlier/commit", "") + "; " + g.tryAs(g.admin, "GET", "/tables/things/rows?key=9", "")
	}},
	{"erasures", "erase", func(g *eventGroup) string {
		return g.tryAs(g.admin, "GET", "/erasure", "", "status") + "; " + g.tryAs(g.admin, "POST", "/erasure?"+g.timeout(), "", "status")
	}},
	{"schema", "Change", func(g *eventGroup) string {
		_, present := g.ask(g.admin, "GET", "/schema?types=false", "")
		indexed := strings.Replace(present, `"expires":"until"`, `"expires":"until","indexes":{"by_id":{"columns":["id"]}}`, 1)
		return g.tryAs(g.admin, "PUT", "/schema?"+g.timeout(), indexed)
	}},
	{"quotas", "quota", func(g *eventGroup) string {
		cell := g.tryAs(g.admin, "PUT", "/settings", `{"quota": "1TiB"}`)
		awaits(g.t, "the group has its quota and knows its size", func() bool {
			_, status := g.ask(g.admin, "GET", "", "")
			return strings.Contains(status, `"limit_bytes"`) && !strings.Contains(status, `"measuring"`)
		})
		return cell
	}},
}
