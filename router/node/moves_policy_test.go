package node_test

import (
	"strings"
	"testing"

	"lockstep/router/api"
)

func TestSlowAnOverruledCopyIsAuditedAndMovesAway(t *testing.T) { simulate(t, testAnOverruledCopy) }

func testAnOverruledCopy(t *testing.T) {
	n1 := cluster(t, 4, 3)[0]
	n1.must("PUT", "/v1/groups/bank/settings", `{"moves": "manual"}`)
	n1.must("PUT", "/v1/policies/avoid", `{"policy": "avoid", "task": "copy", "require": ["node.name != 'n4'"]}`)
	n1.refuses("POST", "/v1/groups", `{"name": "shop", "nodes": ["n4"]}`, 409, "policy_forbids", "--overrule-policy")
	n1.refuses("POST", "/v1/groups/bank/partitions", `{"node": "n4", "replaces": "n3"}`, 409, "policy_forbids", "the policy avoid refuses node n4")

	n1.must("POST", "/v1/groups/bank/partitions", `{"node": "n4", "replaces": "n3", "overrule_policy": true}`)
	awaits(t, "the audit log has the flag", func() bool { return strings.Contains(n1.must("GET", "/v1/audit", ""), "n4 --overrule-policy") })
	n1.staysOn("n1", "n2", "n4")

	n1.must("PUT", "/v1/groups/bank/settings", quickHealing)
	if m := n1.awaitMove(api.MoveWaiting, "misplaced for less than 5s"); m.From != "n4" || m.To != "n3" || m.Cause != api.CausePolicy {
		t.Errorf("the move is %+v", m)
	}
	n1.awaitHealed("n1", "n2", "n3")
	n1.staysOn("n1", "n2", "n3")
}
