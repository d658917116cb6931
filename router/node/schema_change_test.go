package node_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"lockstep/engine"
	"lockstep/router/node"
)

// slowCheck costs about 20,000 units per row, so a backfill advances only a few rows at a time.
var slowCheck = `{expr: "` + strings.Repeat("[1, 2, 3, 4, 5, 6, 7, 8].all(a, [1, 2, 3, 4, 5, 6, 7, 8].all(b, [1, 2, 3, 4, 5, 6, 7, 8].all(c, a + b + c > 0))) && ", 3) + `row.id >= 0", code: negative}`

func notes(checks, indexes string) string {
	return "tables: {notes: {columns: {id: {type: int}, text: {type: string}}, key: [id], checks: [" + checks + "], indexes: {" + indexes + "}}}"
}

// haltableChanges starts a node with the group notes. Its schema changes take no step while halted is set,
// so they can't end before a test has looked at them.
func haltableChanges(t *testing.T) (m *member, halted *atomic.Bool) {
	halted = new(atomic.Bool)
	m = cluster(t, 1, 0, func(cfg *node.Config) {
		node.Halt(cfg, func(step string) bool { return step == "change the schema of notes" && halted.Load() })
	})[0]
	m.must("POST", "/v1/groups", `{"name": "notes", "nodes": ["n1"]}`)
	m.must("PUT", "/v1/groups/notes/schema", notes("", ""))
	return m, halted
}

func (m *member) isBuilding() bool {
	return strings.Contains(m.must("GET", "/v1/status", ""), `"state":"building"`)
}

func (m *member) writeNotes(rows int) {
	const inserts = 250
	for first := 0; first < rows; first += inserts {
		var steps []string
		for id := first; id < first+inserts; id++ {
			steps = append(steps, fmt.Sprintf(`{"insert": {"table": "notes", "row": {"id": %d, "text": "'t'"}}}`, id))
		}
		m.must("POST", "/v1/groups/notes/transactions", `{"steps": [`+strings.Join(steps, ",")+`]}`)
	}
}

type changeAnswer struct {
	Code    string `json:"code"`
	Detail  string `json:"detail"`
	Version uint64 `json:"version"`
	Broken  uint64 `json:"rows_broken"`
	Change  *struct {
		Version  uint64 `json:"version"`
		State    string `json:"state"`
		RowsDone uint64 `json:"rows_done"`
	} `json:"schema_change"`
	Errors []struct{ Pointer, Detail, Snippet string } `json:"errors"`
}

func (m *member) putSchema(t *testing.T, query, doc string) (int, changeAnswer) {
	status, _, text := m.ask("PUT", "/v1/groups/notes/schema"+query, "application/yaml", []byte(doc))
	var a changeAnswer
	decode(t, text, &a)
	return status, a
}

// Only one schema change runs at a time (409 change_in_progress). At the deadline the client gets
// 504 outcome_unknown and resends the document. Meanwhile transactions use the current schema, and
// status shows the progress.
func TestSlowChangeInSteps(t *testing.T) {
	t.Parallel()
	m, halted := haltableChanges(t)
	const rows = 1500
	m.writeNotes(rows)

	// The deadline passes, but the change continues.
	halted.Store(true)
	slow := notes(slowCheck, "by_text: {columns: [text]}")
	var a changeAnswer
	status := 504
	for tenths := 1; status == 504 && a.Change == nil; tenths++ {
		status, a = m.putSchema(t, fmt.Sprintf("?timeout=%d.%d", tenths/10, tenths%10), slow)
	}
	if status != 504 || a.Code != "outcome_unknown" || a.Change.Version != 1 || a.Change.State != "building" {
		t.Fatalf("a change that takes long: %d %+v", status, a)
	}
	if status, a = m.putSchema(t, "", notes("", "by_id: {columns: [text, id]}")); status != 409 || a.Code != "change_in_progress" || a.Change == nil {
		t.Errorf("another change meanwhile: %d %+v", status, a)
	}
	m.must("POST", "/v1/groups/notes/transactions", `{"steps": [{"update": {"table": "notes", "key": ["3"], "set": {"text": "'u'"}}}]}`)
	if text := m.must("GET", "/v1/status", ""); !strings.Contains(text, `"schema_change":{"change":1,"version":1,"state":"building","started":"20`) {
		t.Errorf("status says nothing of the change: %s", text)
	}
	// The same document again waits for the same change.
	halted.Store(false)
	if status, a = m.putSchema(t, "?timeout=50", slow); status != 200 || a.Version < 9 {
		t.Fatalf("asked for again: %d %+v", status, a)
	}
	version := a.Version
	if text := m.must("GET", "/v1/status", ""); strings.Contains(text, "schema_change") {
		t.Errorf("status still reports the change: %s", text)
	}
	if status, a = m.putSchema(t, "", slow); status != 200 || a.Version != version {
		t.Errorf("what already is: %d %+v", status, a)
	}

	// Rows that break a change are named; nothing has changed.
	status, a = m.putSchema(t, "", notes("", "alone: {columns: [text], unique: true}"))
	if status != 422 || a.Code != "invalid" || a.Broken != rows-2 || len(a.Errors) != 20 || a.Errors[0].Pointer != "/tables/notes/indexes/alone" {
		t.Errorf("a change that rows break: %d %+v", status, a)
	}
	status, a = m.putSchema(t, "", notes(`{expr: "row.txt != ''", code: empty}`, ""))
	if status != 422 || len(a.Errors) != 1 || a.Errors[0].Pointer != "/tables/notes/checks/0/expr" || a.Errors[0].Snippet != "row.txt != ''\n    ^" ||
		!strings.HasPrefix(a.Detail, "tables.notes.checks[0].expr: line 1: column 5 of the expression: no field txt in notes") {
		t.Errorf("a wrong expression: %d %+v", status, a)
	}
	if text := m.must("GET", "/v1/groups/notes/schema", ""); strings.Contains(text, "alone") {
		t.Errorf("a refused change holds: %s", text)
	}
	// A write that violates a pending change commits, and the change is abandoned.
	halted.Store(true)
	answer := make(chan changeAnswer, 1)
	go func() {
		_, a := m.putSchema(t, "?timeout=50", notes(strings.Replace(slowCheck, "negative", "below_zero", 1)+", {expr: \"row.text != 'bad'\", code: bad_text}", ""))
		answer <- a
	}()
	awaits(t, "the change begins", m.isBuilding)
	m.must("POST", "/v1/groups/notes/transactions", `{"steps": [{"update": {"table": "notes", "key": ["4"], "set": {"text": "'bad'"}}}]}`)
	halted.Store(false)
	if a := <-answer; a.Code != "invalid" || a.Broken != 1 || len(a.Errors) != 1 || !strings.Contains(a.Errors[0].Detail, "the row with key [4] does not pass the check bad_text; revision ") {
		t.Errorf("a change that a write breaks: %+v", a)
	}
}

// Every way to replace a schema has the same plan, and only admins of the cluster see roles in it.
func TestPlanOfASchemaChange(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 0)[0]
	const path = "/v1/groups/notes/schema"
	const doc = "tables: {t: {key: [id], columns: {id: {type: int}, owner: {type: string}, at: {type: timestamp}}}}"
	without := strings.Replace(doc, "owner: {type: string}, ", "", 1)
	admin := m.grant("", "admin", "admin")
	expect := m.expecter(admin)
	expect("POST", "/v1/groups", `{"name": "notes", "nodes": ["n1"]}`, 201)
	expect("PUT", path, doc, 201)
	m.enableAuthentication(admin)
	expect("PUT", "/v1/roles/till", "role: till\ngroup: notes\nread: [{table: t, when: \"row.owner == caller.name\"}]", 201)

	// The table is empty, but a row may be written before the change is.
	expect("PUT", path+"?drops=refuse", strings.Replace(doc, "key:", "expires: at, key:", 1), 409, "drops_data", "tables.t.expires")
	expect("PUT", path+"?breaks=refuse", without, 409, "breaks_dependants", `"name":"till"`, `"kind":"feed"`)
	expect("PUT", path+"?breaks=no", without, 400, "write allow or refuse")
	converted := strings.Replace(doc, "type: string", `type: string, from: "old.owner + '@shop'"`, 1)
	expect("PUT", path+"?breaks=refuse", converted, 409, "the role till will see the converted values of t.owner")
	local := m.grant(admin, "local", "admin@notes")
	if status, text := m.as(local, "PUT", path+"?breaks=refuse", without); status != 409 || strings.Contains(text, "till") || !strings.Contains(text, `"kind":"role","count":1`) {
		t.Errorf("the admin of one group: %d %s", status, text)
	}
	expect("PUT", path, without, 200, `"name":"till"`)

	m.expecter(m.grant(admin, "operator", "operator"))("POST", path+"/purge?name=t.owner", "", 403)
	expect("POST", path+"/restore?name=t.owner&breaks=refuse", "", 409, "inserts must now set it")
	expect("POST", path+"/restore?name=t.owner", "", 200, `"adds":["tables.t.columns.owner"]`)
	expect("PUT", path, doc, 200, `"changed":false`)
	expect("PUT", path, without, 200)
	m.expecter(local)("POST", path+"/purge?name=t.owner", "", 200)
	expect("POST", path+"/restore?name=t.owner", "", 404)

	const topic = "topics: {q: {}}"
	expect("PUT", path, topic, 200)
	expect("PUT", path+"?breaks=refuse&language=1", topic, 422, "needs language version 5")
	expect("PUT", path+"?breaks=refuse&language=5", topic, 200, `"changed":true`)
}

func TestAClusterOfAnOlderFormatNamesWhatItLacks(t *testing.T) {
	t.Parallel()
	m, token := guardedNode(t, engine.FormatServices, "tables: {t: {key: [id], columns: {id: {type: int}}}}")
	const path = "/v1/groups/g/schema"
	admin := m.expecter(token)
	admin("PUT", path, "{}", 200)
	admin("POST", path+"/purge?name=t", "", 422, "lockstep cluster format 7")
	admin("PUT", path, "procedures: {a: {return: '1'}}\nschedules: {s: {every: 1s, call: a}}", 400, "Before that, run: lockstep cluster format 5")
}

func TestThePlanNamesAPausedScheduleThatOwesRuns(t *testing.T) {
	t.Parallel()
	const procedures = "procedures: {a: {return: '1'}}\n"
	m, token := guardedNode(t, engine.FormatGuards, procedures+"schedules: {s: {every: 1s, call: a}}")
	m.expecter(token)("POST", "/v1/groups/g/schedules/s/pause", "", 200)
	awaits(t, "the plan names the schedule", func() bool {
		_, plan := m.as(token, "PUT", "/v1/groups/g/schema?dry_run=true", procedures)
		return strings.Contains(plan, "the schedule s will lose")
	})
}

// The time of a group stands still without entries, but a change would get the present time.
func TestThePlanOfAQuietGroupCountsTheRowsThatHaveExpiredSince(t *testing.T) {
	t.Parallel()
	const doc = "tables: {t: {key: [id], columns: {id: {type: int}, until: {type: timestamp}}}}"
	m, token := guardedNode(t, engine.FormatGuards, doc)
	m.expecter(token)("POST", "/v1/groups/g/transactions", `{"steps": [{"insert": {"table": "t", "row": {"id": 1, "until": "tx.now + duration('1s')"}}}]}`, 200)
	awaits(t, "the plan counts the row", func() bool {
		_, plan := m.as(token, "PUT", "/v1/groups/g/schema?dry_run=true", strings.Replace(doc, "key:", "expires: until, key:", 1))
		return strings.Contains(plan, `"expired":1`)
	})
}

func TestBothNamesWorkAfterARename(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 0)[0]
	has := func(text string, parts ...string) {
		t.Helper()
		for _, part := range parts {
			if !strings.Contains(text, part) {
				t.Errorf("%s\nlacks %s", text, part)
			}
		}
	}
	const (
		g       = "/v1/groups/bank"
		renamed = `tables: {people: {renamed_from: users, key: [nr], columns: {nr: {type: int, renamed_from: id}, town: {type: string, renamed_from: city}}}}`
		final   = `tables: {people: {key: [nr], columns: {nr: {type: int}, town: {type: string}}}}`
	)
	move := func(city string) {
		m.must("POST", g+"/transactions", `{"steps": [{"upsert": {"table": "users", "row": {"id": 1, "city": "'`+city+`'"}}}]}`)
	}
	m.must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n1"]}`)
	m.must("PUT", g+"/schema", `tables: {users: {key: [id], columns: {id: {type: int}, city: {type: string}}}}`)
	feed := m.follow("?from=0&tables=users&where=new.city!=''", "")
	move("Oslo")
	before, _ := feed.next()

	_, _, refusal := m.ask("PUT", g+"/schema?drops=refuse", "application/yaml", []byte(final))
	has(refusal, "drops_data", "renamed_from")
	has(m.must("PUT", g+"/schema?drops=refuse", renamed), `"renames":[{"place":"tables.people","from":"users"}`)
	move("Rome")
	_, event := feed.next()
	has(event, `"table":"users"`, `"new":{"city":"Rome","id":1,"nr":1,"town":"Rome"}`)
	for _, table := range []string{"users", "people"} {
		has(m.must("GET", g+"/tables/"+table+"/rows", ""), `"city":"Rome"`, `"town":"Rome"`)
		has(m.must("POST", g+"/sql", `{"sql": "select city || town from `+table+` where id = 1 or nr = 1 order by id"}`), `[["RomeRome"]]`)
	}

	has(m.must("PUT", g+"/schema?drops=refuse&breaks=allow", final), `"retires":[{"place":"tables.people","from":"users"}`)
	_, event = feed.next()
	has(event, "the table users is now called people")
	_, event = m.follow("?from=0&tables=people", "").next()
	has(event, `"table":"people"`, `"town":"Oslo"`)
	has(m.must("GET", g+"/tables/users/rows?at_revision="+before, ""), `"city":"Oslo"`)

	m.must("POST", "/v1/groups", `{"name": "fresh", "nodes": ["n1"]}`)
	m.must("PUT", "/v1/groups/fresh/schema", renamed)
	m.must("GET", "/v1/groups/fresh/tables/users/rows", "")
}
