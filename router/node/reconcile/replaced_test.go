package reconcile

import (
	"context"
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"lockstep/engine/entry"
	"lockstep/engine/partition"
	"lockstep/engine/store"
	"lockstep/router/node/datadir"
	"lockstep/txlog"
)

// faultyDisk offers a state whose disk can fail, and a log that the test plays.
type faultyDisk struct {
	Replicas
	part *partition.Partition
	tail func() error
}

func (f faultyDisk) OpenOffline(context.Context, string, string, func(partition.Finding)) (*partition.Partition, error) {
	_, err := f.part.Open(nil)
	return f.part, err
}

func (f faultyDisk) ApplyTail(context.Context, *partition.Partition, datadir.ReplicaID) error {
	return f.tail()
}

// stateOnFaultyDisk returns an open state. Its next flush fails after a call of breakDisk.
func stateOnFaultyDisk(t *testing.T, rc *Reconciler) (part *partition.Partition, breakDisk func()) {
	t.Helper()
	broken := &errorfs.Toggle{Injector: errorfs.ErrInjected}
	part = partition.New(partition.Config{
		Store: store.Options{Dir: "state", FS: errorfs.Wrap(vfs.NewMem(), broken), Log: rc.Self.Log}, Env: rc.Self.Env, Log: rc.Self.Log,
	})
	if _, err := part.Open(nil); err != nil {
		t.Fatal(err)
	}
	return part, func() {
		if err := part.Apply([]entry.Raw{{Index: 1, Cmd: entry.Encode(&entry.Feed{TimeMillis: 1})}}); err != nil {
			t.Fatal(err)
		}
		broken.On()
	}
}

// A state reports only its first failure. After one while it opened, Apply would wait forever.
func TestAFailedStateGetsNoEntries(t *testing.T) {
	rc := newReconciler(t, openDir(t), nil)
	part, breakDisk := stateOnFaultyDisk(t, rc)
	breakDisk()
	rc.Replicas = faultyDisk{part: part, tail: func() error {
		t.Error("the state was given entries")
		return nil
	}}
	if err := rc.applyUpTo(t.Context(), datadir.ReplicaID{}, "state", 2); err == nil {
		t.Error("the log counts as applied")
	}
}

// A verdict makes the caller keep the log, and a compacted log lets it go on.
func TestAFailedFlushHidesNoVerdictAndIsNotExcused(t *testing.T) {
	for ending, isReported := range map[error]bool{partition.ErrDiverged: true, txlog.ErrCompacted: false} {
		rc := newReconciler(t, openDir(t), nil)
		part, breakDisk := stateOnFaultyDisk(t, rc)
		rc.Replicas = faultyDisk{part: part, tail: func() error {
			breakDisk()
			return ending
		}}
		err := rc.applyUpTo(t.Context(), datadir.ReplicaID{}, "state", 2)
		if !errors.Is(err, errorfs.ErrInjected) || errors.Is(err, ending) != isReported {
			t.Errorf("the log ends with %q: got %v", ending, err)
		}
	}
}
