package node_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"lockstep/router/api"
	"lockstep/router/node"
)

func TestSlowPrimariesSpreadAndPinsHold(t *testing.T) { simulate(t, testPrimariesSpreadAndPinsHold) }

func testPrimariesSpreadAndPinsHold(t *testing.T) {
	nodes := cluster(t, 3, 3, func(cfg *node.Config) { cfg.Overrides.NoSpreading = false })
	n1 := nodes[0]
	groups := []string{"bank", "second", "third"}
	for _, name := range groups[1:] {
		n1.must("POST", "/v1/groups", fmt.Sprintf(`{"name": %q, "copies": 3}`, name))
	}
	status := func(group string) (g api.GroupStatus) {
		decode(t, n1.must("GET", "/v1/groups/"+group, ""), &g)
		return g
	}
	awaitSpread := func() {
		t.Helper()
		awaits(t, "each node leads one group", func() bool {
			leaders := map[string]bool{}
			for _, name := range groups {
				leaders[status(name).Primary] = true
			}
			return leaders["n1"] && leaders["n2"] && leaders["n3"]
		})
	}
	for _, name := range groups {
		if h := n1.handOver(name, "n2"); h.Pinned != "n2" {
			t.Fatalf("the handover has not pinned %s: %+v", name, h)
		}
	}
	n1.must("DELETE", "/v1/groups/second/primary", "")
	n1.must("DELETE", "/v1/groups/third/primary", "")
	awaitSpread()
	if bank, second := status("bank"), status("second"); bank.Primary != "n2" || second.Pinned != "" {
		t.Errorf("the pinned group is on %s, and a released one is pinned to %q", bank.Primary, second.Pinned)
	}
	if history := n1.must("GET", "/v1/tasks/primary?group=second", ""); !strings.Contains(history, "to spread the primaries") {
		t.Errorf("the reason is missing: %s", history)
	}

	nodes[1].crash()
	n1.until("another node leads", func(g api.GroupStatus) bool { return g.Primary != "n2" && g.Primary != "" })
	nodes[1].start()
	awaitSpread()
	if bank := status("bank"); bank.Primary != "n2" || bank.Pinned != "n2" {
		t.Errorf("after a failover, the bank is on %s and pinned to %q", bank.Primary, bank.Pinned)
	}

	n1.handOver("third", "n1")
	n1.send("DELETE", "/v1/groups/third?wait=true", "").is(http.StatusOK)
	n1.must("POST", "/v1/groups", `{"name": "third", "copies": 3}`)
	if pinned := status("third").Pinned; pinned != "" {
		t.Errorf("a namesake is pinned to %s", pinned)
	}
}
