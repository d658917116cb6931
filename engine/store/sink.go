package store

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/cockroachdb/pebble/v2"
)

const (
	// sinkFlushes is the number of flushes between two calls of sink.
	sinkFlushes = 16
	// sinkBytes is the size from which on a table is moved as it is. Smaller ones are
	// merged, to limit the number of files.
	sinkBytes = 512 << 10
)

// sinkWhenDue counts a flush, and sometimes starts sink in the background. The caller
// holds write.mu.
func (c *contents) sinkWhenDue() {
	w := &c.write
	if w.flushes++; w.flushes < sinkFlushes || len(w.appendOnly) == 0 || !isDone(w.sinking) {
		return
	}
	w.flushes = 0
	c.inBackground(&w.sinking, func(ctx context.Context) (err error) {
		for _, prefix := range w.appendOnly {
			err = errors.Join(err, c.sink(ctx, prefix))
		}
		return err
	})
}

// inBackground starts some work unless the work before it is still running. running is closed at its
// end. The caller holds write.mu.
func (c *contents) inBackground(running *<-chan struct{}, work func(context.Context) error) {
	if !isDone(*running) || !c.enter() {
		return
	}
	defer c.leave() // so close can't miss the work
	done := make(chan struct{})
	*running = done
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		defer cancel()
		_ = c.wait(done) // a failure or Close cancels the work
	}()
	c.background.Go(func() {
		defer close(done)
		if err := work(ctx); err != nil && ctx.Err() == nil {
			backgroundError(c.fail, err)
		}
	})
}

// sink moves the tables of append-only keys out of level 0. They overlap nothing, so Pebble
// would leave them there until it has too many files. From then on it would compact all
// other keys after every flush, and rewrite many of these tables too.
func (c *contents) sink(ctx context.Context, prefix []byte) error {
	levels, err := c.db.SSTables()
	if err != nil {
		return err
	}
	// A table may begin with the deletion of a much older range. So only the last keys
	// choose the tables, and those that end in such a range are left to Pebble.
	tables := slices.DeleteFunc(levels[0], func(t pebble.SSTableInfo) bool {
		return !bytes.HasPrefix(t.Largest.UserKey, prefix) || t.Largest.IsExclusiveSentinel()
	})
	slices.SortFunc(tables, func(a, b pebble.SSTableInfo) int { return bytes.Compare(a.Largest.UserKey, b.Largest.UserKey) })
	first, size := 0, uint64(0)
	for i := 0; i < len(tables) && ctx.Err() == nil; i++ {
		beforeLarge := i+1 < len(tables) && tables[i+1].Size >= sinkBytes // merging would rewrite that one
		if size += tables[i].Size; size < sinkBytes && !beforeLarge {
			continue
		}
		end := append(bytes.Clone(tables[i].Largest.UserKey), 0)
		if err := c.db.Compact(ctx, tables[first].Largest.UserKey, end, false); err != nil {
			return err
		}
		first, size = i+1, 0
	}
	return nil
}
