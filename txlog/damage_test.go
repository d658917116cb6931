package txlog_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"lockstep/engine/entry"
	"lockstep/txlog"
	"lockstep/txlog/peer"
	"lockstep/txlog/txlogtest"
)

// A log that is unreadable in the middle is refused, because all later entries would be lost. A log
// that ends in the middle of a write, as after a crash, is opened.
func TestADamagedLogIsRefusedAndATornOneIsNot(t *testing.T) {
	t.Parallel()
	c := txlogtest.Start(t, 1, txlogtest.Options{})
	for i := range 100 {
		c.Propose(fmt.Sprintf("entry %d %s", i, strings.Repeat("x", 100)))
	}
	c.Stop(0)
	dir := c.Dir(0) + "/log"
	files, err := filepath.Glob(dir + "/*/*/logdb-*/*.log")
	if err != nil || len(files) == 0 {
		t.Fatalf("the log's files: %v, %v", files, err)
	}
	path := files[len(files)-1]
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	open := func(content []byte) error {
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		peers, err := peer.Open(peer.Config{Listen: "127.0.0.1:0", Self: uint64(c.ID(0)), Cluster: txlogtest.ClusterID()})
		if err != nil {
			t.Fatal(err)
		}
		defer peers.Close()
		h, err := txlog.Open(txlog.Config{Dir: dir, NodeID: c.ID(0), Peers: peers})
		if err == nil {
			h.Close()
		}
		return err
	}
	for _, at := range []int{20, len(whole) / 3} {
		damaged := append([]byte(nil), whole...)
		damaged[at] ^= 4
		if err := open(damaged); !errors.Is(err, txlog.ErrDamaged) || !strings.Contains(err.Error(), filepath.Base(path)) {
			t.Errorf("a bit flipped at %d of %d: %v", at, len(whole), err)
		}
	}
	if err := open(whole[:len(whole)-50]); err != nil {
		t.Errorf("cut off in its last record: %v", err)
	}
}

// A mere error would look like a compaction to a leader.
func TestADamagedLargeEntryStopsItsReplica(t *testing.T) {
	t.Parallel()
	var fatal error
	c := txlogtest.Start(t, 1, txlogtest.Options{Host: func(_ int, cfg *txlog.Config) { cfg.OnFatal = func(err error) { fatal = err } }})
	g, err := c.Host(0).StartGroup(txlog.GroupConfig{
		Shard: txlogtest.Shard + 1, Replica: 1, Members: map[uint64]txlog.NodeID{1: c.ID(0)},
		StateMachine: txlogtest.NewMachine(filepath.Join(c.Dir(0), "large")), LargeApart: func() bool { return true },
	})
	if err != nil {
		t.Fatal(err)
	}
	c.Eventually("a large entry", func() bool {
		result := make(chan txlog.Result, 1)
		return g.Propose([]byte("id|"+strings.Repeat("x", 1<<18)), func(r txlog.Result) { result <- r }) == nil && <-result == txlog.Committed
	})
	files, _ := filepath.Glob(c.Dir(0) + "/log/*/*/*.large")
	if len(files) != 1 || os.Truncate(files[0], 100) != nil {
		t.Fatalf("the files are %v", files)
	}
	defer func() {
		if recover() == nil || !errors.Is(fatal, txlog.ErrDamaged) || !strings.Contains(fatal.Error(), filepath.Base(files[0])) {
			t.Errorf("the read returned %v, and the host reported %v", err, fatal)
		}
	}()
	last, _ := g.Progress()
	err = g.ReadLog(c.Context(), 1, last, func(entry.Raw) error { return nil })
}

func TestADamagedSnapshotIsNamed(t *testing.T) {
	t.Parallel()
	c := txlogtest.Start(t, 1, txlogtest.Options{Host: func(_ int, cfg *txlog.Config) { cfg.OnFatal = nil }})
	c.Propose("in the state")
	replica, node := c.Next()
	if err := errors.Join(c.Group(0).DropStart(c.Context()), c.Group(0).AddNonVoting(c.Context(), replica, node)); err != nil {
		t.Fatal(err)
	}
	i := c.Join()
	c.Same(1)
	c.Same(c.Propose("after the state"))
	shard := c.Group(i).Shard()
	if err := c.Host(i).StopGroup(c.Context(), shard); err != nil {
		t.Fatal(err)
	}
	files, _ := filepath.Glob(c.Dir(i) + "/log/*/*/snapshot-part-*/*/*/*.gbsnap")
	for _, content := range []string{"", "cut", "a header that is too long"} {
		for _, file := range files {
			if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		_, err := c.Host(i).StartGroup(txlog.GroupConfig{Shard: shard, Replica: replica, NonVoting: true, StateMachine: txlogtest.NewMachine(c.Dir(i))})
		if !errors.Is(err, txlog.ErrDamaged) || !strings.Contains(err.Error(), ".gbsnap") {
			t.Errorf("a file with %q: %v", content, err)
		}
	}
}
