package txlog

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/cockroachdb/pebble"
	"github.com/cockroachdb/pebble/sstable"
)

// In the library's store, the key of an entry is entryPrefix, the shard, the replica and the index.
// That of a term, a vote and a commit index is statePrefix, the shard and the replica.
const (
	statePrefix   = "\x02\x02\x00\x00"
	entryPrefix   = "\x01\x01\x00\x00"
	entriesEnd    = "\x01\x02"
	entryKeyBytes = len(entryPrefix) + 3*8
)

func storeKey(prefix string, key replicaKey) []byte {
	b := binary.BigEndian.AppendUint64([]byte(prefix), key.shard)
	return binary.BigEndian.AppendUint64(b, key.replica)
}

func entryKey(key replicaKey, index uint64) []byte {
	return binary.BigEndian.AppendUint64(storeKey(entryPrefix, key), index)
}

// parseEntryKey returns false for any other key.
func parseEntryKey(b []byte) (key replicaKey, index uint64, ok bool) {
	if len(b) != entryKeyBytes || string(b[:len(entryPrefix)]) != entryPrefix {
		return replicaKey{}, 0, false
	}
	b = b[len(entryPrefix):]
	return replicaKey{binary.BigEndian.Uint64(b), binary.BigEndian.Uint64(b[8:])}, binary.BigEndian.Uint64(b[16:]), true
}

// firstIndexes has the lowest index of each replica that has entries.
type firstIndexes map[replicaKey]uint64

// first returns the highest possible index for a replica without entries.
func (f firstIndexes) first(key replicaKey) uint64 {
	if index, ok := f[key]; ok {
		return index
	}
	return math.MaxUint64
}

// firstEntries returns where the logs begin in the store. The caller keeps that open.
func (s scrubbing) firstEntries() (firstIndexes, error) {
	found := firstIndexes{}
	iter := s.db.NewIter(&pebble.IterOptions{LowerBound: []byte(entryPrefix), UpperBound: []byte(entriesEnd)})
	for more := iter.First(); more; {
		key, index, ok := parseEntryKey(iter.Key())
		if !ok {
			return nil, errors.Join(fmt.Errorf("%w: %x is not the key of an entry", ErrDamaged, iter.Key()), iter.Close())
		}
		found[key] = index
		more = iter.SeekGE(entryKey(key, math.MaxUint64))
	}
	return found, iter.Close()
}

// firstInTable is firstEntries for one table. It also sees entries that are deleted.
func (s scrubbing) firstInTable(path string) (_ firstIndexes, err error) {
	f, err := s.fs.Open(path)
	if err != nil {
		return nil, err
	}
	table, err := sstable.NewReader(f, sstable.ReaderOptions{}) // it closes the file
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, table.Close()) }()
	iter, err := table.NewIter(nil, []byte(entriesEnd))
	if err != nil {
		return nil, err
	}
	found := firstIndexes{}
	for at, _ := iter.First(); at != nil; {
		key, index, ok := parseEntryKey(at.UserKey)
		if ok {
			found[key] = index
			at, _ = iter.SeekGE(entryKey(key, math.MaxUint64), 0)
		} else {
			at, _ = iter.Next()
		}
	}
	return found, errors.Join(iter.Error(), iter.Close())
}

// tables returns the paths of the tables that the store uses. The caller keeps that open.
func (s scrubbing) tables() (paths []string, err error) {
	levels, err := s.db.SSTables()
	for _, table := range slices.Concat(levels...) {
		paths = append(paths, s.fs.PathJoin(s.storeDir, table.FileNum.String()+".sst"))
	}
	return paths, err
}

// rewriteTables compacts until it has read that no table in use has a dropped entry. No later table can
// get one then, because the journals are flushed. So it only remains to wait for the deletion of the others.
func (s scrubbing) rewriteTables(ctx context.Context) error {
	r := rewriting{scrubbing: s, read: map[string]firstIndexes{}}
	err := s.use(ctx, func() (err error) {
		r.atStart, err = s.firstEntries()
		return err
	})
	if err != nil {
		return err
	}
	var clean []string
	err = s.until(ctx, "compactions have not removed the dropped entries: try again", func() (left []string, err error) {
		var dropped map[replicaKey]droppedEntries
		err = s.use(ctx, func() (err error) {
			if clean, err = s.tables(); err != nil {
				return err
			}
			left, dropped, err = r.findDropped(ctx, clean)
			return err
		})
		if err != nil {
			return nil, err
		}
		return left, r.compact(ctx, dropped)
	})
	if err != nil {
		return err
	}
	all, err := s.storeFiles(".sst")
	if err != nil {
		return err
	}
	return s.awaitDeletion(ctx, slices.DeleteFunc(all, func(path string) bool { return slices.Contains(clean, path) }))
}

// rewriting is one call of rewriteTables.
type rewriting struct {
	scrubbing
	atStart firstIndexes            // entries that are dropped later may stay, or a busy host would never finish
	read    map[string]firstIndexes // by table
}

// droppedEntries are those of one replica that tables still have.
type droppedEntries struct {
	firsts []uint64 // one for each table
	end    uint64   // the index after them
}

// readTables reads those that are new and still in use. An iterator keeps the store from deleting one
// meanwhile, which it tries only once, and some systems refuse for an open file.
func (r rewriting) readTables(ctx context.Context, tables []string) (err error) {
	keeping := r.db.NewIter(nil)
	defer func() { err = errors.Join(err, keeping.Close()) }()
	kept, err := r.tables()
	if err != nil {
		return err
	}
	for _, path := range tables {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if r.read[path] != nil || !slices.Contains(kept, path) {
			continue
		}
		if r.read[path], err = r.firstInTable(path); err != nil {
			return &NotScrubbedError{[]string{path}, fmt.Errorf("it can't be read, so check the disk: %w", err)}
		}
	}
	return nil
}

// findDropped returns the tables that have dropped entries, or that were replaced before they could be read.
// The caller keeps the store open.
func (r rewriting) findDropped(ctx context.Context, tables []string) (left []string, dropped map[replicaKey]droppedEntries, err error) {
	if err := r.readTables(ctx, tables); err != nil {
		return nil, nil, err
	}
	now, err := r.firstEntries() // a log may have begun since the start
	if err != nil {
		return nil, nil, err
	}
	dropped = map[replicaKey]droppedEntries{}
	for _, path := range tables {
		clean := r.read[path] != nil
		for key, first := range r.read[path] {
			if end := min(r.atStart.first(key), now.first(key)); first < end {
				dropped[key] = droppedEntries{append(dropped[key].firsts, first), end}
				clean = false
			}
		}
		if !clean {
			left = append(left, path)
		}
	}
	return left, dropped, nil
}

// compact rewrites the tables with dropped entries.
func (r rewriting) compact(ctx context.Context, dropped map[replicaKey]droppedEntries) error {
	if len(dropped) == 0 {
		return nil
	}
	if err := r.use(ctx, func() error { return r.overlap(dropped) }); err != nil {
		return err
	}
	if err := r.flush(ctx); err != nil {
		return err
	}
	for key, entries := range dropped {
		err := r.use(ctx, func() error { return r.db.Compact(entryKey(key, 0), entryKey(key, entries.end), false) })
		if err != nil {
			return err
		}
	}
	return nil
}

// overlap deletes a key in each table with dropped entries, because the store would skip or only move a
// table that no newer one overlaps. The key is longer than that of any entry. The caller keeps the store open.
func (r rewriting) overlap(dropped map[replicaKey]droppedEntries) (err error) {
	batch := r.db.NewBatch()
	defer func() { err = errors.Join(err, batch.Close()) }()
	for key, entries := range dropped {
		for _, first := range entries.firsts {
			if err := batch.Delete(append(entryKey(key, first), 0), nil); err != nil {
				return err
			}
		}
	}
	return batch.Commit(pebble.Sync)
}
