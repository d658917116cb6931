package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// A power failure while a new node creates its logs can leave them unreadable. The node has
// promised nothing yet, so it starts over. Logs stay if they were opened or a replica's state
// exists.
func TestUnopenedLogsAreRecreated(t *testing.T) {
	dir := t.TempDir()
	f, err := Open(dir, "n1")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	piece := filepath.Join(dir, RaftDir, "half")
	put := func(path string) {
		t.Helper()
		err := os.MkdirAll(filepath.Dir(path), 0o750)
		if err == nil {
			err = os.WriteFile(path, nil, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	check := func(what string, stays bool) {
		t.Helper()
		put(piece)
		if err := f.CheckLogs(); err != nil {
			t.Fatal(err)
		}
		if _, err := os.Stat(piece); errors.Is(err, os.ErrNotExist) == stays {
			t.Errorf("%s: %v", what, err)
		}
	}
	check("never opened", false)
	copied := filepath.Join(dir, GroupsDir, "1-1", "x")
	put(copied)
	check("with a replica's state", true)
	if err := os.RemoveAll(filepath.Dir(copied)); err != nil {
		t.Fatal(err)
	}
	if err := f.MarkLogsOpened(); err != nil {
		t.Fatal(err)
	}
	check("opened", true)
}
