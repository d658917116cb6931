package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// A machine that loses its power while a new node makes its logs leaves what the library
// can't open. Nothing was promised by then: the node begins anew. Whatever was opened, or
// has a copy beside it, stays as it is.
func TestLogsThatWereNeverOpenedAreMadeAnew(t *testing.T) {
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
	check("with a copy beside them", true)
	if err := os.RemoveAll(filepath.Dir(copied)); err != nil {
		t.Fatal(err)
	}
	if err := f.MarkLogsOpened(); err != nil {
		t.Fatal(err)
	}
	check("opened", true)
}
