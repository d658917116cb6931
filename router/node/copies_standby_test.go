package node_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/txlog/testkit/wait"
)

// kinds describes a group's copies, such as "n1 n2 (n3)". Those in brackets have no vote.
func (m *member) kinds(group string) string {
	m.t.Helper()
	var list struct{ Partitions []api.PartitionStatus }
	decode(m.t, m.must("GET", "/v1/groups/"+group+"/partitions", ""), &list)
	var out []string
	for _, p := range list.Partitions {
		switch {
		case p.Kind == api.KindData && p.Votes:
			out = append(out, p.Node)
		case p.Kind == api.KindStandby && p.Role == api.KindStandby && !p.Votes:
			out = append(out, "("+p.Node+")")
		default:
			out = append(out, fmt.Sprintf("%s:%s:%s", p.Node, p.Kind, p.Role))
		}
	}
	return strings.Join(out, " ")
}

func (m *member) untilKinds(group, want string) {
	m.t.Helper()
	wait.Until(m.t, "the copies of "+group+" are "+want, func() (string, bool) { got := m.kinds(group); return got, got == want })
}

func (m *member) aside() (names []string) {
	entries, _ := os.ReadDir(filepath.Join(m.cfg.Data, "aside"))
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

const bankCopies = "/v1/groups/bank/partitions"

func TestSlowAStandbyServesReadsAndNeverVotes(t *testing.T) {
	simulate(t, testAStandbyServesReadsAndNeverVotes)
}

func testAStandbyServesReadsAndNeverVotes(t *testing.T) {
	nodes := cluster(t, 4, 1)
	n1, n4 := nodes[0], nodes[3]
	n1.must("POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "a", "owner": "A", "balance": 7}}`)
	began := time.Now()
	text := n1.must("POST", bankCopies, `{"node": "n4", "kind": "standby"}`)
	hasty := !strings.Contains(text, `"status":"available"`) && time.Since(began) < 2*time.Second
	if hasty || !strings.Contains(text, `"role":"standby"`) || strings.Contains(text, `"votes"`) {
		t.Errorf("the new copy is %s", text)
	}
	for _, level := range []string{"linearizable", "local"} {
		status, header, text := n4.ask("GET", "/v1/groups/bank/tables/accounts/rows?key=a&consistency="+level, "", nil)
		if by := header.Get("Lockstep-Served-By"); status != 200 || !strings.Contains(text, `"balance":7`) || by != "" {
			t.Errorf("a %s read: %d %s by %q", level, status, text, by)
		}
		n4.readsAlike("", "bank", "accounts", "a", balanceQuery("a"), level)
	}
	n4.must("POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "b", "owner": "B", "balance": 1}}`)
	if r := n4.verify(); !r.Equal || len(r.Partitions) != 2 {
		t.Errorf("verify: %+v", r)
	}
	n1.denies("POST", bankCopies, `{"node": "n4"}`, "lockstep partition promote bank n4")
	n1.denies("POST", bankCopies, `{"node": "n3", "kind": "witness"}`, "standby for one that doesn't")
	n1.denies("PATCH", bankCopies+"/n1", `{"kind": "standby"}`, "last_copy")
	n1.denies("DELETE", bankCopies+"/n1", "", "last_copy")
	n1.denies("POST", "/v1/groups/bank/primary", `{"node": "n4"}`, "it is a standby")

	n1.must("POST", bankCopies, `{"node": "n3", "replaces": "n4"}`)
	n1.untilKinds("bank", "n1 (n3)")
	nodes[2].crash()
	n1.must("POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "c", "owner": "C", "balance": 1}}`)
	n1.untilStatus("a standby that is away doesn't degrade its group", func(s *api.ClusterStatus) bool {
		g := s.Groups[0]
		return g.Partitions[1].Status == "unavailable" && g.Partitions[1].LagMillis > 0 && g.Status == api.HealthAvailable && g.Durability == ""
	})
}

func TestSlowCopiesArePromotedAndDemotedUnderLoad(t *testing.T) {
	simulate(t, testCopiesArePromotedAndDemotedUnderLoad)
}

func testCopiesArePromotedAndDemotedUnderLoad(t *testing.T) {
	nodes := cluster(t, 4, 3)
	n4 := nodes[3]
	l := startLoad(t, nodes)
	n4.must("POST", bankCopies, `{"node": "n4", "kind": "standby"}`)
	n4.untilStatus("the standby doesn't count", func(s *api.ClusterStatus) bool { return s.Groups[0].Tolerates == 1 })
	l.through("promote", func() { n4.must("PATCH", bankCopies+"/n4", `{"kind": "data"}`) })
	n4.untilKinds("bank", "n1 n2 n3 n4")
	n4.must("POST", "/v1/groups/bank/primary", `{"node": "n1"}`)
	l.through("demote the primary", func() { n4.must("PATCH", bankCopies+"/n1", `{"kind": "standby"}`) })
	if got := n4.kinds("bank"); got != "(n1) n2 n3 n4" {
		t.Errorf("the command has returned, and the copies are %s", got)
	}
	l.stop(nodes[0])
	awaits(t, "the demoted copy's old data is deleted", func() bool { return nodes[0].aside() == nil })
}

// A node whose heartbeats are often late stays suspect for long, although its copy works.
func TestSlowChangesOfCopiesEndOnASuspectNode(t *testing.T) {
	simulate(t, testChangesOfCopiesEndOnASuspectNode)
}

func testChangesOfCopiesEndOnASuspectNode(t *testing.T) {
	nodes := cluster(t, 3, 1)
	n1, n2 := nodes[0], nodes[1]
	n1.must("POST", bankCopies, `{"node": "n2", "kind": "standby"}`)
	n1.untilStatus("all vote on the catalog", func(s *api.ClusterStatus) bool { return len(s.Catalog.Voters) == 3 })
	n1.until("n2 is available", func(g api.GroupStatus) bool { return partitionOf(g, "n2").Status == "available" })
	n2.crash()
	n1.until("n2's heartbeats are missed", func(g api.GroupStatus) bool {
		reason := partitionOf(g, "n2").Reason
		return reason != "" && reason != "the copy is not open"
	})
	n1.must("PUT", "/v1/groups/bank/settings", `{"heartbeat": "1m", "heartbeat_timeout": "2m"}`) // it now takes minutes to be available again
	n2.start()
	n1.until("n2 is suspect", func(g api.GroupStatus) bool { return partitionOf(g, "n2").Status == "suspect" })
	if text := n1.must("PATCH", bankCopies+"/n2", `{"kind": "data"}`); !strings.Contains(text, `"status":"suspect"`) || !strings.Contains(text, `"votes":true`) {
		t.Errorf("the promoted copy is %s", text)
	}
}

// A group that has lost all voters continues from its standby.
func TestSlowAGroupIsRecoveredFromItsStandby(t *testing.T) {
	simulate(t, testAGroupIsRecoveredFromItsStandby)
}

func testAGroupIsRecoveredFromItsStandby(t *testing.T) {
	nodes := cluster(t, 3, 1)
	n2 := nodes[1]
	n2.must("POST", bankCopies, `{"node": "n2", "kind": "standby"}`)
	n2.must("POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "a", "owner": "A", "balance": 7}}`)
	n2.must("GET", "/v1/groups/bank/tables/accounts/rows?key=a", "")
	n2.untilStatus("all vote on the catalog", func(s *api.ClusterStatus) bool { return len(s.Catalog.Voters) == 3 })
	nodes[0].crash()
	n2.rebuild("bank")
	n2.must("POST", "/v1/groups/bank/transactions", `{"procedure": "balance", "params": {"id": "a"}}`)
	nodes[0].start()
	n2.untilKinds("bank", "n1 n2")
}

func TestStandbysNeedTheNewestFormat(t *testing.T) { simulate(t, testStandbysNeedTheNewestFormat) }

func testStandbysNeedTheNewestFormat(t *testing.T) {
	n1 := cluster(t, 2, 1, func(cfg *node.Config) { node.KnowFormat(cfg, 6) })[0]
	n1.denies("POST", bankCopies, `{"node": "n2", "kind": "standby"}`, "lockstep cluster format 7")
}

func TestAVoterKeepsOnlyItsLastPredecessor(t *testing.T) {
	simulate(t, testAVoterKeepsOnlyItsLastPredecessor)
}

func testAVoterKeepsOnlyItsLastPredecessor(t *testing.T) {
	m := cluster(t, 1, 1)[0]
	for _, name := range []string{"2-10", "2-9"} { // the first group has shard 2
		if err := os.MkdirAll(filepath.Join(m.cfg.Data, "aside", name), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	awaits(t, "the earlier one is deleted", func() bool { return strings.Join(m.aside(), " ") == "2-10" })
}
