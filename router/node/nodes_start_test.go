package node_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"lockstep/router/node"
	"lockstep/router/node/datadir"
	"lockstep/router/order"
	"lockstep/txlog/system"
	"lockstep/txlog/testkit/ports"
)

// A cluster grows by joins, accepts transactions at any node, and survives a restart of each node.
// This includes a node that joined without a vote and was promoted. It runs in real time, so that restarts meet real sockets too.
func TestClusterGrowsAndRestarts(t *testing.T) {
	t.Parallel()
	nodes := three(t)
	nodes[0].must("POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "a", "owner": "A", "balance": 100}}`)
	nodes[1].must("POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "b", "owner": "B", "balance": 0}}`)
	for i, n := range nodes {
		n.stop()
		other := nodes[(i+1)%3]
		other.must("POST", "/v1/groups/bank/transactions", `{"procedure": "transfer", "params": {"from": "a", "to": "b", "amount": 1}}`)
		n.start()
		n.awaitReady()
	}
	row := nodes[0].must("GET", "/v1/groups/bank/tables/accounts/rows?key=b", "")
	if !strings.Contains(row, `"balance":3`) {
		t.Errorf("three transfers of 1 left %s", row)
	}
	if r := nodes[2].verify(); !r.Equal || len(r.Partitions) != 3 {
		t.Errorf("the replicas differ: %+v", r)
	}
}

// A data folder must be complete, belong to this node and cluster, and not be in use.
func TestFoldersThatAreNotUsed(t *testing.T) { simulate(t, testFoldersThatAreNotUsed) }

func testFoldersThatAreNotUsed(t *testing.T) {
	n1 := newMember(t, "n1")
	n1.start()
	n1.awaitReady()
	inUse := &member{t: t, cfg: n1.cfg}
	inUse.cfg.HTTP, inUse.cfg.Raft = freeAddress(t), freeAddress(t)
	if err := inUse.refused(); !errors.Is(err, datadir.ErrInUse) {
		t.Errorf("a folder in use: %v", err)
	}
	port := newMember(t, "n4", n1.cfg.Raft)
	port.cfg.HTTP = n1.cfg.HTTP
	if err := port.refused(); !strings.Contains(err.Error(), "--http") {
		t.Errorf("a port in use: %v", err)
	}
	twin := newMember(t, "n1", n1.cfg.Raft)
	if err := twin.refused(); !strings.Contains(err.Error(), "named n1 already") {
		t.Errorf("a second n1: %v", err)
	}
	n2 := newMember(t, "n2", n1.cfg.Raft)
	n2.start()
	n2.awaitReady()
	n2.stop()
	other := newMember(t, "n1")
	other.start()
	foreign := &member{t: t, cfg: n2.cfg}
	foreign.cfg.Join = []string{other.cfg.Raft}
	if err := foreign.refused(); !strings.Contains(err.Error(), "another") {
		t.Errorf("another cluster's folder: %v", err)
	}
	renamed := &member{t: t, cfg: n2.cfg}
	renamed.cfg.Name = "n3"
	if err := renamed.refused(); !strings.Contains(err.Error(), "belongs to node n2, not n3") {
		t.Errorf("another node's folder: %v", err)
	}
	for _, part := range []string{"raft", "groups"} {
		gone := filepath.Join(n2.cfg.Data, part)
		if err := os.Rename(gone, gone+".away"); err != nil {
			t.Fatal(err)
		}
		if err := n2.refused(); !errors.Is(err, datadir.ErrLost) {
			t.Errorf("a folder without %s: %v", part, err)
		}
		if err := os.RemoveAll(gone); err != nil {
			t.Fatal(err)
		}
		if err := os.Rename(gone+".away", gone); err != nil {
			t.Fatal(err)
		}
	}
	n2.start()
	n2.awaitReady()
}

// Stopping right after the start doesn't hang.
func TestStopRightAfterStart(t *testing.T) {
	t.Parallel()
	n := newMember(t, "n1")
	n.start()
	n.stop()
}

// The search after a recovery and a scheduled verify wait minutes for their entries.
func TestSlowAStopDoesNotWaitForAGroupWithoutAMajority(t *testing.T) {
	simulate(t, testAStopDoesNotWaitForAGroupWithoutAMajority)
}

func testAStopDoesNotWaitForAGroupWithoutAMajority(t *testing.T) {
	nodes := three(t)
	nodes[0].stop()
	nodes[1].stop()
	answered := nodes[2].OrderPatiently("bank")
	nodes[2].stop()
	if err := <-answered; !errors.Is(err, order.ErrDraining) && !errors.Is(err, order.ErrOutcomeUnknown) {
		t.Errorf("the waiting entry got %v", err)
	}
}

// A replica opened during shutdown is closed too, with its orderer.
func TestStopWhileACopyIsOpened(t *testing.T) {
	simulate(t, testStopWhileACopyIsOpened)
}

func testStopWhileACopyIsOpened(t *testing.T) {
	n := cluster(t, 1, 0)[0]
	n.must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n1"]}`)
	n.stop()
	opened, over := make(chan struct{}), make(chan (<-chan struct{}), 1)
	node.Halt(&n.cfg, func(step string) bool {
		if step == "opened bank" {
			close(opened)
			<-<-over
		}
		return false
	})
	n.start()
	over <- n.Over()
	<-opened
	stopped := n.Node
	n.stop()
	if err := stopped.Orders("bank"); !errors.Is(err, order.ErrDraining) {
		t.Errorf("a request to the replica gets %v, not %v", err, order.ErrDraining)
	}
}

// An address in use is an error, unless this node may be the one using it.
func TestCheckingAConfigurationDisturbsNobody(t *testing.T) {
	c := node.Defaults()
	c.Name, c.Data, c.Bootstrap = "n1", filepath.Join(t.TempDir(), "data"), true
	for _, address := range []*string{&c.HTTP, &c.Raft} {
		taken, err := ports.TakeAddress()
		if err != nil {
			t.Fatal(err)
		}
		*address = taken
	}
	if f := node.CheckConfig(t.Context(), &c); len(f.Wrong)+len(f.Notes) > 0 {
		t.Fatalf("before the node runs: %+v", f)
	}
	other, err := system.Listen(c.HTTP)
	if err != nil {
		t.Fatal(err)
	}
	if f := node.CheckConfig(t.Context(), &c); len(f.Wrong) != 1 || !strings.Contains(f.Wrong[0].Error(), "another program listens") {
		t.Errorf("while another program has the address: %+v", f)
	}
	if err := other.Close(); err != nil {
		t.Fatal(err)
	}
	n, err := node.Start(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = n.Stop(context.Background()) }()
	c.Bootstrap = false
	if f := node.CheckConfig(t.Context(), &c); len(f.Wrong) > 0 || len(f.Notes) != 2 || !strings.Contains(f.Notes[0], "this node, if it runs") {
		t.Errorf("while the node runs: %+v", f)
	}
	c.Name = "n2"
	if f := node.CheckConfig(t.Context(), &c); len(f.Wrong) != 1 || !strings.Contains(f.Wrong[0].Error(), "belongs to node n1") {
		t.Errorf("as another node: %+v", f)
	}
}
