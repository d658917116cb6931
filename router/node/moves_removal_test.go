package node_test

import (
	"slices"
	"strings"
	"testing"

	"lockstep/router/api"
	"lockstep/router/node"
)

func TestSlowRemovingADeadNodeReplacesItsCopiesAtOnce(t *testing.T) {
	simulate(t, testRemovingADeadNode)
}

func testRemovingADeadNode(t *testing.T) {
	nodes := cluster(t, 4, 3)
	n1 := nodes[0]
	n1.must("PUT", "/v1/groups/bank/settings", `{"moves": "heal", "heal_after": "1h"}`)
	n1.must("POST", "/v1/groups", `{"name": "manual", "nodes": ["n1", "n2", "n3"], "settings": {"moves": "manual"}}`)
	nodes[2].crash()
	n1.awaitMove(api.MoveWaiting, "n3 has been silent for less than")
	n1.must("DELETE", "/v1/nodes/n3", "")
	n1.awaitHealed("n1", "n2", "n4")
	n1.must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n1", "n2", "n3"]}`) // the request that created it can still be repeated
	if got := n1.copies("manual"); !slices.Equal(got, []string{"n1", "n2"}) {
		t.Errorf("the group that doesn't heal is on %v", got)
	}
}

func TestSlowARemovalMovesNoCopyToAFullDisk(t *testing.T) { simulate(t, testRemovingBesideAFullDisk) }

func testRemovingBesideAFullDisk(t *testing.T) {
	nodes := cluster(t, 5, 3, func(cfg *node.Config) {
		node.Disk(cfg, func() (free, total uint64) {
			if cfg.Name == "n4" {
				return 1 << 30, 100 << 30
			}
			return 50 << 30, 100 << 30
		})
	})
	n1 := nodes[0]
	n1.must("PUT", "/v1/groups/bank/settings", `{"moves": "heal", "heal_after": "1h"}`)
	nodes[2].crash()
	n1.awaitMove(api.MoveWaiting, "n3 has been silent for less than")
	n1.must("DELETE", "/v1/nodes/n3", "")
	n1.awaitHealed("n1", "n2", "n5")
	nodes[4].crash()
	n1.awaitMove(api.MoveWaiting, "n5 has been silent for less than")
	n1.must("DELETE", "/v1/nodes/n5?wait=false", "")
	n1.awaitWaitingRemoval("n5", "n4: its disk lacks room")
	n1.staysOn("n1", "n2", "n5")
}

func (m *member) awaitWaitingRemoval(name, reason string) {
	m.t.Helper()
	awaits(m.t, "the removal waits: "+reason, func() bool {
		text := m.must("GET", "/v1/nodes/"+name, "")
		return strings.Contains(text, reason) && strings.Contains(text, "node remove "+name+" --force")
	})
}

func TestSlowARemovalWaitsWhileMovesArePaused(t *testing.T) { simulate(t, testRemovingDuringAPause) }

func testRemovingDuringAPause(t *testing.T) {
	nodes := cluster(t, 4, 3)
	n1 := nodes[0]
	n1.must("PUT", "/v1/groups/bank/settings", `{"moves": "heal", "heal_after": "1h"}`)
	n1.must("PUT", "/v1/moves/pause", `{"paused": true}`)
	nodes[2].crash()
	n1.awaitMove(api.MoveWaiting, "moves are paused")
	n1.must("DELETE", "/v1/nodes/n3?wait=false", "")
	n1.awaitWaitingRemoval("n3", "lockstep partition moves --resume")
	n1.staysOn("n1", "n2", "n3")
	n1.must("PUT", "/v1/moves/pause", `{"paused": false}`)
	n1.awaitHealed("n1", "n2", "n4")
}

func TestSlowARemovalWaitsInAPausedRestore(t *testing.T) { simulate(t, testRemovingInAPausedRestore) }

func testRemovingInAPausedRestore(t *testing.T) {
	nodes := cluster(t, 4, 0)
	n1 := nodes[0]
	n1.restoreEmptyBackup()
	n1.must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n1", "n2", "n3"]}`)
	n1.must("PUT", "/v1/groups/bank/settings", `{"moves": "heal"}`)
	nodes[2].crash()
	n1.awaitMove(api.MoveWaiting, "the restored cluster is paused")
	n1.must("DELETE", "/v1/nodes/n3?wait=false", "")
	n1.awaitWaitingRemoval("n3", "lockstep cluster resume")
	n1.staysOn("n1", "n2", "n3")
	n1.must("POST", "/v1/cluster/resume", "")
	n1.awaitHealed("n1", "n2", "n4")
}

func TestSlowARemovalKeepsTheZonesOfAGroupThatHeals(t *testing.T) {
	simulate(t, testRemovingTheLastNodeOfAZone)
}

func testRemovingTheLastNodeOfAZone(t *testing.T) {
	zones := map[string]string{"n1": "a", "n2": "b", "n3": "c", "n4": "a"}
	nodes := cluster(t, 4, 3, func(cfg *node.Config) { cfg.Labels = map[string]string{"zone": zones[cfg.Name]} })
	n1 := nodes[0]
	n1.must("PUT", "/v1/groups/bank/settings", `{"moves": "heal", "heal_after": "1h"}`)
	nodes[2].crash()
	n1.awaitMove(api.MoveWaiting, "n3 has been silent for less than")
	n1.must("DELETE", "/v1/nodes/n3?wait=false", "")
	n1.awaitWaitingRemoval("n3", "would span fewer zones")
	n1.staysOn("n1", "n2", "n3")
	n1.must("POST", "/v1/groups/bank/partitions", `{"node": "n4", "replaces": "n3"}`)
	n1.awaitHealed("n1", "n2", "n4")
}

func TestSlowARemovalMovesACopyWithoutAVote(t *testing.T) { simulate(t, testRemovingACopyWithoutAVote) }

func testRemovingACopyWithoutAVote(t *testing.T) {
	nodes := cluster(t, 5, 3)
	n1 := nodes[0]
	n1.must("PUT", "/v1/groups/bank/settings", `{"moves": "heal", "heal_after": "1h"}`)
	n1.must("POST", "/v1/groups/bank/partitions", `{"node": "n4", "kind": "standby"}`)
	nodes[3].crash()
	n1.awaitMove(api.MoveWaiting, "n4 has been silent for less than")
	n1.must("DELETE", "/v1/nodes/n4", "")
	n1.staysOn("n1", "n2", "n3", "n5")
}

func TestSlowRemovingANodeThatIsBeingReplacedKeepsTheMajority(t *testing.T) {
	simulate(t, testRemovingDuringAReplacement)
}

func testRemovingDuringAReplacement(t *testing.T) {
	var h halting
	nodes := cluster(t, 6, 3, func(cfg *node.Config) { node.Halt(cfg, h.of(cfg.Name)) })
	n1 := nodes[0]
	n1.untilStatus("five vote on the catalog", func(s *api.ClusterStatus) bool { return len(s.Catalog.Voters) == 5 })
	n1.must("PUT", "/v1/groups/bank/settings", `{"moves": "heal", "heal_after": "1h"}`)
	h.at("evacuate bank")
	n1.must("POST", "/v1/nodes/n3/replace?wait=false", `{"with": "n4"}`)
	nodes[1].crash()
	n1.awaitMove(api.MoveWaiting, "n2 has been silent for less than")
	status, _, text := n1.ask("DELETE", "/v1/nodes/n3?force=true&wait=false", "application/json", nil)
	if status != 409 || !strings.Contains(text, `"quorum_at_risk"`) {
		t.Errorf("the removal is answered with %d %s", status, text)
	}
}

func TestSlowForceEndsARemovalWhoseCopyCannotMove(t *testing.T) { simulate(t, testForcingARemoval) }

func testForcingARemoval(t *testing.T) {
	var h halting
	nodes := cluster(t, 4, 3, func(cfg *node.Config) { node.Halt(cfg, h.of(cfg.Name)) })
	n1 := nodes[0]
	n1.must("PUT", "/v1/groups/bank/settings", `{"moves": "heal", "heal_after": "1h"}`)
	h.at("evacuate bank")
	nodes[2].crash()
	n1.awaitMove(api.MoveWaiting, "n3 has been silent for less than")
	n1.must("DELETE", "/v1/nodes/n3?wait=false", "")
	n1.staysOn("n1", "n2", "n3")
	n1.must("DELETE", "/v1/nodes/n3?force=true", "")
	n1.staysOn("n1", "n2")
}

func TestSlowRemovingANodeDuringItsHealingAddsNoCopy(t *testing.T) {
	simulate(t, testRemovingANodeDuringHealing)
}

func testRemovingANodeDuringHealing(t *testing.T) {
	var h halting
	nodes := cluster(t, 5, 3, func(cfg *node.Config) { node.Halt(cfg, h.of(cfg.Name)) })
	n1 := nodes[0]
	n1.must("PUT", "/v1/groups/bank/settings", quickHealing)
	h.at("promote in bank")
	nodes[2].crash()
	n1.awaitMove(api.MoveRunning, "")
	n1.must("DELETE", "/v1/nodes/n3?wait=false", "")
	h.at("")
	n1.awaitHealed("n1", "n2", "n4")
	n1.staysOn("n1", "n2", "n4")
}
