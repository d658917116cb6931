package reconcile

import (
	"context"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"lockstep/engine/entry"
	"lockstep/engine/partition"
	"lockstep/engine/store"
	"lockstep/router/node/datadir"
)

// failedState offers a state whose disk has failed.
type failedState struct {
	Replicas
	t    *testing.T
	part *partition.Partition
}

func (f failedState) OpenOffline(context.Context, string, string, func(partition.Finding)) (*partition.Partition, error) {
	_, err := f.part.Open(nil)
	return f.part, err
}

func (f failedState) ApplyTail(context.Context, *partition.Partition, datadir.ReplicaID) error {
	f.t.Error("the state was given entries")
	return nil
}

// A state reports only its first failure. After one while it opened, Apply would wait forever.
func TestAFailedStateGetsNoEntries(t *testing.T) {
	rc, broken := newReconciler(t, openDir(t), nil), &errorfs.Toggle{Injector: errorfs.ErrInjected}
	part := partition.New(partition.Config{
		Store: store.Options{Dir: "state", FS: errorfs.Wrap(vfs.NewMem(), broken), Log: rc.Self.Log}, Env: rc.Self.Env, Log: rc.Self.Log,
	})
	if _, err := part.Open(nil); err != nil {
		t.Fatal(err)
	}
	if err := part.Apply([]entry.Raw{{Index: 1, Cmd: entry.Encode(&entry.Feed{TimeMillis: 1})}}); err != nil {
		t.Fatal(err)
	}
	broken.On()
	rc.Replicas = failedState{t: t, part: part}
	if err := rc.applyUpTo(t.Context(), datadir.ReplicaID{}, "state", 2); err == nil {
		t.Error("the log counts as applied")
	}
}
