package node_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"lockstep/policy"
	"lockstep/policy/history"
	"lockstep/txlog/testkit/wait"
)

// Each primary records its part of the status history, and any node returns all of it.
func TestSlowHistoryOfAGroup(t *testing.T) {
	t.Parallel()
	nodes := zoned(t)
	n1, n2, n3 := nodes[0], nodes[1], nodes[2]
	recorded := func(m *member, what ...string) *history.Recording {
		t.Helper()
		text := wait.Until(t, fmt.Sprintf("%q is recorded", what), func() (string, bool) {
			text := m.must("GET", "/v1/groups/bank/history?since=1h", "")
			return text, !slices.ContainsFunc(what, func(w string) bool { return !strings.Contains(text, w) })
		})
		rec, err := history.Read(strings.NewReader(text))
		if err != nil {
			t.Fatal(err)
		}
		return rec
	}
	// A deleted task ends. It doesn't count as unassigned.
	n2.must("PUT", "/v1/tasks/short", `{"group": "bank"}`)
	recorded(n3, `"task":"short","holder":"n`)
	n2.must("DELETE", "/v1/tasks/short", "")
	recorded(n3, `"task":"short","cause":"shutdown","why":"the task was deleted"`)
	n1.lead()
	first := recorded(n3, `"begin":true`, `"n3":{"status":"available"`, `"task":"primary","holder":"n1"`)
	n2.lead()
	rec := wait.Until(t, "that n2 leads now is recorded", func() (*history.Recording, bool) {
		rec := recorded(n3, `"task":"primary","holder":"n1"`, `"task":"primary","holder":"n2"`)
		return rec, len(rec.Records) > len(first.Records)
	})
	// It can be played back.
	compiler, err := policy.NewCompiler()
	if err != nil {
		t.Fatal(err)
	}
	p, problems := compiler.Read([]byte(`{"policy": "far", "task": "primary", "prefer": [{"expr": "node.labels.zone == 'us'"}]}`))
	if problems != nil {
		t.Fatal(problems)
	}
	set, err := compiler.NewSet(p)
	if err != nil {
		t.Fatal(err)
	}
	report, err := history.Backtest(rec, set, []string{"primary"})
	if err != nil || len(report.Tasks) != 1 || report.Tasks[0].Recorded.Moves == 0 || report.Tasks[0].Tried.OnNode["n3"] == 0 {
		t.Errorf("%+v %v", report, err)
	}
	// Older records are omitted, and an unreachable node is named.
	n1.refuses("GET", "/v1/groups/bank/history?since=yesterday", "", 400, "malformed", "1h30m")
	n1.refuses("GET", "/v1/groups/nowhere/history", "", 404, "unknown_group", "nowhere")
	n3.stop()
	if _, head, _ := n1.ask("GET", "/v1/groups/bank/history", "", nil); head.Get("Lockstep-Missing") != "n3" {
		t.Errorf("missing are %q", head.Get("Lockstep-Missing"))
	}
}
