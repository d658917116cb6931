package node_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"lockstep/policy"
	"lockstep/policy/history"
	"lockstep/router/api"
	"lockstep/txlog/testkit/wait"
)

func nodeIs(name, status, reason string) func(s *api.ClusterStatus) bool {
	return func(s *api.ClusterStatus) bool {
		for _, n := range s.Nodes {
			if n.Name == name {
				return n.Status == status && strings.Contains(n.Reason, reason)
			}
		}
		return false
	}
}

// primaryOf returns the primary recorded in the group's log.
func primaryOf(g *api.GroupStatus) api.TaskBrief {
	for _, t := range g.Tasks {
		if t.Task == "primary" {
			return t
		}
	}
	return api.TaskBrief{}
}

// Any node reports the status of all groups (patent, paragraph 39): each problem with its effect
// and fix, and each group's recorded primary.
func TestSlowStatusReportsProblems(t *testing.T) {
	t.Parallel()
	nodes := three(t)
	for _, n := range nodes {
		s := n.untilStatus("all is well", func(s *api.ClusterStatus) bool {
			for _, n := range s.Nodes {
				if n.Status != "available" || n.CPU == nil {
					return false
				}
			}
			g := s.Groups[0]
			return len(s.Nodes) == 3 && g.GroupHealth.Status == api.HealthAvailable && len(s.Troubles) == 0 &&
				primaryOf(&g).Holder == g.Primary
		})
		if f := s.Nodes[0]; *f.DiskFree <= 0 || *f.MemoryFree <= 0 || f.OS == "" || f.Arch == "" {
			t.Errorf("%s says of n1: %+v", n.cfg.Name, f)
		}
		if p := primaryOf(&s.Groups[0]); p.Epoch == 0 || p.Reason != "normal" || p.Since.IsZero() {
			t.Errorf("the first primary is recorded as %+v", p)
		}
	}
	first := nodes[0].status().Groups[0].Primary
	var left []*member
	for _, n := range nodes {
		if n.cfg.Name == first {
			n.stop()
		} else {
			left = append(left, n)
		}
	}
	s := left[0].untilStatus("the primary's node is away", nodeIs(first, "unavailable", "nobody listens at its address"))
	s = left[1].untilStatus("another leads, with the reason", func(s *api.ClusterStatus) bool {
		g := s.Groups[0]
		return g.GroupHealth.Status == api.HealthDegraded && g.Primary != "" && g.Primary != first &&
			primaryOf(&g).Holder == g.Primary
	})
	if p := primaryOf(&s.Groups[0]); p.Reason != "shutdown" || p.Epoch < 2 {
		t.Errorf("after a clean stop, the next primary is recorded as %+v", p)
	}
	left[1].stop()
	s = left[0].untilStatus("the group has no majority", func(s *api.ClusterStatus) bool {
		return s.Groups[0].GroupHealth.Status == api.HealthNoQuorum
	})
	if !slices.ContainsFunc(s.Troubles, func(x api.Trouble) bool {
		return x.Severity == api.Critical && strings.Contains(x.Do, first) && strings.Contains(x.Do, "lockstep group recover bank")
	}) {
		t.Errorf("the troubles are %+v", s.Troubles)
	}
	if status, _, text := left[0].ask("GET", "/v1/groups/bank/tables/accounts/rows?consistency=local", "", nil); status != 200 {
		t.Errorf("a local read without a majority: %d %s", status, text)
	}
}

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

// Load balancers use readiness. A node stays ready if a group loses its majority, because local
// reads and other groups still need it. Any node reports the group's health separately.
func TestSlowAGroupWithoutPrimaryLeavesItsNodesReady(t *testing.T) {
	t.Parallel()
	nodes := cluster(t, 3, 2)
	n1, n2, n3 := nodes[0], nodes[1], nodes[2]
	n1.must("POST", "/v1/groups", `{"name": "solo", "nodes": ["n1"]}`)
	answers := func(m *member, path string, want int, code string) {
		t.Helper()
		eventually(t, func() error {
			if status, _, text := m.ask("GET", path, "", nil); status != want || !strings.Contains(text, code) {
				return fmt.Errorf("%s of %s answers %d, not %d %s: %s", path, m.cfg.Name, status, want, code, text)
			}
			return nil
		})
	}
	for _, m := range nodes {
		answers(m, "/v1/groups/bank/health", 200, "ready")
	}
	n2.stop()
	n1.until("the bank has no primary", func(g api.GroupStatus) bool { return g.Primary == "" })
	for _, m := range []*member{n1, n3} {
		answers(m, "/readyz", 200, "ready")
		answers(m, "/v1/groups/bank/health", 503, "no_quorum")
		answers(m, "/v1/groups/solo/health", 200, "ready")
	}
	n3.stop()
	answers(n1, "/v1/groups/solo/health", 200, "ready")
	answers(n1, "/v1/groups/bank/tables/accounts/rows?consistency=local", 200, "rows")
	answers(n1, "/readyz", 200, "ready")
}

func TestMistakesAndFailuresAreReported(t *testing.T) {
	t.Parallel()
	n1 := newMember(t, "n1")
	n1.cfg.Replace = true
	if err := n1.refused(); !strings.Contains(err.Error(), "replace is given without join") {
		t.Errorf("--bootstrap --replace on an empty folder: %v", err)
	}
	n1.cfg.Join, n1.cfg.BackupDir = []string{n1.cfg.Raft}, filepath.Join(t.TempDir(), "backups")
	n1.start()
	n2, n3 := newMember(t, "n2", n1.cfg.Raft), newMember(t, "n3", n1.cfg.Raft)
	for _, n := range []*member{n2, n3} {
		n.start()
		n.awaitReady()
	}
	// With data, --bootstrap doesn't need the node's own address in --join.
	n1.stop()
	n1.cfg.Join = []string{n2.cfg.Raft}
	n1.start()
	n1.awaitReady()

	// Only the primary has a place for backups, so it holds the task.
	n1.must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n1", "n2", "n3"]}`)
	n1.must("PUT", "/v1/policies/first", `{"policy": "first", "task": "primary", "require": ["node.name == 'n1'"]}`)
	awaits(t, "n1 is primary and holds backup", func() bool {
		return n1.task("/v1/tasks/primary?group=bank").Holder == "n1" && n1.task("/v1/tasks/backup?group=bank").Holder == "n1"
	})
	if err := errors.Join(os.RemoveAll(n1.cfg.BackupDir), os.WriteFile(n1.cfg.BackupDir, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	n1.ask("POST", "/v1/tasks/backup/run?group=bank", "application/json", nil)
	n2.answerHas("", "/v1/status", `"severity":"warning","group":"bank","what":"the last backup of bank failed on n1`)

	var labels []string
	for i := range 64 {
		labels = append(labels, fmt.Sprintf(`"l%d": "x"`, i))
	}
	n1.must("PATCH", "/v1/nodes/n2", `{"labels": {`+strings.Join(labels, ",")+`}}`)
	n1.refuses("PATCH", "/v1/nodes/n2", `{"labels": {"more": "x"}}`, 422, "invalid", "at most 64 labels")

	n2.stop()
	n3.stop()
	n1.answerHas("", "/v1/status", "catalog has no majority")
	n1.refuses("PUT", "/v1/tasks/sweep", `{"group": "bank"}`, 503, "no_quorum", "certificates")
}
