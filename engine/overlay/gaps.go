package overlay

import (
	"bytes"
	"slices"
	"strings"

	"lockstep/engine/keyspace"
)

// gapSteps is the number of deleted keys from which on a scan remembers a gap, about 50
// µs of work. maxGaps is the number of gaps that are remembered.
const (
	gapSteps = 256
	maxGaps  = 64
)

// gaps remembers key ranges of the store in which a scan found only deleted keys. Until
// the store has compacted them, each scan would have to pass over them again. That takes
// time, and because it differs between replicas, it can't be added to the cost of a
// transaction. Gaps affect only the speed of scans, never their results.
type gaps struct {
	list []gap // ascending and disjoint
	// steps is the number of deleted keys from which on a gap is remembered.
	steps int
}

// gap means that the store has no key from low, inclusive, to high, exclusive.
type gap struct{ low, high string }

// at finds the gap that contains a key.
func (g *gaps) at(key string) (gap, bool) {
	if len(g.list) == 0 {
		return gap{}, false
	}
	i, found := slices.BinarySearchFunc(g.list, key, func(x gap, key string) int { return strings.Compare(x.low, key) })
	if !found {
		i--
	}
	if i < 0 || key >= g.list[i].high {
		return gap{}, false
	}
	return g.list[i], true
}

// before finds the gap that ends at a key or contains it.
func (g *gaps) before(key string) (gap, bool) {
	if len(g.list) == 0 {
		return gap{}, false
	}
	i, _ := slices.BinarySearchFunc(g.list, key, func(x gap, key string) int { return strings.Compare(x.low, key) })
	if i--; i < 0 || key > g.list[i].high {
		return gap{}, false
	}
	return g.list[i], true
}

// found adds a gap and merges it with those that it touches.
func (g *gaps) found(low, high string) {
	if low >= high {
		return
	}
	first := 0
	for first < len(g.list) && g.list[first].high < low {
		first++
	}
	last := first
	for ; last < len(g.list) && g.list[last].low <= high; last++ {
		low, high = min(low, g.list[last].low), max(high, g.list[last].high)
	}
	g.list = slices.Replace(g.list, first, last, gap{low, high})
	if len(g.list) > maxGaps {
		g.list = slices.Delete(g.list, 0, 1)
	}
}

// written removes a key from the gaps because the store is about to have it.
func (g *gaps) written(key string) {
	if len(g.list) == 0 {
		return
	}
	x, in := g.at(key)
	if !in {
		return
	}
	i := slices.Index(g.list, x)
	var rest []gap
	if x.low < key {
		rest = append(rest, gap{x.low, key})
	}
	if after := key + "\x00"; after < x.high {
		rest = append(rest, gap{after, x.high})
	}
	g.list = slices.Replace(g.list, i, i+1, rest...)
}

// walk iterates over a range of the store in one direction, skips known gaps and records
// new ones.
type walk struct {
	it        keyspace.Iterator
	desc      bool
	low, high string
	gaps      *gaps
	skipped   int
	ok        bool
}

// iterators opens those of scans. Within an item, each scan passes its own to the next, which is several times cheaper.
type iterators struct {
	sharing bool
	spare   keyspace.Iterator
}

func (its *iterators) open(r keyspace.Reader, low, high []byte) keyspace.Iterator {
	if it, ok := its.spare.(interface{ SetBounds(low, high []byte) bool }); ok && bytes.Compare(low, high) < 0 && it.SetBounds(low, high) {
		defer func() { its.spare = nil }()
		return its.spare
	}
	return r.NewIter(low, high)
}

// close returns the first error.
func (its *iterators) close(it keyspace.Iterator, err error) error {
	if !its.sharing || err != nil {
		return keyspace.Close(it, err)
	}
	if it, its.spare = its.spare, it; it != nil {
		return it.Close()
	}
	return nil
}

// ShareIterators lets scans share an iterator until EndSharing. The store must not change meanwhile.
func (o *Overlay) ShareIterators() { o.iterators.sharing = true }

// EndSharing frees what scans have left open.
func (o *Overlay) EndSharing() {
	if it := o.iterators.spare; it != nil {
		_ = it.Close() // its scan has returned its error
	}
	o.iterators = iterators{}
}

// newWalk starts at the first key of a range, or at the last if desc is set. Close its
// iterator with o.iterators.
func (o *Overlay) newWalk(low, high []byte, desc bool) *walk {
	g := &o.gaps
	w := &walk{desc: desc, low: string(low), high: string(high), gaps: g}
	if x, in := g.at(w.low); in {
		w.low = min(x.high, w.high)
	}
	if x, in := g.before(w.high); in {
		w.high = max(x.low, w.low)
	}
	w.it = o.iterators.open(o.store, []byte(w.low), []byte(w.high))
	if w.skipped = w.it.Skipped(); w.low >= w.high {
		return w
	}
	if desc {
		w.ok = w.it.Last()
		w.note(w.high)
	} else {
		w.ok = w.it.First()
		w.note(w.low)
	}
	return w
}

// note records a gap between a key and the present one if the iterator passed over many
// deleted keys to get here.
func (w *walk) note(from string) {
	skipped := w.it.Skipped()
	passed := skipped - w.skipped
	w.skipped = skipped
	if passed < w.gaps.steps || w.it.Err() != nil {
		return
	}
	switch {
	case w.desc && w.ok:
		w.gaps.found(string(w.it.Key())+"\x00", from)
	case w.desc:
		w.gaps.found(w.low, from)
	case w.ok:
		w.gaps.found(from, string(w.it.Key()))
	default:
		w.gaps.found(from, w.high)
	}
}

func (w *walk) next() {
	if w.desc {
		from := string(w.it.Key())
		if x, in := w.gaps.before(from); in {
			w.ok = w.it.SeekLT([]byte(x.low))
			from = x.low
		} else {
			w.ok = w.it.Prev()
		}
		w.note(from)
		return
	}
	from := string(w.it.Key()) + "\x00"
	if x, in := w.gaps.at(from); in {
		w.ok = w.it.SeekGE([]byte(x.high))
		from = x.high
	} else {
		w.ok = w.it.Next()
	}
	w.note(from)
}

// SetGapSteps sets how many deleted keys a scan must pass before it remembers a gap. Tests lower it to
// get many gaps.
func (o *Overlay) SetGapSteps(n int) { o.gaps.steps = n }

// Remembered returns the number of cached rows and of known gaps.
func (o *Overlay) Remembered() (rows, gaps int) { return o.count, len(o.gaps.list) }
