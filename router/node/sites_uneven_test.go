package node_test

import (
	"sync/atomic"
	"testing"
	"time"

	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/txlog/testkit/wait"
)

// unevenSites starts n1 and n2 in the east with the bank, and n3 as their standby.
func unevenSites(t *testing.T, change ...func(*node.Config)) (n1, n2, n3 *member) {
	all := cluster(t, 3, 2, append(change, func(cfg *node.Config) {
		if cfg.Labels = map[string]string{"site": "east"}; cfg.Name == "n3" {
			cfg.Labels["site"] = "west"
		}
	})...)
	all[0].settle("PUT", "/v1/sites/west/standby", "")
	return all[0], all[1], all[2]
}

func TestSlowVotesReturnFromASmallerSite(t *testing.T) {
	t.Parallel()
	var halting atomic.Bool
	n1, n2, n3 := unevenSites(t, func(cfg *node.Config) {
		node.Halt(cfg, func(at string) bool { return at == "take out of bank" && halting.Load() })
	})
	n1.denies("PATCH", "/v1/nodes/n2", `{"labels": {"site": "west"}}`, "first end the standby")
	n1.denies("PUT", "/v1/sites/north/standby", "", "are east and west")

	halting.Store(true)
	n3.must("POST", "/v1/sites/west/switch?wait=false", "")
	awaitsAll(t, []*member{n1, n2}, "the demoted copy has answered its requests", func(m *member) bool { return m.Retired("bank") })
	halting.Store(false)
	n3.settle("POST", "/v1/sites/west/switch", "")
	n3.untilKinds("bank", "(n1) (n2) n3")
	n3.settle("POST", "/v1/sites/east/switch", "")
	n3.untilKinds("bank", "n1 n2 (n3)")
}

func TestSlowAStandbysLagOutlastsAnElection(t *testing.T) {
	t.Parallel()
	const lag = time.Second
	n1, n2, n3 := unevenSites(t)
	n1.handOver("bank", "n1")
	first := n1.openAccount("a")
	n2.untilStatus("the standby has reported", func(s *api.ClusterStatus) bool { return s.Groups[0].Partitions[2].Revision >= first })
	n3.crash()
	n1.openAccount("b")
	n2.hasAccount("b")
	n2.untilStatus("the standby is behind", func(s *api.ClusterStatus) bool { return s.Groups[0].Partitions[2].LagMillis >= lag.Milliseconds() })

	n1.handOver("bank", "n2")
	seen := wait.Until(t, "n2 measures the lag", func() (time.Duration, bool) { d := n2.PolicyLag("bank", "n3"); return d, d > 0 })
	shown := n2.untilStatus("the status has a lag", func(s *api.ClusterStatus) bool { return s.Groups[0].Partitions[2].LagMillis > 0 }).Groups[0].Partitions[2]
	if seen < lag || shown.LagMillis < lag.Milliseconds() {
		t.Errorf("policies see a lag of %v, and the status has %d ms, want at least %v", seen, shown.LagMillis, lag)
	}
}
