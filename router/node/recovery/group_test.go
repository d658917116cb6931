package recovery

import (
	"context"
	"encoding/json"
	"errors"
	"testing"

	"lockstep/engine/outcome"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/nodetest"
)

func TestRecoverNeedsTheTokenOfTheCurrentPlan(t *testing.T) {
	peer := &survivor{Open: true, Shard: 7, Replica: 2, Applied: 5, LastIndex: 5}
	rp := New(Deps{Self: nodetest.Process(t), Peers: peer, Catalog: readOnlyCatalog{}})
	plan, err := rp.RecoveryPlan(t.Context(), "bank")
	if err != nil || plan.Node != "n2" {
		t.Fatalf("got %+v, %v, want a plan from n2", plan, err)
	}
	order := api.RecoveryOrder{Token: plan.Token}
	if _, err := rp.Recover(t.Context(), "bank", order); !errors.Is(err, errReadOnly) {
		t.Errorf("current token: got %v, want a write to the catalog", err)
	}
	var p *api.Problem
	peer.LastIndex++
	if _, err := rp.Recover(t.Context(), "bank", order); !errors.As(err, &p) || p.Code != "changed" {
		t.Errorf("after the log grew: got %v, want changed", err)
	}
	peer.Majority = true
	if _, err := rp.Recover(t.Context(), "bank", order); !errors.As(err, &p) || p.Code != "quorum_present" {
		t.Errorf("after the majority returned: got %v, want quorum_present", err)
	}
}

// survivor is the only node that answers.
type survivor recoverAnswer

func (s *survivor) Call(context.Context, uint64, byte, []byte) ([]byte, error) {
	return json.Marshal(s)
}

var errReadOnly = errors.New("read-only")

// readOnlyCatalog has the group bank on n2.
type readOnlyCatalog struct{ Catalog }

func (readOnlyCatalog) CatchUp(context.Context) error { return nil }

func (readOnlyCatalog) Current() *catalog.Catalog {
	return &catalog.Catalog{
		Nodes: []catalog.Node{{ID: 2, Name: "n2"}}, Groups: []catalog.Group{{Name: "bank", Shard: 7}},
		AllReplicas: []catalog.Replica{{Group: "bank", Node: 2, ID: 2, Kind: catalog.KindData}},
	}
}

func (readOnlyCatalog) Execute(context.Context, []byte) (outcome.Outcome, error) {
	return outcome.Outcome{}, errReadOnly
}
