package node_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestDryRunsWriteNothingThroughAnyNode(t *testing.T) {
	t.Parallel()
	nodes := cluster(t, 2, 1)
	m := nodes[0]
	const group, add = "/v1/groups/tried", `{"id": "once", "procedure": "add", "params": {"id": 1}}`
	m.must("POST", "/v1/groups", `{"name": "tried", "nodes": ["n1"]}`)
	m.must("PUT", group+"/schema", `{"tables": {"t": {"columns": {"id": {"type": "int"}}, "key": ["id"]}}, "procedures": {
		"put": {"private": true, "params": {"id": "int"}, "steps": [{"insert": {"table": "t", "row": {"id": "params.id"}}}]},
		"add": {"params": {"id": "int"}, "steps": [{"call": {"procedure": "put", "params": {"id": "params.id"}}}], "return": "caller.name"}}}`)
	check := func(status int, text, want string) {
		t.Helper()
		if !strings.Contains(text, want) {
			t.Errorf("want %s, got %d %s", want, status, text)
		}
	}
	for _, n := range nodes {
		for _, c := range [][3]string{
			{"/transactions?dry_run=true", add, `"rows":[{"table":"t","op":"insert","key":[1]`},
			{"/procedures/add?dry_run=true&trace=true", `{"id": 1}`, `"step":"steps[0] > put.steps[0]"`},
			{"/transactions?dry_run=true", `{"parts": [{"group": "tried", "procedure": "add", "params": {"id": 1}}]}`, "each line or part by itself"},
			{"/transactions?dry_run=true", `{"procedure": "add", "over": {"table": "t"}}`, "it takes a procedure or steps"},
			{"/procedures/put?dry_run=true", `{"id": 1}`, "put is private"},
			{"/transactions", `{"parts": [{"group": "tried", "procedure": "put", "params": {"id": 1}}]}`, "put is private"},
		} {
			status, text := n.as("", "POST", group+c[0], c[1])
			check(status, text, c[2])
		}
	}
	m.must("PUT", "/v1/roles/adder", `{"role": "adder", "group": "tried", "call": ["add"]}`)
	root := m.grant("", "root", "admin")
	wants := map[string]string{
		root:                                `"result":"root"`,
		m.grant("", "ann", "adder"):         "read: [t]",
		m.grant("", "bob", "reader"):        "bob may not call add",
		m.grant("", "eve", "writer@others"): "no role in the group",
	}
	m.expecter(root)("PUT", "/v1/auth", `{"enabled": true}`, 200)
	for token, want := range wants {
		status, text := m.as(token, "POST", group+"/transactions?dry_run=true", add)
		check(status, text, want)
	}
	m.expecter(root)("PUT", "/v1/roles/tester", `{"role": "tester", "group": "tried", "call": ["add"], "read": ["t"]}`, 201)
	for token, want := range map[string]string{root: `"trace":[`, m.grant(root, "tom", "tester"): `"omitted":{"trace":2},"withheld":["the steps of procedures need`} {
		status, text := m.as(token, "POST", group+"/dry-run?trace=true", add)
		check(status, text, want)
	}
	status, text := m.as(root, "POST", group+"/transactions", add)
	check(status, text, `"status":"committed"`)
}

func TestNoLineReachesAPrivateProcedure(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 1)[0]
	const group = "/v1/groups/closed"
	m.must("POST", "/v1/groups", `{"name": "closed", "nodes": ["n1"]}`)
	m.must("PUT", group+"/schema", `procedures: {inner: {private: true}, outer: {steps: [{call: {procedure: inner}}]}}`)
	for path, line := range map[string]string{"/transactions": "DOC\n", "/batch": `{"transaction": DOC}` + "\n"} {
		lines := ""
		for _, doc := range []string{
			`{"procedure":"inner","params":{}}`,
			`{"steps": [{"expect_task": {"task": "job", "epoch": 1}}, {"call": {"procedure": "inner"}}]}`, // as a task's holder
			`{"procedure":"outer","params":{}}`,
		} {
			lines += strings.Replace(line, "DOC", doc, 1)
		}
		_, _, text := m.ask("POST", group+path, "application/x-ndjson", []byte(lines))
		refused := 0
		for answer := range strings.Lines(text) {
			if strings.Contains(answer, "inner is private") {
				refused++
			}
		}
		if refused != 2 || strings.Count(text, `"status":"committed"`) != 1 {
			t.Errorf("%s: %s", path, text)
		}
	}
}

func TestADryRunSaysWhyTheRealRunWouldWait(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 1)[0]
	const group = "/v1/groups/tried"
	const present = `{tables: {t: {columns: {id: {type: int}, n: {type: int, default: 0}}, key: [id]}}, procedures: {nothing: {}}}`
	const insert = `{"steps": [{"insert": {"table": "t", "row": {"id": 2}}}]}`
	indexed, extended := strings.Replace(present, "[id]", "[id], indexes: {by_n: {columns: [n]}}", 1), strings.Replace(present, "nothing", "other: {}, nothing", 1)
	m.must("POST", "/v1/groups", `{"name": "tried", "nodes": ["n1"]}`)
	m.must("PUT", group+"/schema", present)
	m.must("POST", group+"/transactions", strings.Replace(insert, "2", "1", 1))
	wantHeld := func(doc string, reasons ...string) {
		t.Helper()
		method, path := "PUT", "/schema"
		if doc == insert {
			method, path = "POST", "/transactions"
		}
		_, held, is := strings.Cut(m.must(method, group+path+"?dry_run=true", doc), `"held":`)
		if wantParts(t, held, reasons...); is != (len(reasons) > 0) {
			t.Errorf("%s: held is %q", doc, held)
		}
	}
	wantHeld(insert)
	wantHeld(extended)

	m.must("POST", group+"/timers/pause", "")
	wantParts(t, m.must("POST", group+"/dry-run", `{"steps": [{"later": {"call": "nothing", "id": "tx.id", "at": "tx.now"}}]}`), `"paused":true`)

	m.must("POST", group+"/transactions", `{"id": "h", "hold": "5m", "parts": [{"group": "tried", "steps": [{"scan": {"table": "t", "count": true, "as": "n"}}]}]}`)
	wantHeld(present)
	wantHeld(extended, "across groups")

	now := time.Now().UTC()
	m.must("PUT", group+"/settings", fmt.Sprintf(`{"update_windows": [{"deny": "updates", "from": %q, "to": %q}]}`,
		now.Add(-time.Hour).Format("15:04"), now.Add(time.Hour).Format("15:04")))
	wantHeld(insert, "accepted again at", "holds rows of t")

	eventually(t, func() error { // the hold keeps this change from ending
		if _, text := m.as("", "PUT", group+"/schema?timeout=0.3", indexed); !strings.Contains(text, "still running") {
			return errors.New(text)
		}
		return nil
	})
	wantHeld(present, "another change")
	wantHeld(extended, "another change", "across groups")
	wantHeld(indexed, "this change is under way", "across groups")
}
