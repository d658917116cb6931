package reconcile

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"lockstep/engine/entry"
	"lockstep/router/node/datadir"
)

func TestAnUnreadableFolderIsNotTakenForAnEmptyOne(t *testing.T) {
	rc := newReconciler(t, openDir(t), nil)
	rc.shards = shardList{Era: 1, Lost: []LostCopy{{Group: "bank", Shard: 7, Era: 1}}}
	if err := os.WriteFile(filepath.Join(rc.Dir.Path, datadir.AsideDir), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := rc.DropLost(t.Context(), 7); err == nil || len(rc.shardList().Lost) != 1 {
		t.Errorf("got %v, and %+v is left", err, rc.shardList().Lost)
	}
}

// The failover came before the second replica had caught up.
func TestTheMostAdvancedLostCopyIsOffered(t *testing.T) {
	rc := withLogs(t, newReconciler(t, openDir(t), nil))
	rc.shards = shardList{Era: 1, Lost: []LostCopy{{Group: "bank", Shard: 7, Era: 1}}}
	for replica, index := range map[uint64]uint64{1: 3, 2: 9, 3: 5} {
		part := rc.Replicas.OfflineState("bank", rc.asideDir(datadir.ReplicaID{Shard: 7, Replica: replica}), nil)
		if _, err := part.Open(nil); err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(part.Apply([]entry.Raw{{Index: index, Cmd: entry.Encode(&entry.Feed{TimeMillis: 1})}}), part.Flush(), part.Close()); err != nil {
			t.Fatal(err)
		}
	}
	if found, _, err := rc.LostCopies(1); len(found) != 1 || found[0].Replica != 2 {
		t.Errorf("got %+v and %v, want replica 2", found, err)
	}
}
