package partition

import (
	"bytes"
	"errors"
	"io"
	"sync"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
)

// Readers find everything that was acknowledged, even if it was not committed yet.
func TestReadersSeeWhatIsNotCommittedYet(t *testing.T) {
	h := newHistory(t, 7)
	h.generate(20)
	c := openTest(t, newDisk())
	defer c.close()
	c.apply(h.entries)
	if !c.uncommitted.Load() {
		t.Fatal("everything was committed although nobody reads")
	}
	v := c.view()
	defer v.Close()
	if got := uint64(v.Revision()); got != c.Position().Revision || c.uncommitted.Load() {
		t.Errorf("a reader sees revision %d, but %d was applied", got, c.Position().Revision)
	}
}

// Callers are answered before the store commits. Small entries are committed before there
// are so many that clients would have to wait.
func TestAnswersGoBeforeTheCommit(t *testing.T) {
	c := newBench(t, 2_000)
	if err := c.Settle(); err != nil {
		t.Fatal(err)
	}
	c.cfg.Applied = func(done []engine.Applied) {
		if len(done) != 1 || !c.uncommitted.Load() {
			t.Errorf("%d entries were answered only after their commit", len(done))
		}
	}
	if n := commitsOf(c, 150, 20); n != 2 {
		t.Errorf("3,000 transfers among 2,000 accounts caused %d commits", n)
	}
}

// commitsOf applies entries with transfers, and counts the commits.
func commitsOf(c *bench, entries, transfers int) (n int) {
	for range entries {
		c.apply(c.transfers(transfers))
		if !c.uncommitted.Load() {
			n++
		}
	}
	return n
}

// A replica that answers nobody makes no small commits, so it writes a busy row less often.
func TestAFollowerCommitsRarely(t *testing.T) {
	c := newBench(t, 2_000)
	if err := c.Settle(); err != nil {
		t.Fatal(err)
	}
	c.cfg.Local++
	if err := c.loadMachine(); err != nil {
		t.Fatal(err)
	}
	if n := commitsOf(c, 150, 20); n != 0 {
		t.Errorf("3,000 transfers among 2,000 accounts caused %d commits", n)
	}
}

// The log learns of a reader that has to wait, and of no other.
func TestAWaitingReaderIsReported(t *testing.T) {
	h := newHistory(t, 7)
	h.generate(2)
	var c *testCopy
	reported := 0
	c = openTest(t, newDisk(), func(cfg *Config) {
		cfg.Waiting = func() {
			reported++
			c.apply(h.entries)
		}
	})
	defer c.close()
	for range 2 {
		if err := c.WaitIndex(t.Context(), h.entries[len(h.entries)-1].Index); err != nil || reported != 1 {
			t.Errorf("%d readers were reported: %v", reported, err)
		}
	}
}

// A failed entry never reaches the store, even if readers or flushes follow. After a
// restart the replica has the state before the entry.
func TestAnEntryThatFailsLeavesNothing(t *testing.T) {
	h := newHistory(t, 8)
	h.generate(10)
	c := openTest(t, newDisk())
	c.apply(h.entries)
	if err := c.Flush(); err != nil {
		t.Fatal(err)
	}
	before := c.Position()
	newer := append([]byte(nil), h.entries[len(h.entries)-1].Cmd...)
	newer[0] = 0xff // the version
	applied := make(chan error)
	fatal := make(chan struct{})
	c.cfg.Fatal = func(error) { close(fatal) }
	go func() { applied <- c.Apply([]entry.Raw{{Index: before.Index + 1, Cmd: newer}}) }()
	<-fatal
	if _, err := c.View(); !errors.Is(err, entry.ErrVersion) {
		t.Errorf("a reader gets %v", err)
	}
	if err := c.Flush(); !errors.Is(err, entry.ErrVersion) {
		t.Errorf("a flush returns %v", err)
	}
	disk := c.disk
	c.close()
	if err := <-applied; !errors.Is(err, entry.ErrVersion) {
		t.Errorf("the log gets %v", err)
	}
	again := openTest(t, disk)
	defer again.close()
	if got := again.Position(); got.Index != before.Index || got.Digest != before.Digest {
		t.Errorf("it was at entry %d, but opens at %d", before.Index, got.Index)
	}
}

// signal reports the first read of a stream and blocks until it may continue.
type signal struct {
	io.Reader
	once         sync.Once
	asked, leave chan struct{}
}

func (s *signal) Read(b []byte) (int, error) {
	s.once.Do(func() { close(s.asked); <-s.leave })
	return s.Reader.Read(b)
}

// A replica with uncommitted changes receives another state. Concurrent readers are
// served and don't stop the replica.
func TestReadersGoOnWhileTheStateIsReplaced(t *testing.T) {
	h := newHistory(t, 9)
	h.generate(20)
	from, to := openTest(t, newDisk()), openTest(t, newDisk())
	defer from.close()
	defer to.close()
	from.apply(h.entries)
	to.apply(h.entries[:len(h.entries)-1])
	prepared, err := from.PrepareSnapshot()
	if err != nil {
		t.Fatal(err)
	}
	var stream bytes.Buffer
	if err := from.SaveSnapshot(prepared, &stream, nil); err != nil {
		t.Fatal(err)
	}
	s := &signal{Reader: &stream, asked: make(chan struct{}), leave: make(chan struct{})}
	done := make(chan error)
	go func() { done <- to.RecoverFromSnapshot(s, nil) }()
	<-s.asked
	if to.uncommitted.Load() {
		t.Error("a reader would commit into the contents that are being replaced")
	}
	v := to.view()
	v.Close()
	close(s.leave)
	if err := <-done; err != nil || to.fatal != nil {
		t.Fatal(err, to.fatal)
	}
	if to.Position().Digest != from.Position().Digest {
		t.Error("its state differs from the one it received")
	}
}
