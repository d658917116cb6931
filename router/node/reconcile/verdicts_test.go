package reconcile

import (
	"context"
	"errors"
	"testing"

	"lockstep/engine/partition"
	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/nodetest"
	"lockstep/txlog/txlogtest"
)

// A state skips all entries after a verdict against it. These tests have such a verdict in the log of a stopped replica.

func (s seeded) ApplyTail(ctx context.Context, part *partition.Partition, r datadir.ReplicaID) error {
	return s.logs.ReadTail(ctx, r.Shard, r.Replica, part.Position().Index, part.ApplyStored)
}

func withVerdict(t *testing.T) (rc *Reconciler, r datadir.ReplicaID, last uint64) {
	t.Helper()
	replaced := &catalog.Catalog{
		Groups:      []catalog.Group{{Name: "bank", Shard: txlogtest.Shard}},
		AllReplicas: []catalog.Replica{{Group: "bank", Node: 1, ID: 2, Kind: catalog.KindData}},
	}
	rc = newReconciler(t, openDir(t), &staleCatalog{local: replaced})
	r = datadir.ReplicaID{Shard: txlogtest.Shard, Replica: 1}
	logs, last := nodetest.StateBeforeAVerdict(t, rc.Self, rc.placeDir(r))
	rc.Replicas = seeded{rc: rc, logs: logs}
	return rc, r, last
}

// An unlisted copy loses its log next, and all its data when the group has confirmed the part before the verdict.
func TestACopyWithAVerdictInItsLogIsListed(t *testing.T) {
	for name, step := range map[string]func(*Reconciler, context.Context, string, datadir.ReplicaID) error{
		"among the committed entries": (*Reconciler).recordDoubt,
		"at the end of the log":       (*Reconciler).applyUncommitted,
	} {
		t.Run(name, func(t *testing.T) {
			rc, r, last := withVerdict(t)
			if err := step(rc, t.Context(), "bank", r); err != nil {
				t.Fatal(err)
			}
			if l := rc.ledger(); !l.ListsAside(r) || !l.ListsAsDifferent(r) {
				t.Errorf("the copy isn't listed as different: %+v", l.Copies)
			}
			if found, err := rc.inspect("bank", rc.placeDir(r), r); err != nil || found.Applied != last-1 {
				t.Errorf("got %+v and %v, want a state that ends at the verdict", found, err)
			}
			if found, err := rc.Replaced(t.Context(), "bank"); found != nil || err != nil {
				t.Errorf("got %+v and %v, want no source for a recovery", found, err)
			}
			if err := rc.applyTail(t.Context(), r, rc.placeDir(r)); err != nil {
				t.Errorf("salvage can't complete the copy: %v", err)
			}
			if found, err := rc.inspect("bank", rc.placeDir(r), r); err != nil || found.Applied != last {
				t.Errorf("got %+v and %v, want a state with all of its log", found, err)
			}
		})
	}
}

func TestACopyWithAVerdictInItsLogIsNoSource(t *testing.T) {
	rc, r, _ := withVerdict(t)
	g := catalog.Group{Name: "bank", Incarnation: 1, Origin: &catalog.Origin{Shard: r.Shard, Replica: r.Replica}}
	for attempt := range 2 {
		if _, err := rc.finishState(t.Context(), g, nil); !errors.Is(err, partition.ErrDiverged) {
			t.Fatalf("attempt %d: got %v, want that the copy differs", attempt+1, err)
		}
	}
}
