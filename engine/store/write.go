package store

import (
	"bytes"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// writeState decides when a memtable is flushed and when a commit has to wait.
type writeState struct {
	mu       sync.Mutex      // held by a commit, and while a flush is started
	pending  int             // estimated size of the commits since the last flush started
	flushing <-chan struct{} // closed when the last started flush is durable; nil before the first one
	began    atomic.Int64    // when that flush started, in Unix nanoseconds

	backlog *backlog // gets every commit while a rewrite runs; otherwise nil

	appendOnly [][]byte        // of Options
	flushes    int             // since sink was last started
	sinking    <-chan struct{} // closed when it has ended
	purging    <-chan struct{} // likewise for purge
}

// Batch is a set of changes that become visible, and durable, together. They are applied
// in the order of the calls. It is not safe for concurrent use.
type Batch struct {
	s   *Store
	c   *contents
	b   *pebble.Batch
	err error
}

// NewBatch returns an empty batch. If the store is closed, Commit will fail with
// ErrClosed.
func (s *Store) NewBatch() *Batch {
	b := &Batch{s: s}
	b.attach()
	return b
}

// attach creates an empty Pebble batch for the current contents.
func (b *Batch) attach() {
	c, err := b.s.enter()
	if err != nil {
		b.err = err
		return
	}
	defer c.leave()
	b.c, b.err = c, nil
	b.b = c.newBatch()
}

// Set sets the value of key. Both are copied. If a key, value or batch exceeds its limit,
// Commit fails with ErrTooLarge and writes nothing.
func (b *Batch) Set(key, value []byte) {
	if !b.accepts(key) {
		return
	}
	if len(value) > MaxValueBytes {
		b.err = fmt.Errorf("%w: value of %d bytes, at most %d", ErrTooLarge, len(value), MaxValueBytes)
		return
	}
	b.err = b.b.Set(key, value, nil)
}

// Delete deletes key if it exists.
func (b *Batch) Delete(key []byte) {
	if b.accepts(key) {
		b.err = b.b.Delete(key, nil)
	}
}

// DeleteRange deletes the keys in [lo, hi). It does nothing unless lo is less than hi.
func (b *Batch) DeleteRange(lo, hi []byte) {
	if b.accepts(lo) && b.accepts(hi) && bytes.Compare(lo, hi) < 0 {
		b.err = b.b.DeleteRange(lo, hi, nil)
	}
}

func (b *Batch) accepts(key []byte) bool {
	if b.err != nil {
		return false
	}
	if b.b.Len() > MaxBatchBytes {
		b.err = fmt.Errorf("%w: batch of %d bytes, at most %d", ErrTooLarge, b.b.Len(), MaxBatchBytes)
		return false
	}
	if len(key) == 0 || len(key) > MaxKeyBytes {
		b.err = fmt.Errorf("%w: key of %d bytes, from 1 to %d", ErrTooLarge, len(key), MaxKeyBytes)
		return false
	}
	return true
}

// Len returns the size of the batch in bytes, which is slightly more than that of its
// keys and values.
func (b *Batch) Len() int {
	if b.b == nil {
		return 0
	}
	return b.b.Len()
}

// Count returns the number of changes in the batch.
func (b *Batch) Count() int {
	if b.b == nil {
		return 0
	}
	return int(b.b.Count())
}

// Commit makes all changes visible at once. It does not make them durable; Flush does. It
// may wait for the disk if flushes can't keep up. A batch can be committed once; Reset
// makes it usable again. After an error either none or all of the changes are visible,
// and the store can't be written any more, except after ErrTooLarge and ErrReplaced.
func (b *Batch) Commit() error {
	if b.err != nil {
		return fmt.Errorf("commit: %w", b.err)
	}
	for {
		if err := b.commit(); err != errRetired {
			return err
		}
	}
}

// errRetired says that a rewrite has replaced the contents while a commit waited for its turn.
var errRetired = errors.New("contents are retired")

func (b *Batch) commit() error {
	c, err := b.s.enter()
	if err != nil {
		return fmt.Errorf("commit: %w", err)
	}
	defer c.leave()
	if err := b.moveTo(c); err != nil {
		return fmt.Errorf("commit: %w", err)
	}
	if b.b.Count() == 0 {
		return c.fail.err()
	}
	w := &c.write
	w.mu.Lock()
	defer w.mu.Unlock()
	if c.retired.Load() {
		return errRetired
	}
	size, count := b.Len(), b.Count()
	if err := c.makeRoom(size+count*entryReserveBytes, b.s.opt.MemTableBytes); err != nil {
		return fmt.Errorf("commit: %w", err)
	}
	if w.backlog != nil {
		w.backlog.add(b.b) // first, because Pebble takes the bytes of a large batch away
	}
	if err := c.db.Apply(b.b, pebble.NoSync); err != nil {
		return fmt.Errorf("commit: %w", c.fail.set(diskError("commit", c.dir, err)))
	}
	b.err = errCommitted
	w.pending += size + count*entryOverheadBytes
	return c.fail.err()
}

// moveTo attaches the batch with its changes to c, unless a recovery lies in between.
func (b *Batch) moveTo(c *contents) error {
	if c == b.c {
		return nil
	}
	if c.recoveries != b.c.recoveries {
		return ErrReplaced
	}
	moved := c.newBatch()
	if err := moved.Apply(b.b, nil); err != nil {
		return errors.Join(err, moved.Close())
	}
	_ = b.b.Close() // it fails only for a closed batch
	b.c, b.b = c, moved
	return nil
}

func (c *contents) newBatch() *pebble.Batch {
	return c.db.NewBatch(pebble.WithMaxRetainedSizeBytes(maxRetainedBatchBytes))
}

// Reset empties the batch and attaches it to the current contents.
func (b *Batch) Reset() {
	if b.b != nil && b.c == b.s.cur.Load() {
		b.b.Reset()
		b.err = nil
		return
	}
	_ = b.Close()
	b.attach()
}

// Close releases the batch, committed or not. Reset makes it usable again.
func (b *Batch) Close() error {
	if b.b == nil {
		return nil
	}
	err := b.b.Close()
	b.b, b.err = nil, ErrClosed
	return err
}

// makeRoom starts a flush if size more bytes would exceed the memtable. It first waits
// for the previous flush, so that at most one memtable is flushed while another one is
// filled. It also waits for compactions if they can't keep up. The caller holds write.mu.
func (c *contents) makeRoom(size, memTableBytes int) error {
	if err := c.fail.err(); err != nil {
		return err
	}
	w := &c.write
	if w.pending == 0 || w.pending+size <= memTableBytes {
		return nil
	}
	if err := c.wait(w.flushing); err != nil {
		return err
	}
	if err := c.waitForCompaction(); err != nil {
		return err
	}
	return c.beginFlush()
}

// beginFlush starts to flush the memtable and replaces it by a new one. The caller holds
// write.mu.
func (c *contents) beginFlush() error {
	w := &c.write
	done, err := c.db.AsyncFlush()
	if err != nil {
		return c.fail.set(diskError("flush", c.dir, err))
	}
	w.flushing, w.pending = done, 0
	w.began.Store(time.Now().UnixNano())
	c.sinkWhenDue()
	c.purgeWhenFlushed()
	return nil
}

// wait waits until a flush has ended, the store has failed, or the contents are closed.
func (c *contents) wait(flush <-chan struct{}) error {
	if flush != nil {
		select {
		case <-flush:
		case <-c.fail.failed:
		case <-c.fail.closing:
			return c.reason
		}
	}
	return c.fail.err()
}

// waitForCompaction waits while level 0 has too many sublevels.
func (c *contents) waitForCompaction() error {
	for c.compactionsLag() {
		timer := time.NewTimer(l0PollInterval)
		select {
		case <-timer.C:
		case <-c.fail.failed:
			timer.Stop()
			return c.fail.err()
		case <-c.fail.closing:
			timer.Stop()
			return c.reason
		}
	}
	return nil
}

// compactionsLag reports whether level 0 has too many sublevels, and Pebble is working on that. It doesn't
// if few tables overlap at any key, as with nearly ascending keys. Reads then skip most sublevels anyway.
func (c *contents) compactionsLag() bool {
	m := c.db.Metrics()
	return m.Levels[0].Sublevels >= l0StopSublevels && (m.Compact.NumInProgress > 0 || m.Levels[0].Score > 0)
}

// Flush makes all earlier commits durable before it returns. If there is nothing new, it
// returns immediately. If the disk is full or fails, it returns the error instead of
// waiting.
func (s *Store) Flush() error {
	c, err := s.enter()
	if err != nil {
		return fmt.Errorf("flush: %w", err)
	}
	defer c.leave()
	if err := c.flushAndWait(); err != nil && !c.retired.Load() {
		return fmt.Errorf("flush: %w", err)
	}
	return nil
}

func (c *contents) flushAndWait() error {
	done, err := c.flush(false)
	if err != nil {
		return err
	}
	return c.wait(done)
}

// FlushAsync starts a flush, unless one is running or there is nothing new, and does not
// wait for it. A Flush soon afterwards takes less time.
func (s *Store) FlushAsync() error {
	c, err := s.enter()
	if err != nil {
		return fmt.Errorf("flush: %w", err)
	}
	defer c.leave()
	if _, err := c.flush(true); err != nil {
		return fmt.Errorf("flush: %w", err)
	}
	return nil
}

// FlushBegan returns when the last flush started, in Unix nanoseconds; 0: there was none.
func (s *Store) FlushBegan() int64 { return s.cur.Load().write.began.Load() }

// flush starts a flush if there is something new and, with early, none is running. It
// returns the channel that is closed when all commits are durable.
func (c *contents) flush(early bool) (<-chan struct{}, error) {
	w := &c.write
	w.mu.Lock()
	defer w.mu.Unlock()
	if c.retired.Load() {
		return nil, nil
	}
	if err := c.fail.err(); err != nil {
		return nil, err
	}
	if w.pending == 0 || early && !isDone(w.flushing) {
		return w.flushing, nil
	}
	if err := c.beginFlush(); err != nil {
		return nil, err
	}
	return w.flushing, nil
}

func isDone(flush <-chan struct{}) bool {
	if flush == nil {
		return true
	}
	select {
	case <-flush:
		return true
	default:
		return false
	}
}
