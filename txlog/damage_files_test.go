package txlog_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/lni/vfs"

	"lockstep/txlog"
	"lockstep/txlog/peer"
	"lockstep/txlog/txlogtest"
)

// usedLog is the folder of a host that has run three times, so that its log has tables.
type usedLog struct {
	t    *testing.T
	cfg  txlog.Config
	last uint64 // entry
}

func check(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func newUsedLog(t *testing.T) *usedLog {
	t.Parallel()
	return makeUsedLog(t)
}

func makeUsedLog(t *testing.T) *usedLog {
	c := txlogtest.Start(t, 1, txlogtest.Options{})
	c.Propose("first")
	for _, text := range []string{"second", "third"} {
		c.Stop(0)
		c.Restart(0)
		c.Propose(text)
	}
	last, _, err := c.Host(0).LogEnd(txlogtest.Shard, 1)
	check(t, err)
	c.Stop(0)
	return &usedLog{t, txlog.Config{Dir: c.Dir(0) + "/log", NodeID: c.ID(0)}, last}
}

// with opens the log, calls use, and closes it.
func (l *usedLog) with(use func(*txlog.Host) error) (err error) {
	l.cfg.Peers, err = peer.Open(peer.Config{Listen: "127.0.0.1:0", Self: uint64(l.cfg.NodeID), Cluster: txlogtest.ClusterID()})
	check(l.t, err)
	defer l.cfg.Peers.Close()
	h, err := txlog.Open(l.cfg)
	if err != nil {
		return err
	}
	defer h.Close()
	return use(h)
}

func (l *usedLog) whole(h *txlog.Host) error {
	last, _, err := h.LogEnd(txlogtest.Shard, 1)
	if err == nil && last != l.last {
		l.t.Errorf("the log ends at entry %d instead of %d", last, l.last)
	}
	return err
}

func (l *usedLog) files(pattern string) []string {
	files, _ := filepath.Glob(l.cfg.Dir + "/*/*/logdb-0/" + pattern)
	if len(files) == 0 {
		l.t.Fatalf("there is no %s", pattern)
	}
	return files
}

func TestACutManifestIsRefusedAndATornOneIsNot(t *testing.T) {
	l := newUsedLog(t)
	check(t, l.with(func(h *txlog.Host) error { return h.Seal(1) }))
	l.cfg.Sealed = 1
	path, tables := slices.Max(l.files("MANIFEST-*")), l.files("*.sst")
	whole, err := os.ReadFile(path)
	check(t, err)
	for _, size := range []int{len(whole) - 5, 7 + int(whole[4]) + int(whole[5])<<8, 0} { // the second is the end of a record
		check(t, os.WriteFile(path, whole[:size], 0o600))
		if err := l.with(l.whole); !errors.Is(err, txlog.ErrDamaged) || !slices.Equal(l.files("*.sst"), tables) {
			t.Fatalf("%d of %d bytes: %v, and the tables %v were %v", size, len(whole), err, l.files("*.sst"), tables)
		}
	}
	check(t, os.WriteFile(path, slices.Concat(whole, whole[:12]), 0o600), l.with(l.whole))
}

func TestALogOpensWithoutItsStatusUnderAnotherHostName(t *testing.T) {
	l := newUsedLog(t)
	status := l.cfg.Dir + "/dragonboat.ds"
	check(t, txlog.AsIfMadeOn(l.cfg.Dir, "former"))
	check(t, os.Remove(status), l.with(l.whole), l.with(l.whole))
	check(t, os.Truncate(status, 20), l.with(l.whole), l.with(l.whole))
}

func TestAKillDuringTheFirstStartDoesNoHarm(t *testing.T) {
	l := newUsedLog(t)
	store := filepath.Dir(l.files("CURRENT")[0])
	l.last = 0
	check(t, os.RemoveAll(store), os.Mkdir(store, 0o700), os.WriteFile(store+"/MANIFEST-000001", nil, 0o600), l.with(l.whole))
}

func TestTheNewestManifestHasTheHighestNumber(t *testing.T) {
	l := newUsedLog(t)
	current := l.files("CURRENT")[0]
	name := filepath.Join(filepath.Dir(current), "MANIFEST-")
	check(t, os.Rename(slices.Max(l.files("MANIFEST-*")), name+"1000000"), os.WriteFile(name+"999999", nil, 0o600), os.Remove(current), l.with(l.whole))
}

// failingDisk fails while it is set.
type failingDisk struct{ atomic.Bool }

func (d *failingDisk) MaybeError(op vfs.Op) error {
	if op == vfs.OpRead && d.Load() {
		return syscall.EIO
	}
	return nil
}

func TestAFailedReadIsNoDamageButMissingEntriesAre(t *testing.T) {
	l := newUsedLog(t)
	var fails failingDisk
	txlog.KeepOn(&l.cfg, vfs.Wrap(vfs.Default, &fails))
	check(t, l.with(func(h *txlog.Host) error {
		fails.Store(true)
		if err := l.whole(h); err == nil || errors.Is(err, txlog.ErrDamaged) {
			t.Errorf("while the disk fails: %v", err)
		}
		fails.Store(false)
		check(t, l.whole(h), txlog.LoseEntries(h, txlogtest.Shard, 1))
		if _, err := h.StartGroup(txlog.GroupConfig{Shard: txlogtest.Shard, Replica: 1, StateMachine: txlogtest.NewMachine(t.TempDir())}); !errors.Is(err, txlog.ErrDamaged) {
			t.Errorf("without entries: %v", err)
		}
		return nil
	}))
}

// rottenDisk has wrong checksums while it is set.
type rottenDisk struct{ atomic.Bool }

func (d *rottenDisk) MaybeError(op vfs.Op) error {
	if op == vfs.OpRead && d.Load() {
		return errors.New("checksum mismatch")
	}
	return nil
}

// It is not parallel, because the library's panics go to the host that was opened last.
func TestWritesThatMeetDamageReportIt(t *testing.T) {
	l := makeUsedLog(t)
	var rotten rottenDisk
	var fatal error
	l.cfg.OnFatal = func(err error) { fatal = err }
	txlog.KeepOn(&l.cfg, vfs.Wrap(vfs.Default, &rotten))
	attempt := func(write func() error) error {
		defer func() { _ = recover() }() // a node has ended by then
		return write()
	}
	check(t, l.with(func(h *txlog.Host) error {
		rotten.Store(true)
		defer rotten.Store(false)
		for i, received := range []bool{false, true} {
			if err := attempt(func() error { return txlog.RecordSnapshot(h, txlogtest.Shard, 1, l.last+uint64(i), received) }); !errors.Is(err, txlog.ErrDamaged) {
				t.Errorf("a snapshot (received: %t) gives %v", received, err)
			}
		}
		if _ = attempt(func() error { return h.RemoveData(t.Context(), txlogtest.Shard, 1) }); !errors.Is(fatal, txlog.ErrDamaged) {
			t.Errorf("a removal reports %v", fatal)
		}
		for what, write := range map[string]func() error{
			"a rebuild":          func() error { return h.Begin(txlogtest.Shard+1, 1, 5, 1) },
			"an undone handover": func() error { return h.Disinherit(txlogtest.Shard, 1) },
		} {
			fatal = nil
			if err := attempt(write); !errors.Is(fatal, txlog.ErrDamaged) {
				t.Errorf("%s returns %v and reports %v", what, err, fatal)
			}
		}
		return nil
	}))
}

// The library's store knows the index of a first write before it has the entry.
func TestALogThatIsReadDuringItsFirstWriteIsNotDamaged(t *testing.T) {
	t.Parallel()
	c := txlogtest.Start(t, 1, txlogtest.Options{})
	host, ctx := c.Host(0), c.Context()
	for shard := uint64(100); shard < 105; shard++ {
		read := make(chan error, 1)
		go func() {
			var last uint64
			var err error
			for last == 0 && err == nil && ctx.Err() == nil {
				last, _, err = host.LogEnd(shard, 1)
			}
			read <- err
		}()
		_, err := host.StartGroup(txlog.GroupConfig{Shard: shard, Replica: 1, Members: map[uint64]txlog.NodeID{1: c.ID(0)}, StateMachine: txlogtest.NewMachine(t.TempDir())})
		if err != nil {
			t.Fatal(err)
		}
		if err := <-read; err != nil {
			t.Fatal(err)
		}
	}
}
