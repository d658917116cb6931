package partition

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/store"
)

// Digests are what a replica computed at a checkpoint.
type Digests struct {
	Revision   uint64
	Running    [32]byte // hash chain over writes and outcomes
	HasContent bool     // the checkpoint also asks for a digest of the contents
	Content    [32]byte // digest of all contents
}

// ErrNoCheckpoint reports that the replica has not reached the checkpoint since it was
// opened, or has forgotten it.
var ErrNoCheckpoint = errors.New("the copy has no digest of that checkpoint")

// Limits of what a replica remembers of checkpoints.
const (
	// checkpointsKept is the number of checkpoints whose running digest is remembered.
	// Their verdicts arrive within a few checkpoints.
	checkpointsKept = 64
	// contentsKept is the number of content digests that are remembered. contentLife is
	// how long a snapshot waits for a request of its digest, which normally follows at
	// once. A snapshot keeps overwritten data on disk.
	contentsKept = 4
	contentLife  = 2 * time.Minute
	// lifeAfterRewrite replaces that while a Rewrite waits for the snapshot.
	lifeAfterRewrite = 10 * time.Second
)

// checkpoints has the digests of the last checkpoints. The running digest is always
// known. A content digest is computed from a snapshot, one at a time. It is computed on
// request, so that checkpoints that are repeated after a restart cost nothing. A scrub
// computes it at once, at a limited speed.
type checkpoints struct {
	p        *Partition
	mu       sync.Mutex
	met      *sync.Cond    // a checkpoint was reached, or the replica closed
	recent   []*checkpoint // all, oldest first
	decided  uint64        // the one whose verdict last ended a hold
	contents []*checkpoint // those with content digests, oldest first
	equal    Compared
	closed   bool
	work     sync.Mutex // held while a content digest is computed
	group    sync.WaitGroup
}

type checkpoint struct {
	id       uint64
	snap     *store.Snapshot // nil: running digest only
	life     *time.Timer
	stop     chan struct{} // closed when the result is no longer needed
	begun    bool
	scrub    bool
	digests  Digests
	read     atomic.Int64 // bytes hashed so far
	err      error
	done     chan struct{}  // closed when digests and err are complete
	awaiting *entry.Verdict // a verdict that arrived before the content digest was ready
	outdated bool           // further verdicts on it are ignored
}

func (c *checkpoints) init(p *Partition) {
	c.p = p
	c.met = sync.NewCond(&c.mu)
}

// begin is called right after the entry of a checkpoint was applied and, if the
// checkpoint has a content digest, committed.
func (c *checkpoints) begin(cmd []byte, pos engine.Position) {
	var r entry.Reader
	if _, err := r.Reset(cmd); err != nil {
		return
	}
	e, err := r.Checkpoint()
	if err != nil {
		return
	}
	k := &checkpoint{
		id: e.ID, digests: Digests{Revision: pos.Revision, Running: pos.Digest, HasContent: e.Contents != entry.ContentsNone},
		stop: make(chan struct{}), done: make(chan struct{}), scrub: e.Contents == entry.ContentsScrubbed,
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return
	}
	c.recent = append(c.recent, k)
	c.trim()
	switch e.Contents {
	case entry.ContentsNone:
		close(k.done)
	case entry.ContentsAsked:
		k.snap = c.p.store.StreamSnapshot() // so that a Rewrite waits for the digest
		k.life = time.AfterFunc(contentLife, func() { c.forget(k) })
	case entry.ContentsScrubbed:
		c.dropScrubs()
		k.snap = c.p.store.StreamSnapshot()
		k.begun = true
		c.group.Go(func() { c.compute(k) })
	}
	if k.snap != nil {
		c.contents = append(c.contents, k)
		if len(c.contents) > contentsKept {
			c.drop(0)
		}
	}
	c.met.Broadcast()
}

// trim forgets the oldest checkpoint if there are too many. It keeps the last scrub,
// which takes as long as thousands of other checkpoints. c.mu is held.
func (c *checkpoints) trim() {
	if len(c.recent) <= checkpointsKept {
		return
	}
	oldest := 0
	if c.recent[0].scrub && !slices.ContainsFunc(c.recent[1:], func(k *checkpoint) bool { return k.scrub }) {
		oldest = 1
	}
	c.recent = slices.Delete(c.recent, oldest, oldest+1)
}

// dropScrubs stops running scrubs because a newer one starts. c.mu is held.
func (c *checkpoints) dropScrubs() {
	for i := len(c.contents) - 1; i >= 0; i-- {
		if c.contents[i].scrub {
			c.drop(i)
		}
	}
}

// drop ends the i-th checkpoint with a content digest. c.mu is held.
func (c *checkpoints) drop(i int) {
	k := c.contents[i]
	c.contents = slices.Delete(c.contents, i, i+1)
	if k.life != nil {
		k.life.Stop()
	}
	close(k.stop)
	if !k.begun {
		k.begun, k.err = true, ErrNoCheckpoint
		_ = k.snap.Close()
		close(k.done)
	}
}

// forget drops a checkpoint whose snapshot was kept long enough. The digest of a large state may take longer.
func (c *checkpoints) forget(k *checkpoint) {
	c.mu.Lock()
	defer c.mu.Unlock()
	i := slices.Index(c.contents, k)
	if i < 0 {
		return
	}
	select {
	case <-k.done:
	default:
		if k.begun {
			k.life.Reset(contentLife)
			return
		}
	}
	c.drop(i)
}

// hurry shortens the wait for requests. None comes for a checkpoint that was repeated after a restart.
func (c *checkpoints) hurry() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, k := range c.contents {
		if !k.begun {
			k.life.Reset(lifeAfterRewrite)
		}
	}
}

// compute hashes a snapshot and closes it.
func (c *checkpoints) compute(k *checkpoint) {
	content, err := c.digest(k)
	_ = k.snap.Close()
	c.mu.Lock()
	k.digests.Content, k.err = content, err
	close(k.done)
	v := k.awaiting
	c.mu.Unlock()
	if v != nil {
		c.compareContent(k, v)
	}
}

func (c *checkpoints) digest(k *checkpoint) ([32]byte, error) {
	if !k.scrub {
		c.work.Lock()
		defer c.work.Unlock()
	}
	began := time.Now()
	return engine.PacedDigest(snapshotReader{k.snap}, func(bytes int) error {
		k.read.Add(int64(bytes))
		select {
		case <-k.stop:
			return engine.ErrStopped
		default:
		}
		if k.scrub && c.p.cfg.Pacer != nil {
			c.p.cfg.Pacer.pause(bytes, time.Since(began), k.stop)
			began = time.Now()
		}
		return nil
	})
}

// Digests waits until the replica has reached the checkpoint and computed its digests.
func (p *Partition) Digests(ctx context.Context, checkpoint uint64) (Digests, error) {
	k, err := p.checkpoints.find(ctx, checkpoint)
	if err != nil {
		return Digests{}, err
	}
	select {
	case <-k.done:
		return k.digests, k.err
	case <-ctx.Done():
		return Digests{}, fmt.Errorf("wait for the digest of a checkpoint: %w", ctx.Err())
	}
}

// DigestsSoon waits for the checkpoint, but not for its content digest. If that is not
// done, it returns the number of bytes hashed so far.
func (p *Partition) DigestsSoon(ctx context.Context, checkpoint uint64) (d Digests, read int64, done bool, err error) {
	k, err := p.checkpoints.find(ctx, checkpoint)
	if err != nil {
		return Digests{}, 0, false, err
	}
	select {
	case <-k.done:
		return k.digests, k.read.Load(), true, k.err
	default:
		return Digests{}, k.read.Load(), false, nil
	}
}

// wake makes all waiting callers check their conditions. It takes the lock so that it
// can't miss a caller between its check and its wait.
func (c *checkpoints) wake() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.met.Broadcast()
}

func (c *checkpoints) find(ctx context.Context, id uint64) (*checkpoint, error) {
	stop := context.AfterFunc(ctx, c.wake)
	defer stop()
	c.mu.Lock()
	defer c.mu.Unlock()
	for {
		if k := c.lookup(id); k != nil {
			if !k.begun && k.snap != nil {
				k.begun = true
				c.group.Go(func() { c.compute(k) })
			}
			return k, nil
		}
		switch {
		case c.p.diverged.Load():
			return nil, ErrDiverged
		case c.closed:
			return nil, ErrClosed
		case ctx.Err() != nil:
			return nil, fmt.Errorf("%w: %w", ErrNoCheckpoint, ctx.Err())
		}
		c.met.Wait()
	}
}

// lookup finds a checkpoint that was reached. c.mu is held.
func (c *checkpoints) lookup(id uint64) *checkpoint {
	for _, k := range c.recent {
		if k.id == id {
			return k
		}
	}
	return nil
}

// Scrubbing returns how many bytes the running scrub has read. ok is false if there is
// none.
func (p *Partition) Scrubbing() (read int64, ok bool) {
	p.checkpoints.mu.Lock()
	defer p.checkpoints.mu.Unlock()
	for _, k := range p.checkpoints.contents {
		select {
		case <-k.done:
		default:
			if k.scrub {
				return k.read.Load(), true
			}
		}
	}
	return 0, false
}

// reset forgets all checkpoints because the contents were replaced by those of another
// replica.
func (c *checkpoints) reset() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for len(c.contents) > 0 {
		c.drop(0)
	}
	c.recent = nil
}

func (c *checkpoints) close() {
	c.mu.Lock()
	c.closed = true
	for len(c.contents) > 0 {
		c.drop(0)
	}
	c.met.Broadcast()
	c.mu.Unlock()
	c.group.Wait()
}

// Pacer limits the disk and processor time that the scrubs of all replicas on a node take
// together.
type Pacer struct {
	bytes int // per second
	mu    sync.Mutex
	next  time.Time // when more bytes may be read
}

// scrubShare limits scrubs to one part in scrubShare of a processor's time. A node has
// few cores, and clients need them.
const scrubShare = 8

// NewPacer limits scrubs to a number of bytes per second. scrubShare applies as well.
func NewPacer(bytesPerSecond int) *Pacer { return &Pacer{bytes: max(bytesPerSecond, 1)} }

// pause waits until more may be read. The last bytes took the given time.
func (p *Pacer) pause(bytes int, took time.Duration, stop <-chan struct{}) {
	cost := max(time.Duration(bytes)*time.Second/time.Duration(p.bytes), took*scrubShare)
	p.mu.Lock()
	now := time.Now()
	if p.next.Before(now) {
		p.next = now
	}
	p.next = p.next.Add(cost)
	wait := p.next.Sub(now)
	p.mu.Unlock()
	t := time.NewTimer(wait)
	defer t.Stop()
	select {
	case <-t.C:
	case <-stop:
	}
}
