package replica

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"lockstep/engine/entry"
	"lockstep/engine/partition"
	"lockstep/router/node/datadir"
	"lockstep/router/node/nodetest"
	"lockstep/txlog"
	"lockstep/txlog/txlogtest"
)

// stoppedLog returns the host of a stopped replica that has committed some entries.
func stoppedLog(t *testing.T, cmds ...[]byte) *txlog.Host {
	t.Helper()
	c := txlogtest.Start(t, 1, txlogtest.Options{})
	c.Propose("the leader is ready")
	for _, cmd := range cmds {
		result := make(chan txlog.Result, 1)
		must(t, c.Group(0).Propose(cmd, func(r txlog.Result) { result <- r }))
		if r := <-result; r != txlog.Committed {
			t.Fatalf("an entry has the result %v", r)
		}
	}
	must(t, c.Host(0).StopGroup(t.Context(), txlogtest.Shard))
	return c.Host(0)
}

// A state skips all entries after a verdict against it. Its log goes after the quarantine, so those would be lost.
func TestAnOutvotedStateTakesItsLogDespiteAVerdict(t *testing.T) {
	tail := [][]byte{
		entry.Encode(&entry.Checkpoint{TimeMillis: 2, ID: 9}),
		entry.Encode(&entry.Verdict{TimeMillis: 3, Checkpoint: 9, Running: [32]byte{1}, Agreed: []uint64{2, 3}}),
		entry.Encode(&entry.Feed{TimeMillis: 4}),
	}
	dir, err := datadir.Open(t.TempDir(), "n1")
	must(t, err)
	defer dir.Close()
	rs := &Set{Deps: Deps{Self: nodetest.Process(t), Dir: dir}, host: stoppedLog(t, tail...)}
	r := datadir.ReplicaID{Shard: txlogtest.Shard, Replica: 1}
	last, _, err := rs.Logs().LogEnd(r.Shard, r.Replica)
	must(t, err)

	place := filepath.Join(dir.Path, datadir.GroupsDir, datadir.ReplicaName(r.Shard, r.Replica))
	must(t, os.MkdirAll(place, 0o700))
	part, err := rs.OpenOffline(t.Context(), "bank", place, nil)
	must(t, err)
	beforeTail := entry.Raw{Index: last - uint64(len(tail)), Cmd: entry.Encode(&entry.Feed{TimeMillis: 1})}
	must(t, errors.Join(part.Apply([]entry.Raw{beforeTail}), part.Flush(), part.Close()))

	e := &datadir.Evidence{Group: "bank", Shard: r.Shard, Replica: r.Replica, Outvoted: true}
	must(t, dir.SaveEvidence(e))
	if err := rs.setAside(t.Context(), e); !errors.Is(err, partition.ErrDiverged) {
		t.Errorf("the first attempt: got %v, want that it ends at the verdict", err)
	}
	must(t, rs.setAside(t.Context(), e))

	part, err = rs.OpenOffline(t.Context(), "bank", dir.QuarantineDir(r), nil)
	must(t, err)
	defer part.Close()
	if at := part.Position().Index; at != last {
		t.Errorf("the quarantined state ends at entry %d, and its log at %d", at, last)
	}
}
