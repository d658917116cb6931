package topic

import (
	"bytes"
	"cmp"
	"math"

	"lockstep/engine/record"
)

// never is the time until work that is not due at all.
const never = math.MaxInt64

// housekeep does the work that time brings. Consumers and the sweep have a budget each, so that
// neither starves the other.
func (l *log) housekeep() {
	consumers := l.consumers()
	l.tx.withBudget(func() {
		for _, c := range consumers {
			c.catchUp()
		}
	})
	l.tx.withBudget(func() {
		l.trim(l.firstNeeded(consumers))
		l.forgetIDs()
		l.collectGarbage()
		if l.sweepAtMillis = l.tx.NowMillis; !l.tx.spent() {
			l.sweepAtMillis += sweepMillis
		}
	})
}

// withBudget gives f a whole budget, whatever was spent before.
func (tx *txn) withBudget(f func()) {
	before := tx.cost
	tx.cost = 0
	f()
	tx.cost += before
}

// dueIn returns the milliseconds from the last entry until housekeep has work; negative if it is late.
func (l *log) dueIn() int64 {
	consumers := l.consumers()
	wait := max(l.sweepIn(l.firstNeeded(consumers)), l.sweepAtMillis-l.tx.NowMillis)
	for _, c := range consumers {
		if at, ok := c.leased.first(); ok {
			wait = min(wait, at.millis-l.leaseClock(), tickMillis)
		}
		if at, ok := c.delayed.first(); ok {
			wait = min(wait, at.millis-l.tx.NowMillis)
		}
	}
	return wait
}

// sweepIn returns the milliseconds until there is something to delete. Ids expire only when other
// entries or ticks move the clock, as those of transactions do.
func (l *log) sweepIn(needed uint64) int64 {
	const overdue = math.MinInt64
	if l.garbage.count > 0 || l.ids.due(l.idClock()-l.tx.KeepIDsMillis) {
		return overdue
	}
	if needed <= l.first {
		return never
	}
	switch oldest := l.segments(l.first, 1); {
	case oldest == nil || oldest[0].end() > needed:
	case !l.retains(&oldest[0]):
		return overdue
	case l.RetainMillis > 0 && !l.keepsOld(&oldest[0]):
		return oldest[0].timeMillis + l.RetainMillis - l.tx.NowMillis
	}
	return never
}

// firstNeeded returns the lowest offset that a consumer has not finished.
func (l *log) firstNeeded(consumers []*consumer) uint64 {
	needed := l.next
	for _, c := range consumers {
		needed = min(needed, c.cursor)
		if at, ok := c.pending.first(); ok {
			needed = min(needed, at.offset)
		}
	}
	return needed
}

// retains reports whether the topic's settings keep its oldest segment.
func (l *log) retains(oldest *segment) bool {
	newer := l.bytes - oldest.bytes
	return l.Retains(l.tx.NowMillis-oldest.timeMillis, newer) || l.Retains(0, newer) && l.keepsOld(oldest)
}

// keepsOld reports whether the oldest segment stays in spite of its age, so that the messages of an
// old backup can be read. That never fills more than half of the topic, or appends would fail.
func (l *log) keepsOld(oldest *segment) bool {
	if l.tx.Paused == nil || l.bytes-oldest.bytes >= l.MaxBytes/2 {
		return false
	}
	paused, err := l.tx.Paused()
	l.tx.err = cmp.Or(l.tx.err, err)
	return paused
}

// trim deletes the segments that neither retention nor a consumer needs.
func (l *log) trim(needed uint64) {
	for ahead := 1; l.first < needed && !l.tx.spent(); ahead = min(8*ahead, MaxBatch) {
		for _, s := range l.segments(l.first, ahead) {
			if s.end() > needed || l.retains(&s) {
				return
			}
			for i := range s.messages {
				if m := &s.messages[i]; m.Dead != nil && !l.tx.Safe {
					l.expireLetter(m)
				}
			}
			l.tx.delete(numbered(l.messages, s.end()-1))
			l.first, l.trimmedRevision, l.bytes = s.end(), s.revision, l.bytes-s.bytes
		}
	}
}

func (l *log) forgetIDs() {
	for at := range l.ids.drain(l.idClock() - l.tx.KeepIDsMillis) {
		var ids names
		l.tx.get(l.ids.key(at), &ids)
		for _, id := range ids {
			l.tx.delete(subkey(l.state, keyID, id))
		}
		l.ids.remove(at)
	}
}

// bookmark is the key from which on an area still has records.
type bookmark struct{ key []byte }

func (b *bookmark) fields(c *record.Codec) { record.Texts(c, &b.key) }

// discard leaves an area to housekeeping, because it may have millions of records. It has none
// if its main queue is empty.
func (l *log) discard(area uint64, main *queue) {
	if main.count > 0 {
		l.garbage.add(place{offset: area}, &bookmark{l.areaPrefix(area)})
	}
}

func (l *log) collectGarbage() {
	for at := range l.garbage.drain(0) {
		var from bookmark
		var keys [][]byte
		l.tx.get(l.garbage.key(at), &from)
		done := true
		l.tx.scan(l.areaPrefix(at.offset), from.key, func(key, _ []byte) bool {
			keys = append(keys, bytes.Clone(key))
			done = l.tx.cost+setCost*uint64(len(keys)) < budget
			return done
		})
		for _, key := range keys {
			l.tx.delete(key)
		}
		if !done {
			l.tx.put(l.garbage.key(at), &bookmark{keys[len(keys)-1]})
			return
		}
		l.garbage.remove(at)
	}
}
