package node_test

import (
	"strings"
	"testing"
	"time"

	"lockstep/router/api"
	"lockstep/router/node"
)

func TestSlowANodeThatARecoveryHasForgottenJoinsAgain(t *testing.T) {
	simulate(t, testANodeThatARecoveryHasForgottenJoinsAgain)
}

func testANodeThatARecoveryHasForgottenJoinsAgain(t *testing.T) {
	nodes := three(t)
	n1, n2, n3 := nodes[0], nodes[1], nodes[2]
	n3.stop()
	n4 := newMember(t, "n4", n1.cfg.Raft)
	n4.start()
	n4.awaitReady()
	n4.createBank("only", `"n4"`, "kept")
	each([]*member{n4, n1, n2}, (*member).crash)

	n3.start()
	n3.answerHas("", "/v1/groups/system/recover", `"token"`)
	n3.recoverCatalog()
	each([]*member{n1, n2, n4}, (*member).start)
	awaits(t, "the catalog knows n4", func() bool {
		_, known := n3.Catalog().NodeNamed("n4")
		return known
	})
	n3.answerHas("", "/v1/salvage/only", "kept")
	n3.createBank("new", `"n4"`, "a")
}

func TestSlowAForgottenNodeTakesNobodysPlace(t *testing.T) {
	simulate(t, testAForgottenNodeTakesNobodysPlace)
}

func testAForgottenNodeTakesNobodysPlace(t *testing.T) {
	nodes := three(t)
	n1, n2, n3 := nodes[0], nodes[1], nodes[2]
	n3.stop()
	forgotten := newMember(t, "n4", n1.cfg.Raft)
	forgotten.cfg.Replace = true
	forgotten.start()
	forgotten.awaitReady()
	forgotten.createBank("only", `"n4"`, "kept")
	each([]*member{forgotten, n1, n2}, (*member).crash)

	n3.start()
	n3.answerHas("", "/v1/groups/system/recover", `"token"`)
	n3.recoverCatalog()
	// For a moment the status still has the former voters. The namesake would then get a vote, and take the majority with it.
	n3.untilStatus("n3 alone votes", func(s *api.ClusterStatus) bool { return len(s.Catalog.Voters) == 1 })
	each([]*member{n1, n2}, (*member).start)
	n3.untilStatus("three nodes vote", func(s *api.ClusterStatus) bool { return len(s.Catalog.Voters) == 3 })
	namesake := newMember(t, "n4", n3.cfg.Raft)
	namesake.start()
	namesake.awaitReady()
	before, _ := n3.Catalog().NodeNamed("n4")
	namesake.crash()

	var log logBuffer
	forgotten.cfg.Log = log.logger()
	forgotten.start()
	<-time.After(time.Minute) // it asks several times
	if now, _ := n3.Catalog().NodeNamed("n4"); now.ID != before.ID {
		t.Errorf("n4 was %v, and is %v now", before.ID, now.ID)
	}

	// It has --replace already, so that alone is no advice.
	if advice := "start this node with an empty one and --replace"; !strings.Contains(log.String(), advice) {
		t.Errorf("its log doesn't say %q", advice)
	}
	forgotten.stop()
	page, err := node.SalvageFolder(t.Context(), forgotten.cfg.Data, api.SalvageSpec{Group: "only", Limit: 10}, nil)
	if err != nil || len(page.Transactions) != 1 {
		t.Errorf("its folder has %+v (%v), want the account of the group that only it had", page, err)
	}
	forgotten.cfg.Data, forgotten.cfg.Join = t.TempDir(), []string{n3.cfg.Raft}
	forgotten.start()
	forgotten.awaitReady()
}
