package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

// wantFolders checks the directories of the store that open creates.
func wantFolders(t *testing.T, fs vfs.FS, want ...string) {
	t.Helper()
	names, err := fs.List("data/group")
	check(t, err)
	names = slices.DeleteFunc(names, func(name string) bool { return !strings.HasPrefix(name, layoutPrefix) })
	slices.Sort(names)
	if !slices.Equal(names, want) {
		t.Fatalf("the folders are %v, want %v", names, want)
	}
}

// afterSnapshot makes a rewrite call do once, when its backlog has begun.
func afterSnapshot(do func()) RewriteOptions {
	var once sync.Once
	return RewriteOptions{Progress: func(_, _ int64) { once.Do(do) }}
}

// Each snapshot must show a prefix of the commits, with all that had ended before it.
func TestRewritesDuringCommitsAndReads(t *testing.T) {
	const commits = 400
	for seed := range uint64(3) {
		h := newHistory(seed)
		twin := open(t, vfs.NewMem())
		b := twin.NewBatch()
		for n := 1; n <= commits; n++ { // completes the model, which is then only read
			check(t, h.commit(twin, b, n))
		}
		check(t, errors.Join(b.Close(), twin.Close()))

		fs := newBusyDisk()
		s := open(t, fs)
		var committed, durable, rewrites atomic.Int64
		var others sync.WaitGroup
		others.Go(func() {
			b := s.NewBatch()
			defer b.Close()
			defer committed.Store(commits)
			for n := 1; n <= commits; n++ {
				if err := h.commit(s, b, n); err != nil {
					t.Error(err)
					return
				}
				committed.Store(int64(n))
			}
		})
		others.Go(func() {
			for n := committed.Load(); n < commits; n = committed.Load() {
				if err := s.Rewrite(RewriteOptions{}); err != nil {
					t.Error(err)
					return
				}
				durable.Store(n)
				rewrites.Add(1)
			}
		})
		for round := 0; committed.Load() < commits; round++ {
			h.verify(t, s, int(committed.Load()))
			if round%8 == 0 {
				check(t, s.Flush())
			}
		}
		others.Wait()
		h.verify(t, s, commits)
		again := open(t, fs.CrashClone(vfs.CrashCloneCfg{}))
		h.verify(t, again, int(durable.Load()))
		check(t, errors.Join(s.Close(), again.Close()))
		t.Logf("seed %d: %d rewrites", seed, rewrites.Load())
	}
}

// Small commits keep the lock busy, so that some wait for it during each switch.
func TestNoCommitIsLostInASwitch(t *testing.T) {
	s := open(t, vfs.NewMem())
	defer s.Close()
	var stop atomic.Bool
	var commits atomic.Int64
	var writers sync.WaitGroup
	for range 3 {
		writers.Go(func() {
			b := s.NewBatch()
			defer b.Close()
			for !stop.Load() {
				key := fmt.Appendf(nil, "%09d", commits.Add(1))
				b.Reset()
				b.Set(key, nil)
				err := b.Commit()
				if _, ok, readErr := s.Get(key, nil); !ok || err != nil {
					t.Errorf("%s is missing: %v, %v", key, err, readErr)
					return
				}
				runtime.Gosched()
			}
		})
	}
	var err error
	for rewrites := 0; rewrites < 30 && commits.Load() < 100_000; rewrites++ {
		err = errors.Join(err, s.Rewrite(RewriteOptions{}))
	}
	stop.Store(true)
	writers.Wait()
	check(t, err)
	if n := len(contentsOf(t, s)); n != int(commits.Load()) {
		t.Errorf("%d of %d commits are left", n, commits.Load())
	}
}

// It is unknown where the pointer points, so both contents must stay and neither may change.
func TestARewriteThatFailsToMoveThePointerStopsTheStore(t *testing.T) {
	base := vfs.NewCrashableMem()
	var broken atomic.Bool
	s, fatal := openWatched(t, errorfs.Wrap(base, changes(func(op errorfs.Op) error {
		if broken.Load() && op.Kind == errorfs.OpFileSync && op.Path == "data/group" {
			return syscall.EIO
		}
		return nil
	})))
	set(t, s, "k", "v")
	wantErr(t, s.Rewrite(afterSnapshot(func() { broken.Store(true) })), ErrIO)
	wantErr(t, <-fatal, ErrIO)
	check(t, s.Close())
	for _, fs := range []vfs.FS{base.CrashClone(vfs.CrashCloneCfg{}), base} {
		again := open(t, fs)
		wantGet(t, again, "k", "v")
		check(t, again.Close())
	}
}

func TestAnOpenBatchFollowsRewritesButNoRecovery(t *testing.T) {
	s := filled(t, vfs.NewMem(), "old", 10)
	defer s.Close()
	b := s.NewBatch()
	defer b.Close()
	b.Set([]byte("before"), []byte("1"))
	b.DeleteRange([]byte("row"), []byte("rox"))
	check(t, s.Rewrite(RewriteOptions{}))
	check(t, s.Rewrite(RewriteOptions{}))
	b.Set([]byte("after"), []byte("2"))
	check(t, b.Commit())
	if got := fmt.Sprint(contentsOf(t, s)); got != "map[after:2 before:1]" {
		t.Fatal(got)
	}
	b.Reset()
	b.Set([]byte("stale"), nil)
	check(t, s.RecoverFrom(bytes.NewReader(save(t, s)), nil))
	check(t, s.Rewrite(RewriteOptions{}))
	wantErr(t, b.Commit(), ErrReplaced)
}

// Commits are made and flushed in the old contents during the copy, and fill files of the backlog.
func TestRewriteCutAtEveryStep(t *testing.T) {
	base := newBusyDisk()
	rng := rand.New(rand.NewPCG(7, 8))
	var durable atomic.Int64
	var cutting atomic.Bool
	var clones []clone
	spilled := false
	fs := errorfs.Wrap(base, changes(func(op errorfs.Op) error {
		if cutting.Load() {
			spilled = spilled || strings.HasSuffix(op.Path, ".commits")
			flushed := int(durable.Load())
			cfg := vfs.CrashCloneCfg{UnsyncedDataPercent: 50 * (len(clones) % 3), RNG: rng}
			clones = append(clones, clone{base.CrashClone(cfg), flushed})
		}
		return nil
	}))
	s := open(t, fs)
	h := newHistory(9)
	commitUpTo := func(last int) {
		b := s.NewBatch()
		for n := len(h.sums); n <= last; n++ {
			check(t, h.commit(s, b, n))
		}
		check(t, errors.Join(b.Close(), s.Flush()))
		durable.Store(int64(last))
	}
	commitUpTo(20)
	cutting.Store(true)
	opt := afterSnapshot(func() { commitUpTo(160) })
	opt.Switched = func() { commitUpTo(170) }
	check(t, s.Rewrite(opt))
	cutting.Store(false)
	wantFolders(t, base.CrashClone(vfs.CrashCloneCfg{}), contentsName(2))
	check(t, s.Close())
	if !spilled {
		t.Error("the backlog stayed in memory")
	}
	for _, c := range clones {
		again := open(t, c.fs)
		h.verify(t, again, c.durable)
		check(t, again.Close())
	}
	t.Logf("%d crashes", len(clones))
}

// A commit that arrives just before the switch is flushed by it, because the log may rely on a Flush of the
// old contents.
func TestTheSwitchKeepsTheLastFlush(t *testing.T) {
	base := newBusyDisk()
	var s *Store
	var late sync.Once
	var copied atomic.Bool
	fs := errorfs.Wrap(base, errorfs.InjectorFunc(func(op errorfs.Op) error {
		flushes := op.Kind == errorfs.OpCreate && strings.Contains(op.Path, contentsName(2)+"/") && strings.HasSuffix(op.Path, ".sst")
		if flushes && copied.Load() { // the first round of catching up is ending
			late.Do(func() {
				b := s.NewBatch()
				b.Set([]byte("late"), []byte("1"))
				if err := errors.Join(b.Commit(), b.Close(), s.Flush()); err != nil {
					t.Error(err)
				}
			})
		}
		return nil
	}))
	s = filled(t, fs, "old", 10)
	defer s.Close()
	check(t, s.Rewrite(afterSnapshot(func() {
		set(t, s, "early", "1")
		copied.Store(true)
	})))
	again := open(t, base.CrashClone(vfs.CrashCloneCfg{}))
	defer again.Close()
	wantGet(t, again, "late", "1")
}

func TestEveryChangeOfTheNewContentsFails(t *testing.T) {
	failures := 0
	for k, reached := 0, true; reached; k++ {
		base := vfs.NewCrashableMem()
		var left atomic.Int64
		left.Store(int64(k))
		fs := errorfs.Wrap(base, changes(func(op errorfs.Op) error {
			isNew := strings.Contains(op.Path, contentsName(2)) && !strings.Contains(op.Path, "marker.contents")
			if isNew && op.Kind != errorfs.OpRemoveAll && left.Add(-1) == -1 {
				return syscall.ENOSPC
			}
			return nil
		}))
		s, fatal := openWatched(t, fs)
		fill(t, s, "old", 50)
		large := strings.Repeat("x", pieceBytes)
		set(t, s, "large", large)
		err := s.Rewrite(afterSnapshot(func() { set(t, s, "large", large, "during", "1") }))
		reached = left.Swap(-1) < 0
		if err != nil {
			failures++
			wantErr(t, err, ErrDiskFull)
			wantFolders(t, base, contentsName(1))
			set(t, s, "during", "1")
			check(t, s.Rewrite(RewriteOptions{}))
		}
		check(t, s.Flush())
		wantGet(t, s, "during", "1")
		if len(contentsOf(t, s)) != 52 || len(fatal) > 0 {
			t.Fatalf("step %d: the store has suffered", k)
		}
		check(t, s.Close())
	}
	if failures < 20 {
		t.Fatalf("only %d rewrites failed", failures)
	}
}

type nearlyFull struct{ vfs.FS }

func (nearlyFull) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{AvailBytes: 100 << 20, TotalBytes: 100 << 30}, nil
}

func TestARewriteLeavesTheLastSpaceToOthers(t *testing.T) {
	fs := nearlyFull{vfs.NewMem()}
	s := filled(t, fs, "old", 3000)
	defer s.Close()
	wantErr(t, s.Rewrite(RewriteOptions{}), ErrDiskFull)
	wantFolders(t, fs, contentsName(1))
	check(t, s.Err())
}

func TestAFailedRemovalNamesTheFolder(t *testing.T) {
	var stuck atomic.Bool
	fs := errorfs.Wrap(vfs.NewMem(), changes(func(op errorfs.Op) error {
		if stuck.Load() && op.Kind == errorfs.OpRemoveAll && strings.HasSuffix(op.Path, contentsName(1)) {
			return syscall.EACCES
		}
		return nil
	}))
	s := filled(t, fs, "old", 10)
	defer s.Close()
	stuck.Store(true)
	for range 2 {
		if err := s.Rewrite(RewriteOptions{}); err == nil || !strings.Contains(err.Error(), "data/group/"+contentsName(1)) {
			t.Fatalf("the error is %v", err)
		}
	}
	stuck.Store(false)
	check(t, s.Rewrite(RewriteOptions{}))
	wantFolders(t, fs, contentsName(3))
}

// Each flush of the new contents lets more commits arrive than a switch may have left.
func TestARewriteThatCannotCatchUpGivesUp(t *testing.T) {
	s := open(t, vfs.NewMem())
	defer s.Close()
	r := &rewrite{s: s, old: s.cur.Load(), rec: &recovery{s: s, name: contentsName(2), fail: newFailure(nil)}}
	var err error
	r.fresh, err = r.rec.begin(s.opt.FS)
	check(t, err)
	defer r.rec.discard(r.fresh)
	b := s.NewBatch()
	defer b.Close()
	b.Set([]byte("k"), make([]byte, MaxValueBytes))
	b.Set([]byte("l"), nil)
	r.backlog = &backlog{dir: r.rec.incoming()}
	r.backlog.fs = errorfs.Wrap(s.opt.FS, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpRemove {
			r.backlog.add(b.b)
		}
		return nil
	}))
	r.backlog.add(b.b)
	wantErr(t, r.catchUp(), ErrBusy)
}

func TestARewriteIsCancelled(t *testing.T) {
	for name, want := range map[string]error{"stop": ErrStopped, "close": ErrClosed, "recovery": ErrBusy} {
		for _, phase := range []string{"copy", "grace"} {
			t.Run(name+" during "+phase, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					fs := vfs.NewMem()
					s := filled(t, fs, "old", 3000)
					defer s.Close()
					stream := save(t, s)
					defer s.Snapshot().Close()
					stop, other := make(chan struct{}), make(chan error, 1)
					cancel := func() {
						wantErr(t, s.Rewrite(RewriteOptions{}), ErrBusy)
						switch name {
						case "stop":
							close(stop)
							other <- nil
						case "close":
							go func() { other <- s.Close() }()
							<-s.closing
						case "recovery":
							yield := s.precedence.yield
							go func() { other <- s.RecoverFrom(bytes.NewReader(stream), nil) }()
							<-yield
						}
					}
					opt := RewriteOptions{Switched: cancel}
					if phase == "copy" {
						opt = afterSnapshot(cancel)
					}
					opt.Stop = stop
					began := time.Now()
					wantErr(t, s.Rewrite(opt), want)
					check(t, <-other)
					if took := time.Since(began); took > 0 {
						t.Errorf("it took %v", took)
					}
					check(t, s.Close())
					again := open(t, fs)
					defer again.Close()
					if n := len(contentsOf(t, again)); n != 3000 {
						t.Errorf("%d rows are left", n)
					}
				})
			})
		}
	}
}

func TestOldReadersGetALimitedTime(t *testing.T) {
	for grace, take := range map[time.Duration]func(*Store) *Snapshot{readGrace: (*Store).Snapshot, streamGrace: (*Store).StreamSnapshot} {
		synctest.Test(t, func(t *testing.T) {
			s := open(t, vfs.NewMem())
			defer s.Close()
			set(t, s, "k", "old")
			snap := take(s)
			defer snap.Close()
			set(t, s, "k", "new")
			began := time.Now()
			done := make(chan error)
			go func() { done <- s.Rewrite(RewriteOptions{}) }()
			<-time.After(grace - time.Second)
			value, _, err := snap.Get([]byte("k"), nil)
			if err != nil || string(value) != "old" {
				t.Errorf("before its end the snapshot has %q, %v", value, err)
			}
			check(t, <-done)
			if took := time.Since(began); took > grace+grace/50 {
				t.Errorf("the rewrite waited %v", took)
			}
			_, _, err = snap.Get([]byte("k"), nil)
			wantErr(t, err, ErrReplaced)
			wantGet(t, s, "k", "new")
		})
	}
}

func TestProgressRisesToItsEnd(t *testing.T) {
	s := filled(t, vfs.NewMem(), "old", 60_000)
	defer s.Close()
	var done []int64
	var all int64
	check(t, s.Rewrite(RewriteOptions{Progress: func(doneBytes, allBytes int64) { done, all = append(done, doneBytes), allBytes }}))
	if len(slices.Compact(slices.Clone(done))) < 4 || !slices.IsSorted(done) || slices.Index(done, all) != len(done)-1 {
		t.Errorf("the progress was %v of %d", done, all)
	}
}

// The work stands for a purge or a sink, which end only when their compaction does, or when they are cancelled.
func TestARewriteDoesNotWaitForCompactionsOfTheOldContents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := filled(t, vfs.NewMem(), "old", 10)
		defer s.Close()
		old := s.cur.Load()
		var running <-chan struct{}
		old.write.mu.Lock()
		old.inBackground(&running, func(ctx context.Context) error {
			<-ctx.Done()
			_, err := old.db.SSTables() // it panics if the database was closed too early
			return err
		})
		old.write.mu.Unlock()
		began := time.Now()
		check(t, s.Rewrite(RewriteOptions{}))
		if took := time.Since(began); took > time.Second {
			t.Errorf("it waited %v without readers", took)
		}
		if !isDone(running) {
			t.Error("the work has outlasted its contents")
		}
	})
}
