package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestFolderHasOneOwner(t *testing.T) {
	f, err := Open(t.TempDir(), "n1")
	must(t, err)
	if _, err := Open(f.Path, "n1"); !errors.Is(err, ErrInUse) {
		t.Errorf("while it is open: %v", err)
	}
	must(t, f.Close())
	if _, err := Open(f.Path, "n2"); !errors.Is(err, ErrUnusable) {
		t.Errorf("as another node: %v", err)
	}
	again, err := Open(f.Path, "n1")
	must(t, err)
	defer again.Close()
	if again.NodeID() != f.NodeID() {
		t.Errorf("the id changed from %s to %s", f.NodeID(), again.NodeID())
	}
}

func TestInterruptedStartIsNotALoss(t *testing.T) {
	f := &Dir{Path: t.TempDir()}
	startWithoutLog := func() error {
		must(t, f.MarkStarting("2-1"))
		dir, err := f.OpenReplica("2-1", false)
		if err != nil {
			return err
		}
		return os.WriteFile(filepath.Join(dir, "rows"), nil, 0o600)
	}
	must(t, startWithoutLog())
	must(t, startWithoutLog())
	must(t, f.MarkStarted("2-1"))
	if err := startWithoutLog(); !errors.Is(err, ErrLost) {
		t.Errorf("after losing the log: %v", err)
	}
	must(t, f.Wipe(ReplicaID{Shard: 2, Replica: 1}))
	if _, err := f.OpenReplica("2-1", true); !errors.Is(err, ErrLost) {
		t.Errorf("after losing the state: %v", err)
	}
}
