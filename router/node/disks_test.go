package node_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/testdata/bank"
)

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
		wantParts(t, n.must("POST", path+"?dry_run=true", string(deposit)), `"held":"the disks`)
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
