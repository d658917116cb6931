package store

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

// Otherwise the operating system writes many pieces at once, and the logs on that disk wait for it.
func TestARewriteSendsItsBacklogToTheDisk(t *testing.T) {
	const pieces = 5
	var written, sent int
	fs := errorfs.Wrap(vfs.NewMem(), changes(func(op errorfs.Op) error {
		if !strings.HasSuffix(op.Path, ".commits") {
			return nil
		}
		switch op.Kind {
		case errorfs.OpFileWrite:
			written++
		case errorfs.OpFileSyncTo:
			sent++
		}
		return nil
	}))
	s := open(t, fs)
	check(t, s.Rewrite(afterSnapshot(func() {
		for i := range pieces {
			set(t, s, fmt.Sprint(i), strings.Repeat("x", pieceBytes))
		}
		if sent > 0 {
			t.Error("a commit has waited for the disk")
		}
	})))
	check(t, s.Close())
	if written != pieces || sent != pieces {
		t.Errorf("%d pieces were written, and %d sent to the disk, want %d", written, sent, pieces)
	}
}

func TestAPauseWaitsForOnlyOneSlowSync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const syncTime = time.Second
		fs := errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
			if op.Kind == errorfs.OpFileSyncTo && strings.HasSuffix(op.Path, ".commits") {
				synctest.Sleep(syncTime)
			}
			return nil
		}))
		s := open(t, fs)
		defer s.Close()
		r := &rewrite{s: s, old: s.cur.Load(), rec: &recovery{fail: newFailure(nil)}, backlog: &backlog{fs: fs, dir: "data"}}
		b := s.NewBatch()
		defer b.Close()
		b.Set([]byte("k"), make([]byte, pieceBytes))
		for range 5 {
			r.backlog.add(b.b)
		}
		began := time.Now()
		r.rested = began
		check(t, r.pause())
		if took := time.Since(began); took != syncTime {
			t.Errorf("the pause took %v", took)
		}
	})
}
