package recovery

import (
	"context"
	"errors"
	"testing"

	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/monitor"
	"lockstep/router/node/process"
	"lockstep/router/node/reconcile"
	"lockstep/router/node/replica"
	"lockstep/txlog"
)

// startingNode has no open replica.
type startingNode struct {
	Replicas
	Monitor
	Catalog
	opened chan struct{}
}

func (n startingNode) Opened() <-chan struct{}                        { return n.opened }
func (startingNode) Current() *catalog.Catalog                        { return &catalog.Catalog{} }
func (startingNode) Get(string) *replica.Replica                      { return nil }
func (startingNode) Rebuilding(string) *datadir.Evidence              { return nil }
func (startingNode) Replaced(string) *reconcile.ReplacedReplica       { return nil }
func (startingNode) LastReports() map[txlog.NodeID]monitor.LastReport { return nil }

func TestAStartingNodeDoesNotDenyItsCopy(t *testing.T) {
	n := startingNode{opened: make(chan struct{})}
	rp := New(Deps{Self: &process.Process{}, Catalog: n, Replicas: n, Monitor: n, Reconciler: n})
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if a, err := rp.recoverable(ended, "orders"); err == nil {
		t.Errorf("it answered before it opened its copies: %+v", a)
	}
	// The catalog's recovery can't wait for other groups.
	if a, err := rp.recoverable(ended, catalog.SystemGroup); err == nil || errors.Is(err, context.Canceled) {
		t.Errorf("about a catalog that is not open: %+v, %v", a, err)
	}
	close(n.opened)
	if a, err := rp.recoverable(t.Context(), "orders"); err != nil || a.Open {
		t.Errorf("after its start: %+v, %v", a, err)
	}
}
