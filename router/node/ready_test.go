package node_test

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/router/api"
)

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
