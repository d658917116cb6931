package selfcheck

import (
	"path/filepath"
	"testing"

	"lockstep/engine/partition"
	"lockstep/router/node/datadir"
	"lockstep/router/node/nodetest"
	"lockstep/router/node/replica"
	"lockstep/txlog/txlogtest"
)

// The node has the only copy, and its log is deleted next.
func TestASalvageGoesPastAVerdict(t *testing.T) {
	self := nodetest.Process(t)
	c := &Checker{Self: self, Replicas: &replica.Set{Deps: replica.Deps{Self: self}}, dir: &datadir.Dir{Path: t.TempDir()}}
	r := datadir.ReplicaID{Shard: txlogtest.Shard, Replica: 1}
	logs, last := nodetest.StateBeforeAVerdict(t, self, filepath.Join(c.dir.Path, datadir.GroupsDir, datadir.ReplicaName(r.Shard, r.Replica)))
	var at uint64
	err := c.complete(t.Context(), logs, "bank", r, func(part *partition.Partition) error {
		at = part.Position().Index
		return nil
	})
	if err != nil || at != last {
		t.Errorf("got entry %d and %v, want entry %d", at, err, last)
	}
}
