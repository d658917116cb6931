package engine

import (
	"bytes"
	"crypto/sha256"
	"strings"

	"github.com/tidwall/btree"

	"lockstep/engine/keyspace"
)

const (
	// hiddenKeyBytes is about the memory for one key of the snapshot that a forecast hides.
	hiddenKeyBytes = 32
	// skipsBeforeFloor is how many hidden keys a scan passes before its range gets a floor.
	skipsBeforeFloor = 64
)

type keyDigest [12]byte

func digestOfKey(key []byte) keyDigest {
	sum := sha256.Sum256(key)
	return keyDigest(sum[:])
}

// forecastRows shows a snapshot with the changes of a Forecast. Unlike a draftReader, it is made for millions of deletes.
type forecastRows struct {
	snapshot keyspace.Reader
	hidden   map[keyDigest]bool // all changed keys; true for those of rows
	written  *btree.Map[string, []byte]
	bytes    int
	passed   func() // is called for each hidden key that a scan passes
	// floors has the first key that may be left in a range. A large cascade scans the same range again and again.
	floors map[string][]byte

	// These undo the changes since keep.
	newlyHidden []keyDigest
	kept        *btree.Map[string, []byte]
	keptBytes   int
}

func newForecastRows(snapshot keyspace.Reader, passed func()) *forecastRows {
	r := &forecastRows{snapshot: snapshot, hidden: map[keyDigest]bool{}, written: new(btree.Map[string, []byte]), floors: map[string][]byte{}, passed: passed}
	r.keep()
	return r
}

// set deletes the key if stored is nil.
func (r *forecastRows) set(key string, stored []byte) {
	digest := digestOfKey([]byte(key))
	if _, known := r.hidden[digest]; !known {
		r.hidden[digest] = key[0] == keyspace.Rows
		r.newlyHidden = append(r.newlyHidden, digest)
		r.bytes += hiddenKeyBytes
	}
	if stored == nil {
		r.written.Delete(key)
		return
	}
	r.written.Set(strings.Clone(key), bytes.Clone(stored)) // the overlay reuses the memory of both
	r.bytes += hiddenKeyBytes + len(key) + len(stored)
}

func (r *forecastRows) keep() {
	r.newlyHidden, r.kept, r.keptBytes = r.newlyHidden[:0], r.written.Copy(), r.bytes
}

func (r *forecastRows) undo() {
	for _, digest := range r.newlyHidden {
		delete(r.hidden, digest)
	}
	clear(r.floors)
	r.written, r.bytes = r.kept, r.keptBytes
	r.keep()
}

func (r *forecastRows) hides(key []byte) bool {
	_, hidden := r.hidden[digestOfKey(key)]
	return hidden
}

// deleted reports whether a key of the snapshot is gone.
func (r *forecastRows) deleted(key []byte) bool {
	_, written := r.written.Get(string(key))
	return !written && r.hides(key)
}

func (r *forecastRows) Get(key, dst []byte) ([]byte, bool, error) {
	if !r.hides(key) {
		return r.snapshot.Get(key, dst)
	}
	stored, exists := r.written.Get(string(key))
	return append(dst[:0], stored...), exists, nil
}

func (r *forecastRows) NewIter(lower, upper []byte) keyspace.Iterator {
	written := newWrittenIter(r.written, lower, upper)
	start, skips := string(lower), 0
	keeps := func(key, _ []byte) (bool, error) {
		if !r.hides(key) {
			return true, nil
		}
		r.passed()
		skips++
		if skips == skipsBeforeFloor && r.floors[start] == nil {
			r.floors[start] = []byte(start)
		}
		return false, nil
	}
	floor, err := r.raiseFloor(lower, upper)
	return &mergedIter{present: r.snapshot.NewIter(floor, upper), replaced: written, keeps: keeps, poll: func() error { return nil }, err: err}
}

// raiseFloor returns where a scan of the snapshot may begin.
func (r *forecastRows) raiseFloor(lower, upper []byte) ([]byte, error) {
	floor := r.floors[string(lower)]
	if floor == nil || bytes.Compare(floor, upper) >= 0 {
		return lower, nil
	}
	it := r.snapshot.NewIter(floor, upper)
	for ok := it.First(); ok && r.hides(it.Key()); ok = it.Next() {
		r.passed()
		floor = bytes.Clone(it.Key())
	}
	r.floors[string(lower)] = floor
	return floor, keyspace.Close(it, it.Err())
}
