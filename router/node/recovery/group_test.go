package recovery

import (
	"context"
	"encoding/json"
	"errors"
	"sync/atomic"
	"testing"

	"lockstep/engine/outcome"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/nodetest"
)

func TestRecoverNeedsTheTokenOfTheCurrentPlan(t *testing.T) {
	peer := &survivor{Open: true, Shard: 7, Replica: 2, Applied: 5, LastIndex: 5, SkipsNumbers: true}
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

func TestASourceOfAnEarlierReleaseNeedsKeepSequences(t *testing.T) {
	older := &survivor{Open: true, Shard: 7, Replica: 2, Applied: 5, LastIndex: 5}
	rp := New(Deps{Self: nodetest.Process(t), Peers: older, Catalog: readOnlyCatalog{}})
	plan, err := rp.RecoveryPlan(t.Context(), "bank")
	if err != nil {
		t.Fatal(err)
	}
	order := api.RecoveryOrder{Token: plan.Token}
	var p *api.Problem
	if _, err := rp.Recover(t.Context(), "bank", order); !errors.As(err, &p) || p.Code != "invalid" {
		t.Errorf("without the choice: got %v, want a refusal", err)
	}
	order.KeepSequences = true
	if _, err := rp.Recover(t.Context(), "bank", order); !errors.Is(err, errReadOnly) {
		t.Errorf("with it: got %v, want a write to the catalog", err)
	}
}

// The plan's replica id means another replica once a failover or another recovery has rebuilt the group.
func TestARecoveryKeepsToTheCatalogOfItsPlan(t *testing.T) {
	race := &rebuiltMeanwhile{survivor: survivor{Open: true, Shard: 7, Replica: 2, Applied: 5, LastIndex: 5, SkipsNumbers: true}}
	rp := New(Deps{Self: nodetest.Process(t), Peers: race, Catalog: race})
	plan, err := rp.RecoveryPlan(t.Context(), "bank")
	if err != nil {
		t.Fatal(err)
	}
	race.asked.Store(false)
	_, err = rp.Recover(t.Context(), "bank", api.RecoveryOrder{Token: plan.Token})
	if !errors.Is(err, errReadOnly) || race.basis.Groups[0].Shard != 7 || race.doc.Params.Shard != 7 {
		t.Errorf("the order is for shard %d, with the basis %+v: %v", race.doc.Params.Shard, race.basis, err)
	}
}

// rebuiltMeanwhile moves the group to another shard while its nodes are asked.
type rebuiltMeanwhile struct {
	readOnlyCatalog
	survivor
	asked atomic.Bool
	basis *catalog.Catalog
	doc   struct{ Params struct{ Shard uint64 } }
}

func (r *rebuiltMeanwhile) Call(context.Context, uint64, byte, []byte) ([]byte, error) {
	r.asked.Store(true)
	return json.Marshal(r.survivor)
}

func (r *rebuiltMeanwhile) Current() *catalog.Catalog {
	cat := r.readOnlyCatalog.Current()
	if r.asked.Load() {
		cat.Groups[0].Shard++
	}
	return cat
}

func (r *rebuiltMeanwhile) Execute(_ context.Context, basis *catalog.Catalog, doc []byte) (outcome.Outcome, error) {
	r.basis = basis
	return outcome.Outcome{}, errors.Join(errReadOnly, json.Unmarshal(doc, &r.doc))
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

func (readOnlyCatalog) Execute(context.Context, *catalog.Catalog, []byte) (outcome.Outcome, error) {
	return outcome.Outcome{}, errReadOnly
}
