package topic

import (
	"encoding/binary"
	"iter"

	"lockstep/engine/record"
)

// place orders the records of a queue. Queues by offset leave millis zero.
type place struct {
	millis int64
	offset uint64
}

func (p place) before(q place) bool {
	return p.millis < q.millis || p.millis == q.millis && p.offset < q.offset
}

// queue is a sorted set of records. Its owner stores its size and its first place. So readers need
// no scan to see what is due, and scans don't pass over the deleted keys at either end.
type queue struct {
	tx     *txn
	prefix []byte
	count  uint64
	head   place
	stale  bool // the first record was removed, so head is only a lower bound
}

func (q *queue) fields(c *record.Codec) {
	q.first()
	record.Numbers(c, &q.count, &q.head.offset)
	record.Numbers(c, &q.head.millis)
}

func (q *queue) bind(tx *txn, prefix []byte, kind byte) {
	q.tx, q.prefix = tx, subkey(prefix, kind, "")
}

func (q *queue) key(p place) []byte { return numbered(q.prefix, uint64(p.millis), p.offset) }

// add stores a record at a free place.
func (q *queue) add(p place, r storable) {
	if q.count == 0 || p.before(q.head) {
		q.head, q.stale = p, false
	}
	q.count++
	q.tx.put(q.key(p), r)
}

// remove deletes the record at a place, which must have one.
func (q *queue) remove(p place) {
	q.tx.delete(q.key(p))
	if q.count--; q.count == 0 {
		q.head, q.stale = place{}, false
	} else if p == q.head {
		q.head.offset++
		q.stale = true
	}
}

func (q *queue) first() (place, bool) {
	if q.stale {
		q.front(1)
	}
	return q.head, q.count > 0
}

// due reports whether the first place is not after a time.
func (q *queue) due(millis int64) bool {
	p, ok := q.first()
	return ok && p.millis <= millis
}

// front returns up to n of the first places; fewer if their records are large.
func (q *queue) front(n int) (places []place) {
	if q.count == 0 {
		return nil
	}
	size := 0
	q.tx.scan(q.prefix, q.key(q.head), func(key, raw []byte) bool {
		rest := key[len(q.prefix):]
		if !q.tx.expect(len(rest) == 16, key) {
			return false
		}
		places = append(places, place{int64(binary.BigEndian.Uint64(rest)), binary.BigEndian.Uint64(rest[8:])})
		size += len(raw)
		return uint64(len(places)) < min(uint64(n), q.count) && size < readAheadBytes
	})
	if q.tx.expect(len(places) > 0, q.prefix) {
		q.head, q.stale = places[0], false
	}
	return places
}

// drain yields the places up to a time while the budget lasts. The loop must remove each or end.
func (q *queue) drain(millis int64) iter.Seq[place] {
	return func(yield func(place) bool) {
		for n := 8; q.count > 0 && q.head.millis <= millis && !q.tx.spent(); n = min(2*n, MaxBatch) {
			for _, p := range q.front(n) {
				if p.millis > millis || q.tx.spent() || !yield(p) {
					return
				}
			}
		}
	}
}
