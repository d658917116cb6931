package recovery

import (
	"context"
	"errors"
	"strings"
	"testing"

	"lockstep/router/api"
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

func (n startingNode) Opened() <-chan struct{}           { return n.opened }
func (startingNode) Current() *catalog.Catalog           { return &catalog.Catalog{} }
func (startingNode) Get(string) *replica.Replica         { return nil }
func (startingNode) Rebuilding(string) *datadir.Evidence { return nil }
func (startingNode) Replaced(context.Context, string) (*reconcile.ReplacedReplica, error) {
	return nil, nil
}
func (startingNode) LastReports() map[txlog.NodeID]monitor.LastReport { return nil }

func TestAStartingNodeDoesNotDenyItsCopy(t *testing.T) {
	n := startingNode{opened: make(chan struct{})}
	rp := New(Deps{Self: &process.Process{}, Catalog: n, Replicas: n, Monitor: n, Reconciler: n})
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if a, err := rp.recoverable(ended, recoverQuestion{Group: "orders"}); err != nil || a.Unsure == "" {
		t.Errorf("it answered before it opened its copies: %+v", a)
	}
	// The catalog's recovery can't wait for other groups.
	if a, err := rp.recoverable(ended, recoverQuestion{Group: catalog.SystemGroup}); err == nil || errors.Is(err, context.Canceled) {
		t.Errorf("about a catalog that is not open: %+v, %v", a, err)
	}
	close(n.opened)
	if a, err := rp.recoverable(t.Context(), recoverQuestion{Group: "orders"}); err != nil || a.Open || a.Unsure != "" {
		t.Errorf("after its start: %+v, %v", a, err)
	}
}

// A node that runs may have the best copy. It must not count as lost because it can't describe it.
func TestThereIsNoPlanWhileANodeCannotDescribeItsCopy(t *testing.T) {
	const starting, behind = txlog.NodeID(1), txlog.NodeID(2)
	cat := &catalog.Catalog{
		Nodes:       []catalog.Node{{ID: starting, Name: "n1"}},
		AllReplicas: []catalog.Replica{{Group: "g", Node: starting, ID: 1, Kind: catalog.KindData}, {Group: "g", Node: behind, ID: 2, Kind: catalog.KindData}},
	}
	n := startingNode{opened: make(chan struct{})}
	rp := New(Deps{Self: &process.Process{ID: starting}, Catalog: n, Replicas: n, Monitor: n, Reconciler: n})
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	answers := rp.askRecoverable(ended, cat, "g")
	answers[behind] = recoverAnswer{Open: true, Replica: 2, Applied: 5, LastIndex: 5, LastTerm: 1}
	p, err := recoveryOf(cat, catalog.Group{Name: "g"}, answers)
	if refused, ok := errors.AsType[*api.Problem](err); !ok || refused.Code != "starting" || !strings.Contains(refused.Detail, "node n1") {
		t.Errorf("the plan is %+v, %v", p, err)
	}
}
