package node_test

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/engine"
	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/router/node/catalog"
	"lockstep/txlog/sleep"
)

const quickHealing = `{"moves": "heal", "heal_after": "5s"}`

func (m *member) moves() (all api.Moves) {
	m.t.Helper()
	decode(m.t, m.must("GET", "/v1/moves", ""), &all)
	return all
}

// awaitMove waits until the first move that hasn't ended has a status and a text in its detail.
func (m *member) awaitMove(status, detail string) (found api.Move) {
	m.t.Helper()
	awaits(m.t, fmt.Sprintf("a move is %s: %s", status, detail), func() bool {
		all := m.moves().Moves
		if len(all) == 0 {
			return false
		}
		found = all[0]
		return found.Status == status && strings.Contains(found.Detail, detail)
	})
	return found
}

// awaitHealed waits until no move is left, and the bank tolerates a failure on these nodes.
func (m *member) awaitHealed(nodes ...string) {
	m.t.Helper()
	m.until("the bank is on "+strings.Join(nodes, " "), func(g api.GroupStatus) bool {
		return g.Tolerates == 1 && slices.Equal(m.copies("bank"), nodes) && len(m.moves().Moves) == 0
	})
}

// staysOn checks that the bank's copies don't change for several times heal_after. Simulated time costs no real time.
func (m *member) staysOn(nodes ...string) {
	m.t.Helper()
	sleep.For(m.t.Context(), 15*time.Second)
	if got := m.copies("bank"); !slices.Equal(got, nodes) {
		m.t.Fatalf("the copies have moved to %v: %+v", got, m.moves())
	}
}

func (m *member) copyChoice(question string) string {
	m.t.Helper()
	var e struct{ Choice string }
	decode(m.t, m.must("POST", "/v1/placements/explain", `{"group": "bank", "task": "copy"`+question+`}`), &e)
	return e.Choice
}

func TestSlowALostCopyIsReplacedWhereThePoliciesSay(t *testing.T) {
	simulate(t, testALostCopyIsReplaced)
}

func testALostCopyIsReplaced(t *testing.T) {
	zones := map[string]string{"n1": "a", "n2": "b", "n3": "c", "n4": "a", "n5": "c"}
	nodes := cluster(t, 5, 3, func(cfg *node.Config) { cfg.Labels = map[string]string{"zone": zones[cfg.Name]} })
	n1, n3 := nodes[0], nodes[2]
	n1.untilStatus("all vote on the catalog", func(s *api.ClusterStatus) bool { return len(s.Catalog.Voters) == len(nodes) })
	if got := n1.copyChoice(`, "nodes": {"n3": {"status": "unavailable"}}`); got != "n5" {
		t.Errorf("explain would replace the copy in zone c on %s", got)
	}
	l := startLoad(t, nodes)
	n3.crash()
	n1.staysOn("n1", "n2", "n3") // a group with named nodes is manual

	n1.must("PUT", "/v1/moves/pause", `{"paused": true}`)
	n1.must("PUT", "/v1/groups/bank/settings", quickHealing)
	if got := n1.copyChoice(`, "nodes": {"n5": {"status": "drained"}}`); got != "" {
		t.Errorf("explain would give up zone c for %s", got)
	}
	waiting := n1.awaitMove(api.MoveBlocked, "moves are paused")
	if waiting.From != "n3" || waiting.To != "n5" || nodes[3].copyChoice("") != "n5" {
		t.Errorf("the waiting move is %+v, and explain names %s", waiting, nodes[3].copyChoice(""))
	}
	nodes[1].untilStatus("it shows the move", func(s *api.ClusterStatus) bool { return s.MovesPaused && len(s.Moves) == 1 })
	n1.staysOn("n1", "n2", "n3")

	l.through("healing", func() {
		n1.must("PUT", "/v1/moves/pause", `{"paused": false}`)
		n1.awaitHealed("n1", "n2", "n5")
	})
	wantParts(t, n1.must("GET", "/v1/audit", ""), `"move begun"`, `"move done"`, `"n3 to n5"`, "heal: n3 is silent")
	if recent := n1.moves().Recent; len(recent) != 1 || recent[0].Status != api.MoveDone {
		t.Errorf("the recent moves are %+v", recent)
	}
	n3.start()
	awaits(t, "n3 has wiped its copy", func() bool { return len(n3.onDisk()) == 0 })
	n1.staysOn("n1", "n2", "n5")
	l.stop(n1)
}

// The node that is about to take a step is killed. That is the catalog's leader or the group's primary.
func TestSlowKilledInTheMiddleOfAnAutomaticMove(t *testing.T) {
	simulate(t, testKilledInTheMiddleOfAnAutomaticMove)
}

func testKilledInTheMiddleOfAnAutomaticMove(t *testing.T) {
	var h halting
	nodes := cluster(t, 4, 3, func(cfg *node.Config) { node.Halt(cfg, h.of(cfg.Name)) })
	n1 := nodes[0]
	n1.must("PUT", "/v1/groups/bank/settings", `{"moves": "balance", "heal_after": "5s"}`)
	l := startLoad(t, nodes)
	from, to := "n3", "n4"
	steps := []string{"begin the move", "let in to bank", "promote in bank", "end_move bank", "take out of bank", "end_partition bank", "finish the move"}
	for _, step := range steps {
		l.through("killed before: "+step, func() {
			h.at(step)
			n1.must("PUT", "/v1/policies/avoid?lifts=allow", fmt.Sprintf(`{"policy": "avoid", "task": "copy", "require": ["node.name != '%s'"]}`, from))
			awaits(t, "a node comes to: "+step, func() bool { return h.first.Load() != nil })
			victim := nodes[slices.IndexFunc(nodes, func(m *member) bool { return m.cfg.Name == *h.first.Load() })]
			victim.crash()
			h.at("")
			victim.start()
			victim.awaitReady()
			n1.awaitHealed("n1", "n2", to)
		})
		from, to = to, from
	}
	audit := n1.must("GET", "/v1/audit", "")
	if begun, done := strings.Count(audit, "move begun"), strings.Count(audit, "move done"); begun != len(steps) || done != len(steps) {
		t.Errorf("the audit log has %d moves begun and %d done, want %d", begun, done, len(steps))
	}
	l.stop(n1)
}

func TestSlowAMoveToALostOrFullNodeIsCancelled(t *testing.T) { simulate(t, testAMoveIsCancelled) }

func testAMoveIsCancelled(t *testing.T) {
	var h halting
	var n5IsFull atomic.Bool
	nodes := cluster(t, 7, 3, func(cfg *node.Config) {
		node.Halt(cfg, h.of(cfg.Name))
		node.Disk(cfg, func() (free, total uint64) {
			if cfg.Name == "n5" && n5IsFull.Load() {
				return 1 << 30, 100 << 30
			}
			return 50 << 30, 100 << 30
		})
	})
	n1 := nodes[0]
	n1.untilStatus("five vote on the catalog", func(s *api.ClusterStatus) bool { return len(s.Catalog.Voters) == 5 })
	n1.must("PUT", "/v1/groups/bank/settings", quickHealing)
	h.at("promote in bank")
	nodes[2].crash()
	movesTo := func(target string) {
		awaits(t, "the copy moves to "+target, func() bool { return slices.Equal(n1.copies("bank"), []string{"n1", "n2", "n3", target}) })
	}
	movesTo("n4")
	nodes[3].crash()
	movesTo("n5")
	n5IsFull.Store(true)
	movesTo("n6")
	h.at("")
	n1.awaitHealed("n1", "n2", "n6")
	wantParts(t, n1.must("GET", "/v1/audit", ""), "move cancelled", "n4 has been silent for 5s", "the disk of n5 is nearly full")
}

func TestSlowNewNodesGetTheirShare(t *testing.T) { simulate(t, testNewNodesGetTheirShare) }

func testNewNodesGetTheirShare(t *testing.T) {
	nodes := cluster(t, 5, 3)
	n1 := nodes[0]
	groups := []string{"bank", "g1", "g2", "g3"}
	for _, g := range groups[1:] {
		n1.must("POST", "/v1/groups", `{"name": "`+g+`", "nodes": ["n1", "n2", "n3"]}`)
	}
	n1.must("PUT", "/v1/moves/pause", `{"paused": true}`)
	var planned api.Moves
	decode(t, nodes[4].must("POST", "/v1/moves/explain", `{"as": "balance"}`), &planned)
	if len(planned.Moves) != len(groups) || len(n1.moves().Moves) != 0 {
		t.Fatalf("the dry run shows %+v, and the list %+v", planned.Moves, n1.moves().Moves)
	}
	for _, g := range groups {
		n1.must("PUT", "/v1/groups/"+g+"/settings", `{"moves": "balance", "heal_after": "5s"}`)
	}
	n1.staysOn("n1", "n2", "n3")

	l := startLoad(t, nodes)
	l.through("balancing", func() {
		n1.must("PUT", "/v1/moves/pause", `{"paused": false}`)
		awaits(t, "the moves have ended", func() bool { return len(n1.moves().Moves) == 0 })
	})
	done := n1.moves().Recent
	slices.Reverse(done)
	if !slices.EqualFunc(planned.Moves, done, func(a, b api.Move) bool { return a.Group == b.Group && a.From == b.From && a.To == b.To }) {
		t.Errorf("the dry run showed %+v, but the moves were %+v", planned.Moves, done)
	}
	for _, m := range nodes {
		if has := n1.node(m.cfg.Name).Partitions; len(has) < 2 || len(has) > 3 {
			t.Errorf("%s has %v", m.cfg.Name, has)
		}
	}
	n1.staysOn(n1.copies("bank")...)
	l.stop(n1)
}

func TestSlowACallerSeesOnlyTheMovesOfItsGroups(t *testing.T) { simulate(t, testMovesOfHiddenGroups) }

func testMovesOfHiddenGroups(t *testing.T) {
	nodes := three(t)
	n1 := nodes[0]
	n1.must("POST", "/v1/groups", `{"name": "secret", "copies": 3, "settings": {"heal_after": "1s"}}`)
	n1.must("PUT", "/v1/groups/bank/settings", quickHealing)
	admin, tenant := n1.grant("", "admin", "admin"), n1.grant("", "tenant", "operator@bank")
	n1.enableAuthentication(admin)
	nodes[2].crash()
	n1.answerHas(admin, "/v1/status", "the copy of secret on n3 can't move: every node has a copy already")
	n1.answerHas(tenant, "/v1/status", "the copy of bank on n3 can't move")
	for _, request := range [][3]string{{"GET", "/v1/status"}, {"GET", "/v1/moves"}, {"POST", "/v1/moves/explain", `{"as": "balance"}`}} {
		if text := n1.answers(tenant, request[0], request[1], request[2], 200, "n3 is silent"); strings.Contains(text, "secret") {
			t.Errorf("%s shows another group: %s", request[1], text)
		}
	}
	n1.answers(tenant, "POST", "/v1/moves/explain", `{"as": "heal", "group": "secret"}`, 403)
	n1.answers(tenant, "POST", "/v1/moves/explain", `{"policy": {"policy": "p", "task": "copy"}}`, 403)
	n1.answers(tenant, "POST", "/v1/groups/bank/partitions", `{"node": "n1", "overrule_policy": true}`, 403)
	n1.answers(tenant, "PUT", "/v1/moves/pause", `{"paused": true}`, 403)
}

func TestWhichGroupsHeal(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 0)[0]
	m.awaitFormat(engine.NewestFormat)
	for i, c := range []struct{ spec, moves string }{
		{`"copies": 1`, "heal"},
		{`"nodes": ["n1"]`, "heal"},
		{`"copies": 1, "settings": {"moves": "manual"}`, "manual"},
		{`"copies": 1, "settings": {"last_copy": "serve"}`, "manual"},
		{`"nodes": ["n1"], "settings": {"moves": "Balance"}`, "balance"},
	} {
		for range 2 { // the request can be repeated
			m.must("POST", "/v1/groups", fmt.Sprintf(`{"name": "g%d", %s}`, i, c.spec))
		}
		wantParts(t, m.must("GET", fmt.Sprintf("/v1/groups/g%d/settings", i), ""), `"moves":"`+c.moves+`"`)
	}
	// The groups of earlier versions are manual, because they lack the setting. A fork keeps that.
	m.must("PUT", "/v1/groups/g1/settings", `{"moves": null}`)
	m.must("PUT", "/v1/groups/g1/schema", "{}")
	m.must("POST", "/v1/groups/kept/restore?from=g1&history=true", "")
	wantParts(t, m.must("GET", "/v1/groups/kept/settings", ""), `"moves":"manual"`)
	// Earlier command lines would reset what they don't know.
	if _, text := m.asWithAgent("lockstep", "/v1/groups/g0/settings"); strings.Contains(text, "moves") {
		t.Errorf("an earlier command line gets %s", text)
	}
	m.refuses("PUT", "/v1/groups/g0/settings", `{"last_copy": "serve"}`, 422, "invalid", "set moves=manual")
	m.must("PUT", "/v1/groups/g0/settings", `{"last_copy": "serve", "moves": "manual"}`)
	m.refuses("PUT", "/v1/groups/g0/settings", `{"moves": "heal"}`, 422, "invalid", "can't be combined with last_copy=serve")
	m.refuses("PUT", "/v1/groups/g4/settings", `{"last_copy": "serve"}`, 422, "invalid", "moves=balance can't be combined")
}

func (m *member) asWithAgent(agent, path string) (int, string) {
	status, text, err := readWhole(m.open("GET", path, nil, "User-Agent: "+agent), nil)
	if err != nil {
		m.t.Fatal(err)
	}
	return status, text
}

func TestNothingHealsBeforeFormat9(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 0, func(cfg *node.Config) { node.KnowFormat(cfg, engine.FormatUpkeep) })[0]
	m.awaitFormat(engine.FormatUpkeep)
	m.must("POST", "/v1/groups", `{"name": "g", "copies": 1}`)
	all := m.must("GET", "/v1/groups/g/settings", "")
	if strings.Contains(all, "moves") { // a script may send them to an older node
		t.Errorf("the settings are %s", all)
	}
	m.must("PUT", "/v1/groups/g/settings", `{"moves": "manual"}`)
	if installed, _ := m.CatalogVersion(); installed != catalog.RestoreVersion { // or earlier releases would refuse its backups
		t.Errorf("the catalog has version %d", installed)
	}
	m.refuses("PUT", "/v1/groups/g/settings", `{"moves": "heal"}`, 422, "invalid", "needs format 9")
	m.refuses("PUT", "/v1/moves/pause", `{"paused": true}`, 422, "invalid", "need format 9")
	m.refuses("PUT", "/v1/policies/p", `{"policy": "p", "task": "primary", "prefer": [{"expr": "version(node.version) > version('1')"}]}`,
		422, "invalid", "version() needs format 9")
}

func TestSlowAMoveGoesOnAfterARecovery(t *testing.T) { simulate(t, testAMoveGoesOnAfterARecovery) }

func testAMoveGoesOnAfterARecovery(t *testing.T) {
	var h halting
	nodes := cluster(t, 7, 3, func(cfg *node.Config) { node.Halt(cfg, h.of(cfg.Name)) })
	n1 := nodes[0]
	n1.untilStatus("five vote on the catalog", func(s *api.ClusterStatus) bool { return len(s.Catalog.Voters) == 5 })
	n1.must("PUT", "/v1/groups/bank/settings", quickHealing)
	h.at("promote in bank")
	nodes[2].crash()
	n1.awaitMove(api.MoveRunning, "")
	nodes[1].crash()
	n1.until("the bank has no majority", func(g api.GroupStatus) bool { return g.Status == api.HealthNoQuorum })
	n1.must("POST", "/v1/groups/bank/recover", fmt.Sprintf(`{"token": %q, "by": "somebody"}`, n1.plan("bank").Token))
	h.at("")
	n1.awaitHealed("n1", "n4", "n5")
}

func TestSlowDrainingTheTargetOfAMoveLeavesNoExtraCopy(t *testing.T) {
	simulate(t, testDrainingATarget)
}

func testDrainingATarget(t *testing.T) {
	var h halting
	nodes := cluster(t, 6, 3, func(cfg *node.Config) { node.Halt(cfg, h.of(cfg.Name)) })
	n1 := nodes[0]
	n1.must("PUT", "/v1/groups/bank/settings", quickHealing)
	h.at("promote in bank")
	nodes[2].crash()
	n1.awaitMove(api.MoveRunning, "")
	n1.must("POST", "/v1/nodes/n4/drain", `{"partitions": true}`)
	h.at("")
	n1.awaitHealed("n1", "n2", "n5")
	wantParts(t, n1.must("GET", "/v1/audit", ""), "n4 gives up its copies", `"n3 to n5"`) // both moves are automatic
}

func TestSlowReplacingTheDeadTargetOfAMoveMovesOn(t *testing.T) {
	simulate(t, testReplacingADeadTarget)
}

func testReplacingADeadTarget(t *testing.T) {
	var h halting
	nodes := cluster(t, 5, 3, func(cfg *node.Config) { node.Halt(cfg, h.of(cfg.Name)) })
	n1 := nodes[0]
	h.at("promote in bank")
	n1.must("POST", "/v1/groups/bank/partitions?wait=false", `{"node": "n4", "replaces": "n3"}`)
	nodes[3].crash()
	h.at("")
	n1.must("POST", "/v1/nodes/n4/replace", `{"with": "n5"}`)
	n1.awaitHealed("n1", "n2", "n5")
}

func TestSlowAGroupHealsAfterARecoveryFromTheCopyThatMoves(t *testing.T) {
	simulate(t, func(t *testing.T) { testRecoveryFromAMovingCopy(t, "let in to bank") })
}

func TestSlowAGroupHealsAfterARecoveryFromTheCopyThatLeaves(t *testing.T) {
	simulate(t, func(t *testing.T) { testRecoveryFromAMovingCopy(t, "take out of bank") })
}

func testRecoveryFromAMovingCopy(t *testing.T, step string) {
	var h halting
	nodes := cluster(t, 7, 3, func(cfg *node.Config) { node.Halt(cfg, h.of(cfg.Name)) })
	n1 := nodes[0]
	n1.untilStatus("five vote on the catalog", func(s *api.ClusterStatus) bool { return len(s.Catalog.Voters) == 5 })
	h.at(step)
	n1.must("PUT", "/v1/groups/bank/settings", `{"moves": "balance", "heal_after": "5s"}`)
	n1.must("PUT", "/v1/policies/avoid", `{"policy": "avoid", "task": "copy", "require": ["node.name != 'n1'"]}`)
	awaits(t, "a node comes to: "+step, func() bool { return h.first.Load() != nil })
	nodes[1].crash()
	nodes[2].crash()
	n1.until("the bank has no majority", func(g api.GroupStatus) bool { return g.Status == api.HealthNoQuorum })
	n1.awaitMove(api.MoveRunning, "the group has no majority")
	h.at("")
	n1.must("POST", "/v1/groups/bank/recover", fmt.Sprintf(`{"token": %q, "by": "somebody"}`, n1.plan("bank").Token))
	n1.awaitHealed("n4", "n5", "n6")
}

// Each would keep its caches, and the collector would run all the time on a node that has given many away.
func TestACopyThatHasLeftIsFreed(t *testing.T) {
	nodes := cluster(t, 3, 3)
	n1, n3 := nodes[0], nodes[2]
	l := startLoad(t, nodes)
	awaits(t, "the copy is used", func() bool { return l.done.Load() > 0 })
	n3.must("GET", "/v1/groups/bank/schema", "")
	l.stop(n1)
	isInMemory := n3.WatchCopy("bank")
	n1.must("DELETE", "/v1/groups/bank/partitions/n3", "")
	awaits(t, "the copy is freed", func() bool { return !isInMemory() })
}

func TestAPolicyMayKeepCopiesWhereTheyAre(t *testing.T) {
	t.Parallel()
	n1 := cluster(t, 2, 0)[0]
	n1.must("POST", "/v1/groups", `{"name": "small", "nodes": ["n1"], "settings": {"moves": "heal"}}`)
	n1.must("POST", "/v1/groups", `{"name": "wide", "nodes": ["n1", "n2"]}`)
	onlyOn := func(group, node string) string {
		return fmt.Sprintf(`{"policy": "p", "task": "copy", "groups": "group.name == '%s'", "require": ["node.name == '%s'"]}`, group, node)
	}
	wantParts(t, n1.must("PUT", "/v1/policies/p", onlyOn("small", "n1")), "a lost copy of small can't be replaced")
	n1.refuses("PUT", "/v1/policies/p", onlyOn("small", "n9"), 422, "invalid", "no node could ever hold it")
	wantParts(t, n1.must("PUT", "/v1/policies/p?lifts=allow", onlyOn("wide", "n9")), "no copy can be created or replaced")
}

func TestSlowAMoveThatBalancingUndoesIsAnswered(t *testing.T) { simulate(t, testAMoveThatIsUndone) }

func testAMoveThatIsUndone(t *testing.T) {
	n1 := cluster(t, 4, 3)[0]
	n1.must("PUT", "/v1/groups/bank/settings", `{"moves": "balance", "heal_after": "1s"}`)
	n1.must("PUT", "/v1/policies/avoid", `{"policy": "avoid", "task": "copy", "prefer": [{"expr": "node.name != 'n4'", "weight": 10}]}`)
	n1.staysOn("n1", "n2", "n3")
	n1.must("POST", "/v1/groups/bank/partitions", `{"node": "n4", "replaces": "n3"}`)
	n1.awaitHealed("n1", "n2", "n3")
}
