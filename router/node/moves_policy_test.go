package node_test

import (
	"slices"
	"strings"
	"testing"

	"lockstep/router/api"
	"lockstep/router/node"
)

func TestSlowAnOverruledCopyStaysUntilItsPolicyChanges(t *testing.T) {
	simulate(t, testAnOverruledCopy)
}

func testAnOverruledCopy(t *testing.T) {
	n1 := cluster(t, 4, 3)[0]
	n1.must("PUT", "/v1/groups/bank/settings", quickHealing)
	n1.must("PUT", "/v1/policies/avoid", `{"policy": "avoid", "task": "copy", "require": ["node.name != 'n4'"]}`)
	n1.refuses("POST", "/v1/groups", `{"name": "shop", "nodes": ["n4"]}`, 409, "policy_forbids", "--overrule-policy")
	n1.refuses("POST", "/v1/groups/bank/partitions", `{"node": "n4", "replaces": "n3"}`, 409, "policy_forbids", "the policy avoid refuses node n4")

	n1.must("POST", "/v1/groups/bank/partitions", `{"node": "n4", "replaces": "n3", "overrule_policy": true}`)
	awaits(t, "the audit log has the flag", func() bool { return strings.Contains(n1.must("GET", "/v1/audit", ""), "n4 --overrule-policy") })
	n1.staysOn("n1", "n2", "n4")
	wantParts(t, n1.must("GET", "/v1/status", ""), "n4 has a copy of bank, but the policy avoid requires", "an operator has overruled")
	n1.must("PUT", "/v1/groups/bank/settings", `{"moves": "balance"}`)
	n1.staysOn("n1", "n2", "n4")

	// The operator has overruled one verdict, and not the next.
	n1.must("PUT", "/v1/groups/bank/settings", quickHealing)
	n1.must("PUT", "/v1/policies/avoid", `{"policy": "avoid", "task": "copy", "require": ["node.name != 'n4'", "node.os != ''"]}`)
	if m := n1.awaitMove(api.MoveWaiting, "misplaced for less than 5s"); m.From != "n4" || m.To != "n3" || m.Cause != api.CausePolicy {
		t.Errorf("the move is %+v", m)
	}
	n1.awaitHealed("n1", "n2", "n3")
	n1.staysOn("n1", "n2", "n3")
}

func TestSlowNewGroupsKeepTheirOverruledCopies(t *testing.T) {
	simulate(t, testNewGroupsKeepOverruledCopies)
}

func testNewGroupsKeepOverruledCopies(t *testing.T) {
	n1 := cluster(t, 4, 3)[0]
	n1.must("PUT", "/v1/policies/avoid", `{"policy": "avoid", "task": "copy", "require": ["node.name != 'n4'"]}`)
	n1.must("POST", "/v1/groups", `{"name": "shop", "nodes": ["n4"], "overrule_policy": true}`)
	n1.restore("/v1/groups/fork/restore?from=bank&history=true&nodes=n4&overrule_policy=true", nil)
	groups := []string{"shop", "fork"}
	for _, group := range groups {
		n1.must("PUT", "/v1/groups/"+group+"/settings", quickHealing)
	}
	n1.staysOn("n1", "n2", "n3")
	for _, group := range groups {
		if got := n1.copies(group); !slices.Equal(got, []string{"n4"}) {
			t.Errorf("%s has moved to %v", group, got)
		}
	}
}

func TestSlowARefusedDrainNamesAWayThatWorks(t *testing.T) { simulate(t, testARefusedDrain) }

func testARefusedDrain(t *testing.T) {
	n1 := cluster(t, 4, 3)[0]
	n1.must("PUT", "/v1/groups/bank/settings", quickHealing)
	n1.must("PUT", "/v1/policies/avoid", `{"policy": "avoid", "task": "copy", "require": ["node.name != 'n4'"]}`)
	n1.denies("POST", "/v1/nodes/n3/drain", `{"partitions": true}`, "lockstep partition move bank --from n3 --to NODE --overrule-policy")
	n1.must("POST", "/v1/groups/bank/partitions", `{"node": "n4", "replaces": "n3", "overrule_policy": true}`)
	n1.staysOn("n1", "n2", "n4")
	n1.must("POST", "/v1/nodes/n3/drain", `{"partitions": true}`)
}

func TestSlowARemovalDropsNoCopyForAPolicy(t *testing.T) { simulate(t, testARemovalAgainstAPolicy) }

func testARemovalAgainstAPolicy(t *testing.T) {
	n1 := cluster(t, 4, 3)[0]
	n1.must("PUT", "/v1/groups/bank/settings", quickHealing)
	n1.must("PUT", "/v1/policies/avoid", `{"policy": "avoid", "task": "copy", "require": ["node.name != 'n4'"]}`)
	n1.must("POST", "/v1/nodes/n3/drain", `{"partitions": false}`)
	n1.refuses("DELETE", "/v1/nodes/n3", "", 409, "policy_forbids", "lockstep partition move bank --from n3 --to NODE --overrule-policy")
	n1.must("POST", "/v1/groups/bank/partitions", `{"node": "n4", "replaces": "n3", "overrule_policy": true}`)
	n1.must("DELETE", "/v1/nodes/n3", "")
	n1.staysOn("n1", "n2", "n4")
}

func TestSlowAPendingCopyOnAForbiddenNodeGetsNoData(t *testing.T) {
	simulate(t, testAPendingForbiddenCopy)
}

// The policy comes after the nodes of a fork were chosen, and before n4 has opened its copy.
func testAPendingForbiddenCopy(t *testing.T) {
	staged, goOn := make(chan struct{}), make(chan struct{})
	nodes := cluster(t, 4, 3, func(cfg *node.Config) {
		node.Halt(cfg, func(step string) bool {
			if step == "restore fork" {
				close(staged)
				<-goOn
			}
			return false
		})
	})
	n1, n4 := nodes[0], nodes[3]
	forked := make(chan string, 1)
	go func() {
		_, _, text := n1.ask("POST", "/v1/groups/fork/restore?from=bank&history=true&nodes=n1,n4", "", nil)
		forked <- text
	}()
	select {
	case <-staged:
	case text := <-forked:
		t.Fatalf("the fork has ended early: %s", text)
	}
	_, _, stored := n1.ask("PUT", "/v1/policies/avoid", "application/json", []byte(`{"policy": "avoid", "task": "copy", "require": ["node.name != 'n4'"]}`))
	close(goOn)
	wantParts(t, <-forked, `"recording":"bank"`)
	n1.staysOn("n1", "n2", "n3")
	if got := n4.onDisk(); len(got) > 0 {
		t.Fatalf("n4 has %v, although the policy was stored: %s", got, stored)
	}
	wantParts(t, n1.must("GET", "/v1/status", ""), "n4 is to get a copy of fork, but the policy avoid requires")
	n1.must("POST", "/v1/groups/fork/partitions", `{"node": "n4", "overrule_policy": true}`)
	if len(n4.onDisk()) == 0 {
		t.Error("the overruled copy has not joined")
	}
}
