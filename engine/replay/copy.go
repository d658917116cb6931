package replay

import (
	"fmt"
	"path/filepath"
	"sync/atomic"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/partition"
	"lockstep/engine/store"
)

// memTableBytes is the size of a store's write buffer. A large one results in fewer
// files.
const memTableBytes = 32 << 20

// replica executes a recording.
type replica struct {
	*partition.Partition
	done  []engine.Applied // replies of the last call
	fatal atomic.Pointer[error]
}

// openReplica creates an empty replica in its own directory.
func (r *run) openReplica(name string) (*replica, error) {
	c := &replica{}
	in, until := store.Options{Dir: filepath.Join(r.opt.Dir, name), Cache: r.cache, MemTableBytes: memTableBytes}, uint64(0)
	if r.into != nil {
		in, until = r.into.Store, r.into.Revision
	}
	c.Partition = partition.New(partition.Config{
		Group: r.report.Group, Env: r.opt.Env, Everyone: true, Store: in, Until: until,
		Applied: func(done []engine.Applied) { c.done = append(c.done, done...) },
		// After a fatal error, Apply blocks until the replica is closed.
		Fatal: func(err error) {
			c.fatal.Store(&err)
			go func() { _ = c.Close() }()
		},
	})
	if _, err := c.Open(nil); err != nil {
		return nil, err
	}
	return c, nil
}

// apply executes entries and returns their replies in order. Some entries have none.
func (c *replica) apply(entries ...entry.Raw) ([]engine.Applied, error) {
	c.done = c.done[:0]
	if err := c.Apply(entries); err != nil {
		if first := c.fatal.Load(); first != nil {
			err = *first
		}
		return nil, fmt.Errorf("execute entries %d to %d: %w", entries[0].Index, entries[len(entries)-1].Index, err)
	}
	return c.done, nil
}

// content returns the digest of the present contents.
func (c *replica) content() ([32]byte, error) {
	f, err := c.Freeze()
	if err != nil {
		return [32]byte{}, err
	}
	defer f.Close()
	return f.Content(nil)
}
