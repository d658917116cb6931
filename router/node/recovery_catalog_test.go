package node_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/router/node/catalog"
	"lockstep/testdata/bank"
)

// recoverCatalog rebuilds the catalog from the surviving replica, as an operator would.
func (m *member) recoverCatalog() (p api.RecoveryPlan) {
	m.t.Helper()
	p = m.plan("system")
	order := fmt.Sprintf(`{"token": %q, "by": "somebody", "revive_access": %t}`, p.Token, p.MayReviveAccess)
	for range 2 { // repeating the request changes nothing
		if text := m.must("POST", "/v1/groups/system/recover", order); !strings.Contains(text, `"status":"recovered"`) {
			m.t.Fatalf("the catalog: %s", text)
		}
	}
	return p
}

// In a cluster of three, the catalog loses its majority together with the group, and must be
// recovered first.
func TestSlowAClusterIsRecoveredFromItsLastNode(t *testing.T) {
	simulate(t, testAClusterIsRecoveredFromItsLastNode)
}

func testAClusterIsRecoveredFromItsLastNode(t *testing.T) {
	nodes := three(t)
	n1, n2, n3 := nodes[0], nodes[1], nodes[2]
	n3.must("POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "a", "owner": "A", "balance": 100}}`)
	n1.until("n1 has all", func(g api.GroupStatus) bool { return partitionOf(g, "n1").Revision >= g.Revision && g.Revision > 1 })
	n2.crash()
	n3.crash()
	s := n1.untilStatus("the catalog has no majority", func(s *api.ClusterStatus) bool { return s.Catalog.Status == api.HealthNoQuorum })
	if x := s.Troubles[0]; x.Severity != api.Critical || !strings.Contains(x.What, "catalog") || !strings.Contains(x.Do, "check whether n2, n3 are running") || !strings.Contains(x.Do, "lockstep group recover system") {
		t.Errorf("the first problem is %+v", x)
	}
	for _, ask := range [][2]string{{"GET", "/v1/groups/bank/recover"}, {"POST", "/v1/nodes/n2/drain"}} {
		if status, _, text := n1.ask(ask[0], ask[1], "application/json", nil); status != 503 || !strings.Contains(text, `"no_quorum"`) || !strings.Contains(text, "lockstep group recover system") {
			t.Errorf("%v: %d %s", ask, status, text)
		}
	}
	if p := n1.recoverCatalog(); p.Node != "n1" || len(p.Copies) != 3 || len(p.Warnings) != 5 || p.Warnings[4] != api.RevokedTokensWarning {
		t.Errorf("the plan is %+v", p)
	}
	n1.rebuild("bank")
	n1.must("POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "b", "owner": "B", "balance": 100}}`)
	c := n1.status().Catalog
	if c.Status != api.HealthAvailable || c.Incarnation != 1 || len(c.Recoveries) != 1 || c.Recoveries[0].By != "somebody" || c.Recoveries[0].Node != "n1" {
		t.Errorf("the catalog is %+v", c)
	}
	// The recovery survives a restart, and the lost nodes rejoin.
	n1.stop()
	n1.start()
	var starting sync.WaitGroup
	for _, m := range nodes[1:] {
		starting.Go(m.start)
	}
	starting.Wait()
	n1.until("all copies", func(g api.GroupStatus) bool {
		return g.Durability == "" && len(g.Partitions) == 3 && !strings.Contains(fmt.Sprint(g.Partitions), "joining") && g.Incarnation == 1
	})
	if r := n2.verify(); !r.Equal || len(r.Partitions) != 3 {
		t.Errorf("the replicas are %+v", r)
	}
	if s := n2.untilStatus("three nodes vote on the catalog", func(s *api.ClusterStatus) bool { return len(s.Catalog.Voters) == 3 }); s.Catalog.Incarnation != 1 {
		t.Errorf("n2 has the catalog %+v", s.Catalog)
	}
}

// The lost nodes return together as a majority of the old catalog. They must learn of the new one
// before they act. A node that stayed up follows the new one too.
func TestSlowReturningNodesFollowTheRecoveredCatalog(t *testing.T) {
	simulate(t, testReturningNodesFollowTheRecoveredCatalog)
}

func testReturningNodesFollowTheRecoveredCatalog(t *testing.T) {
	nodes := cluster(t, 5, 0)
	n4, n5 := nodes[3], nodes[4]
	n5.must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n1", "n2", "n3"]}`)
	n5.must("PUT", "/v1/groups/bank/schema", bank.Schema)
	n5.must("POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "a", "owner": "A", "balance": 100}}`)
	n4.untilStatus("all five vote on the catalog", func(s *api.ClusterStatus) bool { return len(s.Catalog.Voters) == 5 })
	for _, m := range nodes[:3] {
		m.crash()
	}
	n4.untilStatus("the catalog has no majority", func(s *api.ClusterStatus) bool { return s.Catalog.Status == api.HealthNoQuorum })
	n5.recoverCatalog()
	for _, m := range []*member{n4, n5} {
		m.untilStatus("both vote on the new catalog", func(s *api.ClusterStatus) bool {
			return s.Catalog.Incarnation == 1 && len(s.Catalog.Voters) == 2 && s.Catalog.Status == api.HealthAvailable
		})
	}
	n4.must("POST", "/v1/groups", `{"name": "orders", "nodes": ["n4", "n5"]}`)
	var starting sync.WaitGroup
	for _, m := range nodes[:3] {
		starting.Go(m.start)
	}
	starting.Wait()
	for _, m := range nodes {
		m.untilStatus("all five vote on the new catalog", func(s *api.ClusterStatus) bool {
			return s.Catalog.Incarnation == 1 && len(s.Catalog.Voters) == 5 && len(s.Groups) == 2
		})
	}
	nodes[0].must("POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "b", "owner": "B", "balance": 100}}`)
	if text := nodes[1].must("GET", "/v1/groups/bank/tables/accounts/rows?limit=10", ""); strings.Count(text, `"owner"`) != 2 {
		t.Errorf("the accounts are %s", text)
	}
}

// Every step is repeatable. The node stops before each one and resumes after a restart.
func TestSlowInterruptedCatalogRecovery(t *testing.T) { simulate(t, testInterruptedCatalogRecovery) }

func testInterruptedCatalogRecovery(t *testing.T) {
	var at atomic.Pointer[string]
	var met atomic.Int64
	halt := func(step string) {
		at.Store(&step)
		met.Store(0)
	}
	halt("tail of system")
	nodes := cluster(t, 2, 1, func(cfg *node.Config) {
		node.Halt(cfg, func(step string) bool {
			if step != *at.Load() {
				return false
			}
			met.Add(1)
			return true
		})
	})
	n1 := nodes[0]
	n1.untilStatus("both vote on the catalog", func(s *api.ClusterStatus) bool { return len(s.Catalog.Voters) == 2 })
	nodes[1].crash()
	n1.untilStatus("the catalog has no majority", func(s *api.ClusterStatus) bool { return s.Catalog.Status == api.HealthNoQuorum })
	order := fmt.Sprintf(`{"token": %q}`, n1.plan("system").Token)
	if status, _, text := n1.ask("POST", "/v1/groups/system/recover?timeout=5", "application/json", []byte(order)); status != 504 {
		t.Fatalf("%d %s", status, text)
	}
	awaits(t, "it is about to begin", func() bool { return met.Load() > 0 })
	n1.crash()
	for _, step := range []string{"begin system", "move system"} {
		halt(step)
		if err := n1.refused(); !strings.Contains(err.Error(), "halted") {
			t.Fatal(err)
		}
	}
	halt("record of system")
	n1.start()
	awaits(t, "it is about to be recorded", func() bool { return met.Load() > 0 })
	n1.crash()
	halt("")
	n1.start()
	n1.must("POST", "/v1/groups/system/recover", order)
	if c := n1.status().Catalog; c.Incarnation != 1 || len(c.Recoveries) != 1 {
		t.Errorf("the catalog is %+v", c)
	}
	n1.until("the bank is open again", func(g api.GroupStatus) bool { return g.Primary == "n1" })
	n1.must("POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "a", "owner": "A", "balance": 100}}`)
	n1.must("POST", "/v1/groups", `{"name": "orders", "copies": 1}`)
}

func TestSlowTwoRecoveredCatalogsBecomeOne(t *testing.T) {
	simulate(t, testTwoRecoveredCatalogsBecomeOne)
}

func testTwoRecoveredCatalogsBecomeOne(t *testing.T) {
	nodes := three(t)
	n1, n2, n3 := nodes[0], nodes[1], nodes[2]
	goOnAlone := func(m *member, account string) {
		m.answerHas("", "/v1/groups/system/recover", `"token"`)
		m.recoverCatalog()
		m.answerHas("", "/v1/groups/bank/recover", `"token"`)
		m.rebuild("bank")
		m.openAccount(account)
	}
	each(nodes[1:], (*member).crash)
	goOnAlone(n1, "lost")
	n1.crash()
	n2.start()
	goOnAlone(n2, "kept")

	n1.start()
	for _, m := range nodes[:2] {
		m.answerHas("", "/v1/status", "the catalog was recovered twice")
	}
	<-time.After(10 * time.Second) // simulated; neither side may give the other a vote
	for _, m := range nodes[:2] {
		m.must("POST", "/v1/groups", fmt.Sprintf(`{"name": "of-%s", "nodes": [%[1]q]}`, m.cfg.Name))
	}
	n2.answerHas("", "/v1/groups/system/recover", "keeps the catalog of n2, and gives up that of n1")
	n2.rebuild("system")
	n3.start()
	for _, m := range nodes {
		m.untilStatus("one catalog has three votes", func(s *api.ClusterStatus) bool {
			hasRival := slices.ContainsFunc(s.Troubles, func(t api.Trouble) bool { return strings.Contains(t.What, "twice") })
			return !hasRival && s.Catalog.Incarnation == 2 && len(s.Catalog.Voters) == 3
		})
	}
	n1.awaitBalance("bank", "kept", 1)
	if n1.hasAccount("lost") {
		t.Error("n1 still serves the other side's history")
	}
	list := n2.awaitAside("bank on n1", "of-n1 on n1")
	n2.answerHas("", "/v1/salvage/bank?id="+list[0].ID, "open-lost")
}

// The lost copies, or a rival, may have made the first group.
func TestSlowARecoveredCatalogWithoutGroupsSkipsShards(t *testing.T) {
	simulate(t, testARecoveredCatalogWithoutGroupsSkipsShards)
}

func testARecoveredCatalogWithoutGroupsSkipsShards(t *testing.T) {
	nodes := cluster(t, 3, 0)
	n1 := nodes[0]
	n1.untilStatus("three nodes vote", func(s *api.ClusterStatus) bool { return len(s.Catalog.Voters) == 3 })
	each(nodes[1:], (*member).crash)
	n1.answerHas("", "/v1/groups/system/recover", `"token"`)
	n1.recoverCatalog()
	n1.createBank("first", `"n1"`, "a")
	if g, _ := n1.Catalog().Group("first"); g.Shard <= catalog.CountersSkip {
		t.Errorf("the first group has the shard %d", g.Shard)
	}
}
