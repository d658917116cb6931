package recovery

import (
	"context"
	"testing"

	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/monitor"
	"lockstep/router/node/reconcile"
	"lockstep/router/node/replica"
	"lockstep/txlog"
)

// startingNode has no open replica.
type startingNode struct {
	Replicas
	Monitor
	opened chan struct{}
}

func (n startingNode) Opened() <-chan struct{}                        { return n.opened }
func (startingNode) Get(string) *replica.Replica                      { return nil }
func (startingNode) Rebuilding(string) *datadir.Evidence              { return nil }
func (startingNode) Replaced(string) *reconcile.ReplacedReplica       { return nil }
func (startingNode) LastReports() map[txlog.NodeID]monitor.LastReport { return nil }

func TestAStartingNodeDoesNotDenyItsCopy(t *testing.T) {
	n := startingNode{opened: make(chan struct{})}
	rp := New(Deps{Replicas: n, Monitor: n, Reconciler: n})
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if a, err := rp.recoverable(ended, "orders"); err == nil {
		t.Errorf("it answered before it opened its copies: %+v", a)
	}
	if _, err := rp.recoverable(ended, catalog.SystemGroup); err != nil {
		t.Errorf("the catalog's recovery waited for other groups: %v", err)
	}
	close(n.opened)
	if a, err := rp.recoverable(t.Context(), "orders"); err != nil || a.Open {
		t.Errorf("after its start: %+v, %v", a, err)
	}
}
