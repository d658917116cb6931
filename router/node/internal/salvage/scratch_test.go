package salvage

import (
	"path/filepath"
	"testing"

	"lockstep/engine/partition"
	"lockstep/router/node/datadir"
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
