package node_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"lockstep/router/api"
	"lockstep/txlog/testkit/wait"
)

func (m *member) status() (s api.ClusterStatus) {
	m.t.Helper()
	if err := json.Unmarshal([]byte(m.must("GET", "/v1/status", "")), &s); err != nil {
		m.t.Fatal(err)
	}
	return s
}

// untilStatus waits until a node's cluster status meets a condition.
func (m *member) untilStatus(what string, is func(s *api.ClusterStatus) bool) api.ClusterStatus {
	m.t.Helper()
	return wait.Until(m.t, m.cfg.Name+" finds that "+what, func() (api.ClusterStatus, bool) { s := m.status(); return s, is(&s) })
}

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
