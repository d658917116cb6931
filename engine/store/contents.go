package store

import (
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
)

// closedBias is subtracted from the user count when contents are closed. A negative count
// rejects new users, and a count of -closedBias means that none is left.
const closedBias = 1 << 40

// contents is an open database with everything that depends on it. A store has one at a
// time; a recovery or a rewrite replaces it.
type contents struct {
	db   *pebble.DB
	dir  string
	fail *failure

	// recoveries is the number of recoveries since the store was opened. Contents with the same number
	// continue each other, so a batch can move between them.
	recoveries uint64
	// retired is set, under write.mu, when rewritten contents have taken over. Those have all commits durably.
	retired atomic.Bool

	users   atomic.Int64  // running operations
	drained chan struct{} // signalled when the last user leaves after closing
	reason  error         // why it was closed; set before users becomes negative

	// background counts purge and sink. They are no users, because a rewrite must not wait for them.
	background sync.WaitGroup

	mu       sync.Mutex
	children map[child]struct{} // open snapshots and iterators

	write writeState
}

// child is a snapshot or an iterator, which must be closed before its database.
type child interface{ release(reason error) }

func newContents(db *pebble.DB, dir string, fail *failure) *contents {
	return &contents{
		db: db, dir: dir, fail: fail,
		drained:  make(chan struct{}, 1),
		children: make(map[child]struct{}),
	}
}

// enter begins an operation. It returns false if the contents are closed.
func (c *contents) enter() bool {
	if c.users.Add(1) > 0 {
		return true
	}
	c.leave()
	return false
}

// leave ends an operation begun by enter.
func (c *contents) leave() {
	if c.users.Add(-1) == -closedBias {
		select {
		case c.drained <- struct{}{}:
		default:
		}
	}
}

// adopt registers an open child. The caller must have entered.
func (c *contents) adopt(ch child) {
	c.mu.Lock()
	c.children[ch] = struct{}{}
	c.mu.Unlock()
}

// disown forgets a child that its user has closed.
func (c *contents) disown(ch child) {
	c.mu.Lock()
	delete(c.children, ch)
	c.mu.Unlock()
}

// readers reports what still uses contents that are no longer current.
func (c *contents) readers() Readers {
	running := c.users.Load() > 0 // first, because a running operation may add a child
	c.mu.Lock()
	defer c.mu.Unlock()
	for ch := range c.children {
		if snap, ok := ch.(*Snapshot); ok && snap.stream {
			return LongReaders
		}
	}
	if running || len(c.children) > 0 {
		return ShortReaders
	}
	return NoReaders
}

// close rejects new users with reason, waits for running operations, and closes all
// children and the database. It is called once.
func (c *contents) close(reason error) error {
	c.reason = reason
	close(c.fail.closing)
	if c.users.Add(-closedBias) != -closedBias {
		<-c.drained
	}
	c.background.Wait() // closing has cancelled it
	c.mu.Lock()
	open := make([]child, 0, len(c.children))
	for ch := range c.children {
		open = append(open, ch)
	}
	c.mu.Unlock()
	for _, ch := range open {
		ch.release(reason)
	}
	err := c.db.Close()
	if c.fail.err() != nil {
		return nil // already reported; the error of Close is only a consequence
	}
	return err
}
