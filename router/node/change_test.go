package node_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

// slowCheck costs about 20,000 units per row, so a backfill advances only a few rows at a time.
var slowCheck = `{expr: "` + strings.Repeat("[1, 2, 3, 4, 5, 6, 7, 8].all(a, [1, 2, 3, 4, 5, 6, 7, 8].all(b, [1, 2, 3, 4, 5, 6, 7, 8].all(c, a + b + c > 0))) && ", 3) + `row.id >= 0", code: negative}`

func notes(checks, indexes string) string {
	return "tables: {notes: {columns: {id: {type: int}, text: {type: string}}, key: [id], checks: [" + checks + "], indexes: {" + indexes + "}}}"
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
	if err := json.Unmarshal([]byte(text), &a); err != nil {
		t.Fatalf("%d %s: %v", status, text, err)
	}
	return status, a
}

// Only one schema change runs at a time (409 change_in_progress). At the deadline the client gets
// 504 outcome_unknown and resends the document. Meanwhile transactions use the current schema, and
// status shows the progress.
func TestSlowChangeInSteps(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 0)[0]
	m.must("POST", "/v1/groups", `{"name": "notes", "nodes": ["n1"]}`)
	m.must("PUT", "/v1/groups/notes/schema", notes("", ""))
	const rows = 1500
	m.writeNotes(rows)

	// The deadline passes, but the change continues.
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
	answer := make(chan changeAnswer, 1)
	go func() {
		_, a := m.putSchema(t, "?timeout=50", notes(strings.Replace(slowCheck, "negative", "below_zero", 1)+", {expr: \"row.text != 'bad'\", code: bad_text}", ""))
		answer <- a
	}()
	awaits(t, "the change begins", func() bool { return strings.Contains(m.must("GET", "/v1/status", ""), `"state":"building"`) })
	m.must("POST", "/v1/groups/notes/transactions", `{"steps": [{"update": {"table": "notes", "key": ["4"], "set": {"text": "'bad'"}}}]}`)
	if a := <-answer; a.Code != "invalid" || a.Broken != 1 || len(a.Errors) != 1 || !strings.Contains(a.Errors[0].Detail, "the row with key [4] does not pass the check bad_text; revision ") {
		t.Errorf("a change that a write breaks: %+v", a)
	}
}
