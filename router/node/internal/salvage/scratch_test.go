package salvage

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"lockstep/engine/partition"
	"lockstep/router/node/datadir"
	"lockstep/router/node/internal/former"
	"lockstep/router/node/nodetest"
	"lockstep/txlog/txlogtest"
)

func TestAFolderIsReadPastAVerdict(t *testing.T) {
	c := folderCopy{ReplicaID: datadir.ReplicaID{Shard: txlogtest.Shard, Replica: 1}, group: "bank", dir: filepath.Join(t.TempDir(), "1-1")}
	logs, last := nodetest.StateBeforeAVerdict(t, nodetest.Process(t), c.dir)
	s := &scratch{path: t.TempDir(), logs: logs}
	err := s.read(t.Context(), c, func(part *partition.Partition, found condition) error {
		if at := part.Position().Index; at != last || !found.isWhole() || !found.differed {
			t.Errorf("got entry %d and %+v, want entry %d of a whole copy that differed", at, found, last)
		}
		v, err := part.View()
		if err == nil {
			v.Close()
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
}

// The node has flushed such a state past its verdict, so only the ledger still knows.
func TestAFolderKnowsWhichCopiesDiffered(t *testing.T) {
	dir := &datadir.Dir{Path: t.TempDir()}
	ledger := former.Ledger{}.With(former.Unconfirmed("bank", datadir.ReplicaID{Shard: 7, Replica: 1}, 0))
	err := errors.Join(
		os.MkdirAll(filepath.Join(dir.Path, datadir.AsideDir, "7-1"), 0o700),
		os.MkdirAll(filepath.Join(dir.Path, datadir.AsideDir, "7-2"), 0o700),
		dir.WriteJSON(filepath.Join(dir.Path, "shards.json"), ledger, false))
	if err != nil {
		t.Fatal(err)
	}
	found, err := findCopies(dir)
	if err != nil || len(found) != 2 || !found[0].differed || found[1].differed {
		t.Errorf("got %+v and %v, want two copies, of which the first differed", found, err)
	}
}
