package node_test

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/router/node/timing"
	"lockstep/txlog/testkit/wait"
)

// If no majority agrees, the group refuses writes (503 diverged) until an operator chooses a
// replica. Status asks for that choice.
func TestSlowNoMajorityRefusesWrites(t *testing.T) {
	simulate(t, testNoMajorityRefusesWrites)
}

func testNoMajorityRefusesWrites(t *testing.T) {
	var d divider
	nodes := checked(t, func(name string, cfg *node.Config) {
		cfg.ScrubEvery = 0
		node.Plant(cfg, "bank", d.change(name[1])) // so the log leads to none of the replicas
	})
	d.on.Store(true)
	nodes[0].must("POST", "/v1/groups/bank/transactions", drawing)
	for _, n := range nodes {
		g := n.until("the group is held", func(g api.GroupStatus) bool { return g.Held != "" })
		if !strings.Contains(g.Held, "n1, n2, n3 differ") || !strings.Contains(g.Held, "lockstep group trust bank NODE") {
			t.Errorf("status at %s says %q", n.cfg.Name, g.Held)
		}
		status, _, text := n.ask("POST", "/v1/groups/bank/transactions", "application/json", []byte(drawing))
		if status != 503 || !strings.Contains(text, `"code":"diverged"`) || !strings.Contains(text, `"outcome":"not_applied"`) {
			t.Errorf("a write at %s got %d %s", n.cfg.Name, status, text)
		}
		wantParts(t, n.must("POST", transactions+"?dry_run=true", drawing), `"held":"its copies differ`)
	}
	d.on.Store(false)
	checks := total(nodes, "lockstep_checkpoints_total")
	awaits(t, "more checks", func() bool { return total(nodes, "lockstep_checkpoints_total") > checks+2 })
	if n := total(nodes, `lockstep_verdicts_total{group="bank",result="none"}`); n != 1 {
		t.Errorf("%d verdicts say that no majority agrees, want one: a later one could undo the choice", n)
	}
	began := time.Now()
	if text := nodes[1].must("POST", "/v1/groups/bank/trust", `{"node": "n1"}`); strings.Contains(text, `"held"`) && time.Since(began) < timing.StaleAfter {
		t.Errorf("the choice is answered with %s", text)
	}
	nodes[0].rebuilt("n2", "n3")
	nodes[2].must("POST", "/v1/groups/bank/transactions", drawing)
}

// total adds up the counters of all nodes whose lines start with prefix.
func total(nodes []*member, prefix string) (sum int) {
	for _, m := range nodes {
		for line := range strings.Lines(m.must("GET", "/metrics", "")) {
			if fields := strings.Fields(line); strings.HasPrefix(line, prefix) {
				n, _ := strconv.Atoi(fields[len(fields)-1])
				sum += n
			}
		}
	}
	return sum
}

// A check and two other operators are under way when an operator chooses. None may undo the choice, and
// the other replicas are rebuilt even if only the primary knows of their removal.
func TestSlowLateVerdictsKeepTheChoice(t *testing.T) {
	simulate(t, testLateVerdictsKeepTheChoice)
}

func testLateVerdictsKeepTheChoice(t *testing.T) {
	var d divider
	var delayed atomic.Pointer[string] // the step at which the next arrival waits
	resume := make(chan struct{})
	release := sync.OnceFunc(func() { close(resume) })
	defer release()
	nodes := checked(t, func(name string, cfg *node.Config) {
		cfg.ScrubEvery = 0
		if name != "n1" {
			node.Plant(cfg, "bank", d.change(name[1]))
		}
		node.Halt(cfg, func(step string) bool {
			if at := delayed.Load(); at != nil && *at == step && delayed.CompareAndSwap(at, nil) {
				<-resume
			}
			return step == "learn of removal" // the primary's last message to a removed replica may be lost
		})
	})
	n1 := nodes[0]
	n1.lead()
	d.on.Store(true)
	n1.must("POST", "/v1/groups/bank/transactions", drawing)
	each(nodes, (*member).knowsOfHold)
	d.on.Store(false)
	var late sync.WaitGroup
	for _, step := range []string{"verdict on running", "ask for a choice", "order the choice"} {
		if delayed.Store(&step); strings.HasSuffix(step, "choice") {
			late.Go(func() {
				n1.answers("", "POST", "/v1/groups/bank/trust?timeout=2m", `{"node": "n2"}`, 412, "decided meanwhile")
			})
		}
		awaits(t, "a wait at "+step, func() bool { return delayed.Load() == nil })
	}

	nodes[1].must("POST", "/v1/groups/bank/trust", `{"node": "n1"}`)
	n1.until("the hold has ended", func(g api.GroupStatus) bool { return g.Held == "" })
	release()
	late.Wait()
	n1.rebuilt("n2", "n3")
	n1.must("POST", "/v1/groups/bank/transactions", drawing)
}

// knowsOfHold waits until the node's own replica has the verdict that no majority agrees.
func (m *member) knowsOfHold() {
	m.until("the group is held", func(g api.GroupStatus) bool { return g.Held != "" })
	m.must("GET", "/v1/groups/bank/tables/accounts/rows?limit=1", "")
}

// The primary of a held group scrubs again and again, and each scrub cancels the one before.
func TestSlowTrustOutlastsThePrimarysScrubs(t *testing.T) {
	simulate(t, testTrustOutlastsThePrimarysScrubs)
}

func testTrustOutlastsThePrimarysScrubs(t *testing.T) {
	var d divider
	nodes := checked(t, func(name string, cfg *node.Config) {
		cfg.ScrubBytes = 100 << 10
		if name != "n1" {
			node.Plant(cfg, "bank", d.change(name[1]))
		}
		node.Halt(cfg, func(step string) bool { return step == "verdict on running" })
	})
	n1 := nodes[0]
	n1.lead()
	d.on.Store(true)
	n1.fillForScrub(15) // longer than the primary waits for a cancelled one
	n1.must("POST", transactions, drawing)
	n1.knowsOfHold()
	d.on.Store(false)
	n1.awaitMetric(`lockstep_scrub_read_bytes{group="bank"}`)
	n1.must("POST", "/v1/groups/bank/trust?timeout=2m", `{"node": "n1"}`)
	n1.must("POST", transactions, drawing)
}

// A loser that restarts doesn't open its replica again. The other loser's vote is needed to remove it.
func TestSlowALoserStaysWhileAnotherIsStopped(t *testing.T) {
	simulate(t, testALoserStaysWhileAnotherIsStopped)
}

func testALoserStaysWhileAnotherIsStopped(t *testing.T) {
	var d divider
	var restarted, replaced atomic.Bool
	var rounds atomic.Int64 // in which the primary may remove a voter
	nodes := checked(t, func(name string, cfg *node.Config) {
		cfg.ScrubEvery = 0
		if name != "n1" {
			node.Plant(cfg, "bank", d.change(name[1]))
		}
		node.Halt(cfg, func(step string) bool {
			if step == "take out of bank" {
				if restarted.Load() {
					rounds.Add(1)
				}
				return !restarted.Load()
			}
			return step == "replace" && name == "n2" && !replaced.Load()
		})
	})
	n1, n2 := nodes[0], nodes[1]
	n1.lead()
	d.on.Store(true)
	n1.must("POST", transactions, drawing)
	each(nodes, (*member).knowsOfHold)
	d.on.Store(false)
	n1.must("POST", "/v1/groups/bank/trust", `{"node": "n1"}`)
	diverged := func(g api.GroupStatus) bool { return partitionOf(g, "n2").Status == "diverged" }
	n1.until("n2 has lost", diverged)
	n2.crash()
	n1.until("n2 is away", func(g api.GroupStatus) bool { return !diverged(g) })
	n2.start()
	n1.until("n2 is back", diverged)
	restarted.Store(true)
	awaits(t, "the primary keeps n3", func() bool { return rounds.Load() > 2 })
	replaced.Store(true)
	n1.rebuilt("n2", "n3")
}

// heldSites starts two sites whose bank is held. Only n4 has the same data as n1.
func heldSites(t *testing.T) (east, west []*member) {
	var d divider
	east, west = sites(t, 3, func(cfg *node.Config) {
		cfg.CheckEvery, cfg.ScrubEvery = 200*time.Millisecond, 0
		if cfg.Name != "n1" && cfg.Name != "n4" {
			node.Plant(cfg, "bank", d.change(cfg.Name[1]))
		}
	})
	d.on.Store(true)
	east[0].must("POST", transactions, drawing)
	each(slices.Concat(east, west), (*member).knowsOfHold)
	d.on.Store(false)
	return east, west
}

// equalCopies waits until the bank has this many copies, all with the same data. A copy that joins may get
// a checkpoint in a snapshot and never answer, so each try is short.
func (m *member) equalCopies(count int) {
	m.t.Helper()
	wait.Until(m.t, "equal copies", func() (string, bool) {
		var r api.VerifyReport
		status, _, text := m.ask("POST", "/v1/groups/bank/verify?timeout=5", "application/json", nil)
		return text, status == 200 && json.Unmarshal([]byte(text), &r) == nil && r.Equal && len(r.Partitions) == count
	})
}

func TestSlowTrustRebuildsTheStandbysThatDiffer(t *testing.T) {
	simulate(t, testTrustRebuildsTheStandbysThatDiffer)
}

func testTrustRebuildsTheStandbysThatDiffer(t *testing.T) {
	east, west := heldSites(t)
	n1 := east[0]
	n1.denies("POST", "/v1/groups/bank/trust", `{"node": "n4"}`, "node n4 has no copy with a vote: choose n1, n2 or n3")
	west[1].must("POST", "/v1/groups/bank/trust", `{"node": "n1"}`)
	n1.equalCopies(6)
	n1.untilKinds("bank", "n1 n2 n3 (n4) (n5) (n6)")
	if g := n1.group(); partitionOf(g, "n4").Divergence != nil || partitionOf(g, "n5").Divergence == nil {
		t.Errorf("the copies are %+v, want n5 rebuilt and n4 kept", g.Partitions)
	}
	awaits(t, "n4 would send new copies its state too", func() bool { return west[0].SendsState("bank") })
	n1.settle("POST", "/v1/sites/west/switch", "")
	n1.openAccount("a")
}

// A failover continues from one copy, so nothing differs afterwards.
func TestSlowAHeldGroupFailsOver(t *testing.T) {
	simulate(t, testAHeldGroupFailsOver)
}

func testAHeldGroupFailsOver(t *testing.T) {
	east, west := heldSites(t)
	each(east, (*member).crash)
	west[0].failover("west")
	west[0].openAccount("a")
	each(east, (*member).start)
	west[0].equalCopies(6)
}

// The chosen state must be on disk, because the log may lead to another. And the losers, who elect one of
// themselves meanwhile, must give the group back.
func TestSlowTheChosenNodeCrashes(t *testing.T) {
	simulate(t, testTheChosenNodeCrashes)
}

func testTheChosenNodeCrashes(t *testing.T) {
	var d divider
	var back atomic.Bool
	nodes := checked(t, func(name string, cfg *node.Config) {
		cfg.ScrubEvery = 0
		node.Plant(cfg, "bank", d.change(name[1]))
		node.Halt(cfg, func(step string) bool {
			return (step == "take out of bank" || step == "prevent replay") && !back.Load()
		})
	})
	n1, n2 := nodes[0], nodes[1]
	n1.lead()
	d.on.Store(true)
	n1.must("POST", transactions, drawing)
	each(nodes, (*member).knowsOfHold)
	d.on.Store(false)
	const rows = "/v1/groups/bank/tables/accounts/rows"
	chosen := n1.must("GET", rows, "")
	n1.must("POST", "/v1/groups/bank/trust", `{"node": "n1"}`)
	n2.until("both have lost", func(g api.GroupStatus) bool {
		return partitionOf(g, "n2").Status == "diverged" && partitionOf(g, "n3").Status == "diverged"
	})
	n1.crash()
	awaits(t, "a loser leads", func() bool { return n2.LeadsLog("bank") || nodes[2].LeadsLog("bank") })
	n1.start()
	back.Store(true)
	n1.rebuilt("n2", "n3")
	if got := n2.must("GET", rows, ""); got != chosen {
		t.Errorf("the rows are %s, want %s", got, chosen)
	}
}
