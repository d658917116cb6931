package node_test

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/testdata/bank"
	"lockstep/txlog/testkit/wait"
)

// A replica is in place when its primary reports that it votes. Without a primary that is unknown,
// so an empty replica must not be reported as in place.
func TestAnEmptyCopyIsNotInPlace(t *testing.T) { simulate(t, testAnEmptyCopyIsNotInPlace) }

func testAnEmptyCopyIsNotInPlace(t *testing.T) {
	opened := make(chan struct{}, 1)
	nodes := cluster(t, 3, 0, func(cfg *node.Config) {
		name := cfg.Name
		node.Halt(cfg, func(step string) bool {
			if name == "n2" && step == "opened bank" {
				opened <- struct{}{}
			}
			return strings.HasPrefix(step, "let in to bank")
		})
	})
	n2, n3 := nodes[1], nodes[2]
	n2.must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n3"]}`)
	n2.must("PUT", "/v1/groups/bank/schema", bank.Schema)
	n2.must("POST", "/v1/groups/bank/partitions?wait=false", `{"node": "n2"}`)
	wait.For(t, "n2 to open its copy", opened)
	n3.stop()
	n2.until("n3 is away", func(g api.GroupStatus) bool { return partitionOf(g, "n3").Status == "unavailable" })
	// A new replica has no reachable source either. The request is refused or, if the node heard from
	// n3 a moment ago, the replica is never reported as in place.
	if _, _, text := nodes[0].ask("POST", "/v1/groups/bank/partitions?timeout=2", "application/json", []byte(`{"node": "n1"}`)); !strings.Contains(text, `"quorum_at_risk"`) && !strings.Contains(text, "has no primary that could add it") {
		t.Errorf("added a replica although no replica of the group answers: %s", text)
	}
	status, _, text := n2.ask("POST", "/v1/groups/bank/partitions?timeout=2", "application/json", []byte(`{"node": "n2"}`))
	if !strings.Contains(text, "outcome_unknown") {
		t.Errorf("an empty replica is reported as in place: %d %s", status, text)
	}
}

// A new copy serves once a majority has confirmed that it is up to date. If it got its vote before
// that, it could be the last copy left, and answer nothing.
func TestACopyServesBeforeItVotes(t *testing.T) { simulate(t, testACopyServesBeforeItVotes) }

func testACopyServesBeforeItVotes(t *testing.T) {
	var h halting
	nodes := cluster(t, 2, 1, func(cfg *node.Config) { node.Halt(cfg, h.of(cfg.Name)) })
	n1, n2 := nodes[0], nodes[1]
	n1.openAccount("ada")
	h.at("serve bank")
	if status, _, text := n1.ask("POST", "/v1/groups/bank/partitions?timeout=3", "application/json", []byte(`{"node": "n2"}`)); !strings.Contains(text, "outcome_unknown") {
		t.Errorf("a copy that doesn't serve is reported as in place: %d %s", status, text)
	}
	h.at("")
	n1.must("POST", "/v1/groups/bank/partitions", `{"node": "n2"}`)
	n1.crash()
	n2.answers("", "GET", "/v1/groups/bank/tables/accounts/rows?consistency=local", "", 200, `"ada"`)
}

// A copy executes a long history hardly faster than a busy group extends it.
func TestSlowANewCopyGetsTheStateAndSaysHowFarItIs(t *testing.T) {
	simulate(t, testANewCopyGetsTheStateAndSaysHowFarItIs)
}

func testANewCopyGetsTheStateAndSaysHowFarItIs(t *testing.T) {
	var h halting
	var log logBuffer
	nodes := cluster(t, 2, 1, func(cfg *node.Config) {
		node.Halt(cfg, h.of(cfg.Name))
		cfg.Log = log.logger()
	})
	n1, n2 := nodes[0], nodes[1]
	n1.ask("POST", transactions+"?timeout=300", "application/x-ndjson", []byte(strings.Repeat(emptyTransaction+"\n", 10_001)))
	awaits(t, "the primary would send its state", func() bool { return n1.SendsState("bank") })

	h.at("serve bank")
	n1.must("POST", bankCopies+"?wait=false", `{"node": "n2"}`)
	n1.untilStatus("the status shows what has arrived", func(s *api.ClusterStatus) bool {
		copies := s.Groups[0].Partitions
		return len(copies) == 2 && copies[1].Progress != nil && copies[1].Progress.ReceivedBytes > 0
	})
	awaits(t, "the copy logs its progress", func() bool { return strings.Contains(log.String(), "a copy is catching up") })
	h.at("")
	n1.untilKinds("bank", "n1 n2")

	if first, err := n2.FirstEntry("bank"); err != nil || first == 1 {
		t.Errorf("the new copy has executed the log from entry %d: %v", first, err)
	}
	if first, err := n1.FirstEntry("bank"); err != nil || first != 1 {
		t.Errorf("a recording from the start needs the whole log, but it begins with entry %d: %v", first, err)
	}
}

// A group with one voter can add a replica even if the snapshot takes many election timeouts. The
// group keeps working meanwhile.
func TestSlowALargeSnapshotFromTheOnlyVoter(t *testing.T) {
	simulate(t, testALargeSnapshotFromTheOnlyVoter)
}

func testALargeSnapshotFromTheOnlyVoter(t *testing.T) {
	const delay = 2 * time.Second
	var opened atomic.Int32
	nodes := cluster(t, 2, 1, func(cfg *node.Config) {
		node.Slow(cfg, "bank", delay)
		name := cfg.Name
		node.Halt(cfg, func(step string) bool {
			if name == "n1" && step == "opened bank" {
				opened.Add(1)
			}
			return false
		})
	})
	n1, n2 := nodes[0], nodes[1]
	n1.must("POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "a", "owner": "A", "balance": 1}}`)
	for range 40 {
		n1.must("POST", "/v1/groups/bank/transactions", `{"procedure": "deposit", "params": {"id": "a", "amount": 1}}`)
	}
	began := time.Now()
	text := n1.must("POST", "/v1/groups/bank/partitions?timeout=60", `{"node": "n2"}`)
	if !strings.Contains(text, `"role":"subscriber"`) {
		t.Errorf("the replica that was added is %s", text)
	}
	if took := time.Since(began); took < 2*delay {
		t.Errorf("it took only %v, so no snapshot was sent", took)
	}
	if n := opened.Load(); n != 1 {
		t.Errorf("the group's only voter was opened %d times", n)
	}
	n2.must("GET", "/v1/groups/bank/tables/accounts/rows?key=a&consistency=local", "")
}

// Requested replicas that never joined count neither towards a majority nor in status.
func TestSlowCopiesThatHaveNotJoinedAreNotCounted(t *testing.T) {
	simulate(t, testCopiesThatHaveNotJoinedAreNotCounted)
}

func testCopiesThatHaveNotJoinedAreNotCounted(t *testing.T) {
	nodes := cluster(t, 5, 0, func(cfg *node.Config) {
		node.Halt(cfg, func(step string) bool { return step == "let in to bank" })
	})
	n1, n5 := nodes[0], nodes[4]
	n1.must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n4", "n5"]}`)
	for _, more := range []string{"n2", "n3"} {
		n1.must("POST", "/v1/groups/bank/partitions?wait=false", `{"node": "`+more+`"}`)
	}
	n5.stop()
	n1.until("n4 is what is left", func(g api.GroupStatus) bool {
		return g.GroupHealth.Status == api.HealthNoQuorum && g.Durability == "1 copy" &&
			partitionOf(g, "n2").Role == "joining" && partitionOf(g, "n3").Role == "joining" && partitionOf(g, "n4").Role != "joining"
	})
	for _, ask := range []struct{ method, path, body, code string }{
		{"DELETE", "/v1/groups/bank/partitions/n5", "", "quorum_at_risk"},
		{"DELETE", "/v1/groups/bank/partitions/n4", "", "last_copy"},
		{"DELETE", "/v1/nodes/n5?force=true", "", "quorum_at_risk"},
		{"POST", "/v1/groups/bank/partitions", `{"node": "n1"}`, "quorum_at_risk"},
	} {
		if status, _, text := n1.ask(ask.method, ask.path, "application/json", []byte(ask.body)); status != 409 || !strings.Contains(text, `"`+ask.code+`"`) {
			t.Errorf("%s %s: %d %s", ask.method, ask.path, status, text)
		}
	}
}

// A node keeps forwarding requests until its new replica has caught up. Otherwise requests would
// wait for the replica, possibly until their deadline.
func TestSlowNodeAnswersWhileItsReplicaJoins(t *testing.T) {
	simulate(t, testNodeAnswersWhileItsReplicaJoins)
}

func testNodeAnswersWhileItsReplicaJoins(t *testing.T) {
	var closed atomic.Bool
	closed.Store(true)
	opened := make(chan struct{})
	open := sync.OnceFunc(func() { close(opened) })
	nodes := cluster(t, 4, 3, func(cfg *node.Config) {
		name := cfg.Name
		node.Halt(cfg, func(step string) bool {
			if name == "n4" && step == "opened bank" {
				open()
			}
			return strings.HasPrefix(step, "let in") && closed.Load()
		})
	})
	n4 := nodes[3]
	n4.must("POST", "/v1/groups/bank/partitions?wait=false", `{"node": "n4"}`)
	wait.For(t, "n4 to open its copy", opened)
	began := time.Now()
	n4.must("POST", "/v1/groups/bank/transactions?timeout=60", `{"procedure": "open", "params": {"id": "a", "owner": "A", "balance": 1}}`)
	n4.must("GET", "/v1/groups/bank/tables/accounts/rows?key=a&timeout=60", "")
	if took := time.Since(began); took > 30*time.Second {
		t.Errorf("answers took %v while the replica waited to join", took)
	}
	closed.Store(false)
	n4.until("its copy is there", func(g api.GroupStatus) bool {
		for _, p := range g.Partitions {
			if p.Node == "n4" {
				return p.Role == "subscriber" && p.Status == "available"
			}
		}
		return false
	})
	n4.must("GET", "/v1/groups/bank/tables/accounts/rows?key=a&consistency=local", "")
}

// A restarted node gets forwarded requests before it has opened its replicas. The forwarder must
// retry, here at the same node, because no other has a replica.
func TestANodeThatOpensItsCopyIsAskedAgain(t *testing.T) {
	simulate(t, testANodeThatOpensItsCopyIsAskedAgain)
}

func testANodeThatOpensItsCopyIsAskedAgain(t *testing.T) {
	nodes := cluster(t, 3, 1)
	n1, n2 := nodes[0], nodes[1]
	n1.stop()
	asked, over := make(chan struct{}), make(chan (<-chan struct{}), 1)
	node.Halt(&n1.cfg, func(step string) bool {
		if step == "opened bank" {
			select {
			case <-asked:
			case <-<-over:
			}
		}
		return false
	})
	n1.start()
	over <- n1.Over()
	go func() {
		defer close(asked)
		n1.awaitMetric(`lockstep_http_problems_total{code="no_primary"}`) // it is asked before it has opened its replica
	}()
	n2.must("POST", "/v1/groups/bank/transactions?timeout=60", `{"procedure": "open", "params": {"id": "a", "owner": "A", "balance": 1}}`)
	<-asked
}
