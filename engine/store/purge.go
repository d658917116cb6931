package store

import (
	"bytes"
	"context"

	"github.com/cockroachdb/pebble/v2"
)

// Reads pass over deleted keys one by one until a compaction has removed them. Pebble's own remedy
// compacts after every flush with many deletions, and may rewrite 40 times as much each time. Under
// a steady stream of deletions that took more CPU than all transactions. So it is switched off, and
// purge waits until the deletions pay for the work.
const (
	// purgeDeletions is the number of deletions from which on they are purged: some 50 ms of a scan.
	purgeDeletions = 100_000
	// purgeBytes limits the bytes that are rewritten for each deletion.
	purgeBytes = 1000
	// purgeShare is the least share of deletions in a table that counts, as one in so many keys.
	purgeShare = 4
	// regionBytes is the length of the prefix by which tables are purged together.
	regionBytes = 5
)

// region is a range of keys whose tables in level 0 have many deletions.
type region struct {
	first, last []byte
	deletions   uint64
}

// purgeWhenFlushed starts purge in the background, after the flush that has just begun. The caller
// holds write.mu.
func (c *contents) purgeWhenFlushed() {
	flushing := c.write.flushing
	c.inBackground(&c.write.purging, func(ctx context.Context) error {
		if c.wait(flushing) != nil {
			return nil // whoever waits for the flush reports that
		}
		return c.purge(ctx)
	})
}

// purge compacts the regions that have enough deletions. It misses the newest tables if Pebble has
// not counted their keys yet.
func (c *contents) purge(ctx context.Context) error {
	levels, err := c.db.SSTables()
	if err != nil {
		return err
	}
	for _, r := range deletedRegions(levels[0]) {
		if r.deletions < purgeDeletions || ctx.Err() != nil {
			continue
		}
		size, err := c.db.EstimateDiskUsage(r.first, r.last)
		if err == nil && size <= r.deletions*purgeBytes {
			err = c.db.Compact(ctx, r.first, append(bytes.Clone(r.last), 0), false)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func deletedRegions(tables []pebble.SSTableInfo) map[string]region {
	regions := map[string]region{}
	for _, t := range tables {
		deletions, first, last := t.TableStats.NumDeletions, t.Smallest.UserKey, t.Largest.UserKey
		if deletions == 0 || deletions*purgeShare < t.TableStats.NumEntries {
			continue
		}
		prefix := string(first[:min(len(first), regionBytes)])
		r := regions[prefix]
		if r.deletions == 0 || bytes.Compare(first, r.first) < 0 {
			r.first = first
		}
		if bytes.Compare(last, r.last) > 0 {
			r.last = last
		}
		r.deletions += deletions
		regions[prefix] = r
	}
	return regions
}
