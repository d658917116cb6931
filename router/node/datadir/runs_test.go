package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestAPastKnowsWhereItHasBeen(t *testing.T) {
	snapshot := Past{}.Next(1).Next(1)
	original, clone := snapshot.Next(1).Next(2), snapshot.Next(3).Next(3).Next(3)
	if !original.Has(snapshot.Last()) || !clone.Has(snapshot.Last()) {
		t.Error("a folder has forgotten its past")
	}
	if snapshot.Has(snapshot.Next(1).Last()) || clone.Has(original.Last()) || original.Has(clone.Last()) {
		t.Error("a folder claims a mark that only another has reached")
	}
	for run := range uint64(2 * runsKept) {
		original = original.Next(10 + run)
	}
	if len(original.Marks) != runsKept || !original.Has(snapshot.Last()) {
		t.Errorf("after many restarts, a node that was away would refuse %+v", original)
	}
}

func TestTheLossOfALastingFileShows(t *testing.T) {
	f, err := Open(t.TempDir(), "n1")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	path := filepath.Join(f.Path, "failover.json")
	if err := errors.Join(f.WriteJSON(path, 1, false), f.SaveRuns(Runs{}), f.CheckFiles(), os.Remove(path), f.SaveRuns(*f.Runs())); err != nil {
		t.Fatal(err)
	}
	if err := f.CheckFiles(); !errors.Is(err, ErrLost) {
		t.Errorf("without the file: %v", err)
	}
}

func TestUnreadableRunsAreAnErrorAndNoDamage(t *testing.T) {
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, runsFile), 0o750); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(dir, "n1"); err == nil || errors.Is(err, ErrUnusable) {
		t.Errorf("the folder opens with %v", err)
	}
}
