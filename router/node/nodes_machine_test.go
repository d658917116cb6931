package node_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/testdata/bank"
)

// wrongClock is a machine's clock that can be set wrong.
type wrongClock struct{ off atomic.Int64 }

func (c *wrongClock) now() time.Time { return time.Now().Add(time.Duration(c.off.Load())) }

// txNow returns tx.now of a transaction sent to the node.
func (m *member) txNow() time.Time {
	m.t.Helper()
	var o struct{ Time time.Time }
	decode(m.t, m.must("POST", "/v1/groups/bank/transactions", `{"steps": []}`), &o)
	return o.Time
}

// near checks that a group's time is close to real time.
func near(at time.Time) error {
	if off := time.Since(at); off.Abs() > 2*time.Second {
		return fmt.Errorf("tx.now is %v, real time %v", at, time.Now().UTC())
	}
	return nil
}

// The group's time follows the majority of clocks, not the primary's. Status names the wrong clock.
func TestSlowAPrimaryWithAWrongClock(t *testing.T) {
	t.Parallel()
	clocks := make([]wrongClock, 3)
	var nodes []*member
	for i := range clocks {
		var join []string
		if i > 0 {
			join = []string{nodes[0].cfg.Raft}
		}
		m := newMember(t, fmt.Sprintf("n%d", i+1), join...)
		node.SetClock(&m.cfg, clocks[i].now)
		m.start()
		nodes = append(nodes, m)
	}
	for _, n := range nodes {
		<-n.Ready()
	}
	nodes[0].must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n1", "n2", "n3"]}`)
	nodes[0].must("PUT", "/v1/groups/bank/schema", bank.Schema)
	eventually(t, func() error {
		if status, _, text := nodes[0].ask("POST", "/v1/groups/bank/primary", "application/json", []byte(`{"node": "n2"}`)); status != 200 {
			return fmt.Errorf("handing over: %d %s", status, text)
		}
		return nil
	})
	for _, off := range []time.Duration{8 * time.Hour, -8 * time.Hour, 0} {
		clocks[1].off.Store(int64(off))
		for range 20 {
			if err := near(nodes[1].txNow()); err != nil {
				t.Fatalf("the primary's clock is %v off: %v", off, err)
			}
		}
		awaits(t, fmt.Sprintf("status tells that the clock of n2 is %v off", off), func() bool {
			var s api.ClusterStatus
			decode(t, nodes[0].must("GET", "/v1/status", ""), &s)
			told := false
			for _, x := range s.Troubles {
				told = told || x.Node == "n2" && strings.Contains(x.What, "the clock of n2")
			}
			return told == (off != 0)
		})
	}
	// A new token is valid immediately at every node.
	clocks[1].off.Store(int64(-8 * time.Hour))
	nodes[1].stop()
	nodes[1].start()
	<-nodes[1].Ready()
	// At first it knows only its own clock. With all three, it detects that its own is wrong.
	awaits(t, "n2 tells that its clock is wrong", func() bool {
		return strings.Contains(nodes[1].must("GET", "/v1/status", ""), "the clock of n2 is")
	})
	admin := nodes[0].grant("", "admin", "admin")
	nodes[0].enableAuthentication(admin)
	var made struct{ Token string }
	status, text := nodes[1].as(admin, "POST", "/v1/auth/tokens", `{"name": "till", "roles": ["writer"], "expires": "1h"}`)
	if err := json.Unmarshal([]byte(text), &made); status != 201 || err != nil {
		t.Fatalf("making a token: %d %s", status, text)
	}
	for _, n := range nodes {
		eventually(t, func() error {
			if status, text := n.as(made.Token, "POST", "/v1/groups/bank/transactions", `{"steps": []}`); status != 200 {
				return fmt.Errorf("a new token at %s: %d %s", n.cfg.Name, status, text)
			}
			return nil
		})
	}
}

// Above the disk watermark, writes get 507 disk_full at any node until there is space again. Reads
// continue, and retries still get their recorded outcomes.
func TestSlowWritesStopBeforeADiskIsFull(t *testing.T) {
	t.Parallel()
	const total = 100 << 30
	var free atomic.Uint64
	free.Store(total / 2)
	n1 := newMember(t, "n1")
	n1.start()
	n2 := newMember(t, "n2", n1.cfg.Raft)
	node.Disk(&n2.cfg, func() (uint64, uint64) { return free.Load(), total })
	n2.start()
	n2.awaitReady()
	n1.must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n1", "n2"]}`)
	n1.must("PUT", "/v1/groups/bank/schema", bank.Schema)
	const path = "/v1/groups/bank/transactions"
	opening := `{"id": "first", "procedure": "open", "params": {"id": "a", "owner": "A", "balance": 100}}`
	n1.must("POST", path, opening)

	free.Store(total / 1000)
	deposit := []byte(`{"procedure": "deposit", "params": {"id": "a", "amount": 1}}`)
	answers := func(n *member, want int) {
		t.Helper()
		eventually(t, func() error {
			status, _, text := n.ask("POST", path, "application/json", deposit)
			var p struct {
				Code, Outcome string
				Retryable     bool
			}
			if _ = json.Unmarshal([]byte(text), &p); status != want || status != 200 && (p.Code != "disk_full" || p.Outcome != "not_applied" || !p.Retryable) {
				return fmt.Errorf("a transaction at %s got %d %s", n.cfg.Name, status, text)
			}
			return nil
		})
	}
	answers(n1, 507)
	answers(n2, 507)
	for _, n := range []*member{n1, n2} {
		// The primary refuses as soon as its own disk is low. Dry runs learn of that with the next report.
		eventually(t, func() error {
			if text := n.must("POST", path+"?dry_run=true", string(deposit)); !strings.Contains(text, `"held":"the disks`) {
				return fmt.Errorf("a dry run at %s names no full disk: %s", n.cfg.Name, text)
			}
			return nil
		})
		wantParts(t, n.must("PUT", "/v1/groups/bank/schema?dry_run=true", "{}"), `"held":"the disks`)
	}
	if text := n2.must("GET", "/v1/groups/bank/tables/accounts/rows?key=a", ""); !strings.Contains(text, `"balance":`) {
		t.Errorf("a read finds %s", text)
	}
	if text := n1.must("POST", path, opening); !strings.Contains(text, `"committed"`) {
		t.Errorf("retrying a committed transaction: %s", text)
	}
	n1.untilStatus("the disk of n2 is full, and that concerns the bank", func(s *api.ClusterStatus) bool {
		return len(s.Troubles) > 0 && s.Troubles[0].Severity == api.Critical && s.Troubles[0].Node == "n2" && strings.Contains(s.Troubles[0].Affects, "bank")
	})
	n1.must("POST", "/v1/groups", `{"name": "elsewhere", "nodes": ["n1"]}`) // the catalog keeps working

	free.Store(total / 2)
	answers(n1, 200)
	answers(n2, 200)
}

func TestEachNodeSaysWhenItsDiskDeservesAWarning(t *testing.T) {
	t.Parallel()
	nodes := cluster(t, 2, 0, func(cfg *node.Config) {
		node.Disk(cfg, func() (free, total uint64) { return 80 << 30, 1000 << 30 })
		if cfg.Name == "n1" {
			cfg.DiskWarning = 5
		}
	})
	nodes[0].untilStatus("only n2 wants a warning at 8%", func(s *api.ClusterStatus) bool {
		return len(s.Troubles) == 1 && s.Troubles[0].What == "the disk of n2 has 8% free"
	})
}
