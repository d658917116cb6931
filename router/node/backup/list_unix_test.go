//go:build unix

package backup

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"lockstep/router/api"
	"lockstep/router/backups"
	"lockstep/router/node/catalog"
	"lockstep/router/node/process"
)

type emptyCatalog struct{ Catalog }

func (emptyCatalog) Current() *catalog.Catalog { return &catalog.Catalog{} }

// A pipe stands for a share that hangs. Recoveries wait for this list.
func TestAListEndsAlthoughItsShareHangs(t *testing.T) {
	self := &process.Process{}
	self.Config.BackupDir = t.TempDir()
	place, err := backups.New(backups.Config{Place: self.Config.BackupDir})
	if err != nil {
		t.Fatal(err)
	}
	bk := &Manager{Deps: Deps{Self: self, Catalog: emptyCatalog{}}, backups: place}
	point := filepath.Join(self.Config.BackupDir, "point-001769860800004-20260131T120000.004Z.txt")
	if err := syscall.Mkfifo(point, 0o600); err != nil {
		t.Fatal(err)
	}
	defer func() { // a writer releases the reader
		pipe, err := os.OpenFile(point, os.O_RDWR, 0)
		if err := errors.Join(err, os.Remove(point), pipe.Close()); err != nil {
			t.Error(err)
		}
	}()
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	listed := make(chan api.BackupList, 1)
	go func() { listed <- bk.ListLocal(ctx, "bank") }()
	select {
	case list := <-listed:
		if list.Places[0].Error == "" {
			t.Errorf("no error in %+v", list)
		}
	case <-time.After(20 * time.Second):
		t.Error("the list outlasts its context")
	}
}
