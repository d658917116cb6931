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
	must(t, err)
	defer func() { _ = f.Close() }()
	piece := filepath.Join(dir, RaftDir, "half")
	put := func(path string) {
		t.Helper()
		err := os.MkdirAll(filepath.Dir(path), 0o750)
		if err == nil {
			err = os.WriteFile(path, nil, 0o600)
		}
		must(t, err)
	}
	check := func(what string, stays bool) {
		t.Helper()
		put(piece)
		must(t, f.CheckLogs())
		if _, err := os.Stat(piece); errors.Is(err, os.ErrNotExist) == stays {
			t.Errorf("%s: %v", what, err)
		}
	}
	check("never opened", false)
	copied := filepath.Join(dir, GroupsDir, "1-1", "x")
	put(copied)
	check("with a replica's state", true)
	must(t, os.RemoveAll(filepath.Dir(copied)))
	must(t, f.MarkLogsOpened())
	check("opened", true)
}
