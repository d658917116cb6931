package replica

import (
	"errors"
	"path/filepath"
	"testing"

	"lockstep/engine/partition"
	"lockstep/router/node/datadir"
	"lockstep/router/node/nodetest"
	"lockstep/txlog/txlogtest"
)

// A state skips all entries after a verdict against it. Its log goes after the quarantine, so those would be lost.
func TestAnOutvotedStateTakesItsLogDespiteAVerdict(t *testing.T) {
	dir, err := datadir.Open(t.TempDir(), "n1")
	must(t, err)
	defer dir.Close()
	self, r := nodetest.Process(t), datadir.ReplicaID{Shard: txlogtest.Shard, Replica: 1}
	logs, last := nodetest.StateBeforeAVerdict(t, self, filepath.Join(dir.Path, datadir.GroupsDir, datadir.ReplicaName(r.Shard, r.Replica)))
	rs := &Set{Deps: Deps{Self: self, Dir: dir}, host: logs}

	e := &datadir.Evidence{Group: "bank", Shard: r.Shard, Replica: r.Replica, Outvoted: true}
	must(t, dir.SaveEvidence(e))
	if err := rs.setAside(t.Context(), e); !errors.Is(err, partition.ErrDiverged) {
		t.Errorf("the first attempt: got %v, want that it ends at the verdict", err)
	}
	must(t, rs.setAside(t.Context(), e))

	part, err := rs.OpenOffline(t.Context(), "bank", dir.QuarantineDir(r), nil)
	must(t, err)
	defer part.Close()
	if at := part.Position().Index; at != last {
		t.Errorf("the quarantined state ends at entry %d, and its log at %d", at, last)
	}
}
