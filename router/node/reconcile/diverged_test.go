package reconcile

import (
	"context"
	"errors"
	"slices"
	"testing"

	"lockstep/engine/partition"
	"lockstep/router/node/datadir"
	"lockstep/router/node/internal/former"
)

// allDiverged is a set whose replicas have all diverged, and can't be opened.
type allDiverged struct{ Replicas }

var errNoRoom = errors.New("no room")

func (allDiverged) Diverged(datadir.ReplicaID) bool { return true }
func (allDiverged) OpenOffline(context.Context, string, string, func(partition.Finding)) (*partition.Partition, error) {
	return nil, errNoRoom
}

// diverge leaves a state of shard 7 with its evidence.
func diverge(t *testing.T, rc *Reconciler, e datadir.Evidence) {
	t.Helper()
	e.Group, e.Shard, e.Kind = "bank", 7, partition.ByRunning
	putState(t, rc.Dir, datadir.GroupsDir, datadir.ReplicaName(e.Shard, e.Replica))
	if err := rc.Dir.SaveEvidence(&e); err != nil {
		t.Fatal(err)
	}
}

// A bad build makes each successor differ too.
func TestCopiesThatKeepDifferingDoNotFillTheDisk(t *testing.T) {
	rc := withLogs(t, newReconciler(t, openDir(t), &staleCatalog{local: rebuiltFrom(), latest: rebuiltFrom()}))
	rc.Replicas = allDiverged{rc.Replicas}
	for id := uint64(1); id <= 8; id++ {
		diverge(t, rc, datadir.Evidence{Replica: id, Outvoted: id == 6, Chosen: id == 7})
		rc.swept.Store(0)
		if err := rc.wipeRemoved(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	var stay []uint64
	for _, l := range rc.ledger().In(former.Lost) {
		if l.Cause == former.Diverged {
			stay = append(stay, l.Of.Replica)
		}
	}
	if !slices.Equal(stay, []uint64{1, 2, 3, 6, 7}) {
		t.Errorf("the copies %v stay", stay)
	}
}

// The group was recovered or deleted before package replica could replace the copy.
func TestAWipeKeepsTheLogOfAnOutvotedCopyUntilItIsApplied(t *testing.T) {
	rc := withLogs(t, newReconciler(t, openDir(t), &staleCatalog{local: rebuiltFrom(), latest: rebuiltFrom()}))
	rc.Replicas = allDiverged{rc.Replicas}
	if err := rc.Replicas.Logs().Begin(7, 2, 5, 1); err != nil {
		t.Fatal(err)
	}
	diverge(t, rc, datadir.Evidence{Replica: 2, Outvoted: true})
	if err := rc.wipeRemoved(t.Context()); !errors.Is(err, errNoRoom) || !rc.Replicas.Logs().HasData(7, 2) {
		t.Errorf("got %v, and the log is there: %t", err, rc.Replicas.Logs().HasData(7, 2))
	}
}
