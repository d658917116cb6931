package store

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/maphash"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

const (
	// stepBytes is the work between two pauses of a rewrite: a few milliseconds.
	stepBytes = 256 << 10
	// reportSteps is the number of steps between two estimates of the progress, which look at every table.
	reportSteps = 16

	// A pause lasts busyPauses times as long as the work before it while commits arrive, which leaves the
	// rewrite a quarter of a core. Otherwise it lasts quietPauses times, for readers and other stores.
	busyPauses  = 3
	quietPauses = 1
	// maxPause limits the pause after a step that has mostly waited for the disk.
	maxPause = 250 * time.Millisecond

	// A rewrite switches when the backlog is at most firstRestBytes. That doubles with each round, up to
	// maxRestBytes, whose flush makes commits wait some tenths of a second.
	firstRestBytes = 256 << 10
	maxRestBytes   = 16 << 20
	// maxSetbacks is the number of rounds that may fail to shrink the backlog by a tenth.
	maxSetbacks = 10

	// A rewrite gives up when less than reserveBytes are free, or one part in reserveShare of a small disk.
	// A full disk would stop every store and log on it.
	reserveBytes = 512 << 20
	reserveShare = 20
)

// build creates new contents that lack only the last few commits.
func (r *rewrite) build() (err error) {
	fs := &guardFS{FS: r.s.opt.FS, fail: r.rec.fail}
	if r.fresh, err = r.rec.begin(fs); err != nil {
		return err
	}
	seed := maphash.MakeSeed()
	written, err := r.copySnapshot(fs, seed)
	if err != nil {
		return err
	}
	if err := r.rec.ingest(); err != nil {
		return err
	}
	read, err := r.scan(newIter(r.fresh, r.fresh.db, nil, nil), seed, r.allBytes/2, func(_, _ []byte) error { return nil })
	if err != nil {
		return err
	}
	if read != written {
		return fmt.Errorf("%w: %s differs from what was written to it: check the disk and the memory", ErrIO, r.fresh.dir)
	}
	return r.catchUp()
}

// copySnapshot begins the backlog, and writes everything before it into tables. It returns the hash of that.
func (r *rewrite) copySnapshot(fs *guardFS, seed maphash.Seed) (uint64, error) {
	r.backlog = &backlog{fs: r.s.opt.FS, dir: r.rec.incoming()}
	r.old.write.mu.Lock()
	r.old.write.backlog = r.backlog
	snap := r.s.StreamSnapshot()
	r.old.write.mu.Unlock()
	defer snap.Close()

	if err := r.old.flushAndWait(); err != nil { // so that the iterator refers to files instead of memtables
		return 0, err
	}
	r.allBytes = 1 + r.bytesUpTo(bytes.Repeat([]byte{0xff}, MaxKeyBytes))
	r.report(0)
	r.rested = time.Now()
	sum, err := r.scan(snap.NewIter(nil, nil), seed, 0, func(key, value []byte) error {
		if err := r.rec.put(fs, key, value); err != nil {
			return diskError("write table in", r.rec.name, err)
		}
		return nil
	})
	if err != nil {
		return 0, err
	}
	return sum, r.rec.endTable()
}

// scan visits and hashes all keys and values, with pauses, and closes the iterator. It counts for half
// of the progress, from doneBytes on.
func (r *rewrite) scan(it *Iter, seed maphash.Seed, doneBytes int64, visit func(key, value []byte) error) (uint64, error) {
	defer it.Close()
	var hash maphash.Hash
	hash.SetSeed(seed)
	var lengths [8]byte
	size, steps := 0, 0
	for ok := it.First(); ok; ok = it.Next() {
		key, value := it.Key(), it.Value()
		binary.BigEndian.PutUint32(lengths[:4], uint32(len(key)))
		binary.BigEndian.PutUint32(lengths[4:], uint32(len(value)))
		hash.Write(lengths[:])
		hash.Write(key)
		hash.Write(value)
		if err := visit(key, value); err != nil {
			return 0, err
		}
		size += len(key) + len(value)
		if size < stepBytes {
			continue
		}
		size = 0
		steps++
		if steps%reportSteps == 0 {
			r.report(min(doneBytes+r.bytesUpTo(key)/2, r.allBytes-1))
		}
		if err := r.pause(); err != nil {
			return 0, err
		}
	}
	return hash.Sum64(), it.Err()
}

// bytesUpTo estimates the disk space of the old contents up to a key.
func (r *rewrite) bytesUpTo(key []byte) int64 {
	size, _ := r.old.db.EstimateDiskUsage([]byte{0}, key) // the copy meets the same error, and reports it
	return int64(size)
}

// obstacle returns the reason why the new contents must not be used, if there is one.
func (r *rewrite) obstacle() error {
	_, _, missing := r.backlog.size()
	return cmp.Or(r.cancelled(), r.old.fail.err(), r.rec.fail.err(), missing)
}

// mayGoOn is called before more is written.
func (r *rewrite) mayGoOn() error {
	disk, err := r.s.opt.FS.GetDiskUsage(r.s.opt.Dir)
	known := err == nil // a file system in memory has no size
	if known && disk.AvailBytes < min(reserveBytes, disk.TotalBytes/reserveShare) {
		return fmt.Errorf("%w: only %d MiB are left for %s, and a second copy of its %d MiB must fit: free some space",
			ErrDiskFull, disk.AvailBytes>>20, r.s.opt.Dir, r.allBytes>>20)
	}
	return r.obstacle()
}

// pause leaves the processor to clients, in proportion to the work since the last pause.
func (r *rewrite) pause() error {
	pauses := time.Duration(quietPauses)
	added, _, _ := r.backlog.size()
	if added > r.addedBytes {
		pauses = busyPauses
	}
	r.addedBytes = added
	end := time.Now().Add(min(time.Since(r.rested)*pauses, maxPause))
	if err := r.sendBacklog(end); err != nil {
		return err
	}
	if err := r.sleep(time.Until(end)); err != nil {
		return err
	}
	r.rested = time.Now()
	return r.mayGoOn()
}

// sendBacklog uses a pause to send the backlog's new files to the disk. It sends at least one. If syncs are
// slow, the others wait for the next pause.
func (r *rewrite) sendBacklog(end time.Time) error {
	for {
		sent, err := r.backlog.sendToDisk()
		if err != nil || !sent || time.Now().After(end) {
			return err
		}
	}
}

// catchUp replays the backlog in rounds, until the rest is small enough for commits to wait for it. Only
// the first round pauses, because the others must be faster than the clients. For that reason, the others don't
// send their files to the disk either.
func (r *rewrite) catchUp() error {
	pace := r.pause
	prepare := func() error {
		if err := pace(); err != nil {
			return err
		}
		return r.makeRoom()
	}
	allowed := int64(firstRestBytes)
	_, before, _ := r.backlog.size()
	for setbacks := 0; setbacks < maxSetbacks; {
		if err := r.replay(prepare); err != nil {
			return err
		}
		_, rest, err := r.backlog.size()
		if err != nil || rest <= allowed {
			return err
		}
		if rest > before-before/10 {
			setbacks++
		}
		pace = r.mayGoOn
		before = rest
		allowed = min(2*allowed, maxRestBytes)
	}
	return fmt.Errorf("%w: commits arrive faster than the rewrite can repeat them, and it is %d MiB behind: try again under less load", ErrBusy, before>>20)
}

// replay applies the present backlog to the new contents, and makes them durable. It calls prepare
// before each piece.
func (r *rewrite) replay(prepare func() error) error {
	_, waiting, err := r.backlog.size()
	if err != nil {
		return err
	}
	for waiting > 0 {
		if err := prepare(); err != nil {
			return err
		}
		piece, err := r.backlog.take()
		if err != nil {
			return err
		}
		waiting -= int64(len(piece))
		if err := r.apply(piece); err != nil {
			return diskError("commit", r.fresh.dir, err)
		}
	}
	return r.fresh.flushAndWait()
}

// apply commits a piece of the backlog. The new contents have no other user yet.
func (r *rewrite) apply(piece []byte) error {
	b := r.fresh.newBatch()
	defer b.Close()
	if err := b.SetRepr(piece); err != nil {
		return err
	}
	r.fresh.write.pending += len(piece) + int(b.Count())*entryOverheadBytes
	return r.fresh.db.Apply(b, pebble.NoSync)
}

// makeRoom is like that of a commit, but can be cancelled while it waits for compactions. It flushes
// a memtable that is half full, so that the next piece usually fits.
func (r *rewrite) makeRoom() error {
	c := r.fresh
	if c.write.pending < r.s.opt.MemTableBytes/2 {
		return nil
	}
	if err := c.wait(c.write.flushing); err != nil {
		return err
	}
	for c.compactionsLag() {
		if err := cmp.Or(r.sleep(l0PollInterval), c.fail.err()); err != nil {
			return err
		}
	}
	_, err := c.flush(false)
	return err
}
