package node_test

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"lockstep/router/api"
	"lockstep/router/node"
)

// If no majority agrees, the group refuses writes (503 diverged) until an operator chooses a
// replica. Status asks for that choice.
func TestSlowNoMajorityRefusesWrites(t *testing.T) {
	t.Parallel()
	var d divider
	nodes := checked(t, func(name string, cfg *node.Config) {
		cfg.ScrubEvery = 0
		if name != "n1" {
			node.Plant(cfg, "bank", d.change(name[1]))
		}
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
	}
	d.on.Store(false)
	nodes[1].must("POST", "/v1/groups/bank/trust", `{"node": "n1"}`)
	nodes[0].rebuilt("n2", "n3")
	nodes[2].must("POST", "/v1/groups/bank/transactions", drawing)
}

// A check and two other operators are under way when an operator chooses. None may undo the choice, and
// the other replicas are rebuilt even if only the primary knows of their removal.
func TestSlowLateVerdictsKeepTheChoice(t *testing.T) {
	t.Parallel()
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
	t.Parallel()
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
