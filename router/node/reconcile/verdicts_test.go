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
	rc = newReconciler(t, openDir(t), nil)
	r = datadir.ReplicaID{Shard: txlogtest.Shard, Replica: 1}
	logs, last := nodetest.StateBeforeAVerdict(t, rc.Self, rc.placeDir(r))
	rc.Replicas = seeded{rc: rc, logs: logs}
	return rc, r, last
}

// The group would confirm only the part before the verdict, and the node would then delete all of the copy.
func TestACopyWithAVerdictInItsLogIsListed(t *testing.T) {
	rc, r, _ := withVerdict(t)
	if err := rc.recordDoubt(t.Context(), "bank", r); err != nil {
		t.Fatal(err)
	}
	if !rc.ledger().ListsAside(r) {
		t.Errorf("the copy isn't listed: %+v", rc.ledger().Copies)
	}
}

// The log is deleted as soon as the step has succeeded.
func TestTheEndOfALogIsTakenDespiteAVerdict(t *testing.T) {
	rc, r, last := withVerdict(t)
	if err := rc.applyUncommitted(t.Context(), r); !errors.Is(err, partition.ErrDiverged) {
		t.Errorf("the first attempt: got %v, want that it ends at the verdict", err)
	}
	if err := rc.applyUncommitted(t.Context(), r); err != nil {
		t.Fatal(err)
	}
	if found, err := rc.inspect("bank", rc.placeDir(r), r); err != nil || found.Applied != last {
		t.Errorf("got %+v and %v, want a state with entry %d", found, err, last)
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
