package engine

import (
	"fmt"

	"lockstep/engine/keyspace"
)

// mustCommitBytes and mustCommitRows limit the changes that accumulate before they are
// committed, in bytes and in rows and index entries. They keep a commit below about 10
// ms, and limit what a scan has to merge with the store. When commits happen changes no
// result. The lower limits apply if small entries arrive one by one (ShouldCommit).
const (
	mustCommitBytes   = 4 << 20
	mustCommitRows    = 8_000
	shouldCommitBytes = 1 << 20
	shouldCommitRows  = 1_500
)

// asyncStore commits a batch while the next entries are executed. Reads wait for the
// batch, so that none of them misses its contents. Only single rows are read without
// waiting: rows in the batch stay cached until it is committed.
type asyncStore struct {
	keyspace.Store
	batch keyspace.Batch // the batch that is being committed, or was; never the machine's present one
	done  chan struct{}  // closed when the batch is committed; nil if there is none
	err   error
}

// commitAsync commits a batch in the background and returns an empty one for the next
// entries.
func (c *asyncStore) commitAsync(b keyspace.Batch) keyspace.Batch {
	next := c.batch
	if next == nil {
		next = c.Store.NewBatch()
	}
	c.batch, c.done = b, make(chan struct{})
	go func() {
		defer close(c.done)
		defer func() {
			if r := recover(); r != nil {
				c.err = fmt.Errorf("%w: commit: %v", ErrInternal, r)
			}
		}()
		c.err = b.Commit()
	}()
	return next
}

// wait waits for the batch, if there is one.
func (c *asyncStore) wait() {
	if c.done != nil {
		<-c.done
	}
}

// finish waits for the batch and releases it.
func (c *asyncStore) finish() error {
	if c.done == nil {
		return nil
	}
	c.wait()
	if c.err != nil {
		return c.err
	}
	c.batch.Reset()
	c.done = nil
	return nil
}

// failed returns the error of a batch that has ended. Everything that was read since is
// then wrong.
func (c *asyncStore) failed() error {
	select {
	case <-c.done: // blocks forever if done is nil
		return c.err
	default:
		return nil
	}
}

// Get waits for the batch.
func (c *asyncStore) Get(key, dst []byte) ([]byte, bool, error) {
	c.wait()
	return c.Store.Get(key, dst)
}

// NewIter waits for the batch.
func (c *asyncStore) NewIter(lower, upper []byte) keyspace.Iterator {
	c.wait()
	return c.Store.NewIter(lower, upper)
}
