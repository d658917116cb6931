package store

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// compactionFS blocks the tables that compactions write, but not those of flushes.
type compactionFS struct {
	vfs.FS
	held <-chan struct{}
}

func (f compactionFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if strings.Contains(string(category), "compaction") {
		<-f.held
	}
	return f.FS.Create(name, category)
}

// Commits wait if compactions can't keep up. Close ends the wait.
func TestCommitsWaitForCompaction(t *testing.T) {
	held := make(chan struct{})
	s := open(t, compactionFS{FS: vfs.NewMem(), held: held})
	ended := make(chan error)
	go func() {
		b := s.NewBatch()
		defer b.Close()
		for n := 0; ; n++ {
			b.Reset()
			b.Set([]byte("a"), nil) // every table covers every key
			b.Set([]byte("z"), nil)
			b.Set(fmt.Appendf(nil, "row%d", n), make([]byte, 100<<10))
			if err := b.Commit(); err != nil {
				ended <- err
				return
			}
		}
	}()
	for s.Metrics().L0Sublevels < l0StopSublevels {
		check(t, s.Err())
	}
	before := s.Metrics()
	go close(held)
	check(t, s.Close())
	wantErr(t, <-ended, ErrClosed)
	if before.L0Sublevels > l0StopSublevels+1 {
		t.Fatalf("%d sublevels, at most %d", before.L0Sublevels, l0StopSublevels)
	}
}

// A compaction may rewrite hundreds of MiB, and a replica's successor waits for its store.
func TestCloseGivesUpACompaction(t *testing.T) {
	held, disk := make(chan struct{}), vfs.NewMem()
	s := open(t, compactionFS{FS: disk, held: held})
	c := s.cur.Load()
	for n := range l0Sublevels + 1 {
		set(t, s, "a", fmt.Sprint(n), "z", fmt.Sprint(n))
		check(t, s.Flush())
	}
	for c.db.Metrics().Compact.NumInProgress == 0 {
		check(t, s.Err())
	}
	want := contentsOf(t, s)
	before, err := disk.List(c.dir)
	check(t, err)
	go func() {
		<-c.fail.closing
		close(held)
	}()
	check(t, s.Close())
	check(t, c.fail.err())
	for _, name := range before {
		if _, err := disk.Stat(disk.PathJoin(c.dir, name)); err != nil && strings.HasSuffix(name, ".sst") {
			t.Errorf("the compaction has replaced %s", name)
		}
	}
	again := open(t, disk)
	defer again.Close()
	if got := contentsOf(t, again); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
