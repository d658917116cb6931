package dedup

import (
	"iter"
	"slices"

	"lockstep/engine/keyspace"
	"lockstep/engine/record"
)

// These limits are part of the meaning of the log: all replicas must use the same.
const (
	// keyRetentionMillis is how long a client's key is retained by the retention clock,
	// unless the group's settings say otherwise: one day.
	keyRetentionMillis = 24 * 60 * 60 * 1000
	// keyBytes is the disk space for outcomes. If they need more, the oldest are dropped.
	keyBytes = 4 << 30
	// bucketsKept is the number of buckets in the retention period. With more buckets,
	// the retained period varies less, but each new client key costs more look-ups.
	bucketsKept = 8
	// maxClockStepMillis limits how far one entry advances the retention clock, so that a
	// wrong timestamp can't drop anything early.
	maxClockStepMillis = 1000
)

// bucket is a period of the retention clock whose outcomes are dropped together.
type bucket struct {
	id    uint32
	start int64  // retention clock at its creation, milliseconds
	bytes int64  // total size of its outcomes
	first uint64 // the lowest revision that an outcome in it can have
}

// Retention decides which outcomes are retained. It does not use tx.now but a clock of
// its own. Each entry advances that clock by the time since the previous entry, at most
// by a second. So a clock that jumps can only make keys live longer.
type Retention struct {
	clock      int64 // milliseconds
	lastStamp  int64 // timestamp of the last entry, Unix milliseconds
	ticked     int64 // see ticks.go
	keptSince  int64 // clock since which every outcome is retained
	buckets    []bucket
	configured int64 // milliseconds, from the group's settings; 0: keyRetentionMillis
}

// Clock returns the retention clock in milliseconds.
func (r *Retention) Clock() int64 { return r.clock }

// LastStamp returns the timestamp of the last entry that moved the clock; 0 if there was none.
func (r *Retention) LastStamp() int64 { return r.lastStamp }

// Configure sets how long clients' keys are retained, in milliseconds; 0 means a day.
func (r *Retention) Configure(millis int64) { r.configured = millis }

// Configured returns what Configure has set.
func (r *Retention) Configured() int64 { return r.configured }

// Span returns how long a client's key is retained, in milliseconds.
func (r *Retention) Span() int64 {
	if r.configured == 0 {
		return keyRetentionMillis
	}
	return r.configured
}

// LongestMillis returns about how long an outcome stays at most, because its bucket ends as a whole.
func (r *Retention) LongestMillis() int64 { return r.Span() + r.Span()/bucketsKept }

// Advance moves the clock at the beginning of an entry.
func (r *Retention) Advance(stamp int64) {
	if r.lastStamp != 0 {
		r.clock += min(max(stamp-r.lastStamp, 0), maxClockStepMillis)
	}
	r.lastStamp = stamp
}

// current returns the bucket for new outcomes.
func (r *Retention) current() *bucket { return &r.buckets[len(r.buckets)-1] }

// Bucket returns the number of the bucket for new outcomes. Other records can expire with it.
func (r *Retention) Bucket() uint32 { return r.current().id }

// Charge counts the bytes of a record that expires with the present bucket.
func (r *Retention) Charge(bytes int) { r.current().bytes += int64(bytes) }

// Buckets returns the numbers of the retained buckets, newest first.
func (r *Retention) Buckets() iter.Seq[uint32] {
	return func(yield func(uint32) bool) {
		for _, b := range slices.Backward(r.buckets) {
			if !yield(b.id) {
				return
			}
		}
	}
}

// Roll opens a new bucket, which begins with the revision next, if the present one is
// full or old enough. It returns the buckets to drop, oldest first, and whether it opened
// one.
func (r *Retention) Roll(next uint64) (dropped []uint32, rolled bool) {
	if len(r.buckets) == 0 {
		r.buckets = append(r.buckets, bucket{id: 1, start: r.clock, first: next})
	}
	now := r.current()
	if r.clock-now.start < r.Span()/bucketsKept && now.bytes < keyBytes/bucketsKept {
		return nil, false
	}
	r.buckets = append(r.buckets, bucket{id: now.id + 1, start: r.clock, first: next})
	var total int64
	for _, b := range r.buckets {
		total += b.bytes
	}
	for len(r.buckets) > 1 {
		oldest, end := r.buckets[0], r.buckets[1].start
		if r.clock-end < r.Span() && total <= keyBytes {
			break
		}
		total -= oldest.bytes
		r.keptSince = end
		dropped = append(dropped, oldest.id)
		r.buckets = r.buckets[1:]
	}
	return dropped, true
}

// Earliest returns the revision from which nothing has been dropped.
func (r *Retention) Earliest() uint64 {
	if len(r.buckets) == 0 {
		return 0
	}
	return r.buckets[0].first
}

// BeginAt sets the revision of the first outcome.
func (r *Retention) BeginAt(revision uint64) {
	if len(r.buckets) > 0 {
		r.current().first = revision
	}
}

// Leap records that the revisions between two others are skipped, so that look-ups pass
// over them.
func (r *Retention) Leap(from, to uint64) {
	if len(r.buckets) == 0 {
		return
	}
	id := r.current().id
	r.buckets = append(r.buckets, bucket{id: id + 1, start: r.clock, first: from}, bucket{id: id + 2, start: r.clock, first: to})
}

// LeaptTo returns the revision at which the group went on after it skipped one, or 0 if it didn't,
// as far as that is still known. A Leap leaves an empty bucket that covers no time.
func (r *Retention) LeaptTo(revision uint64) uint64 {
	for i, b := range r.buckets {
		if i+1 == len(r.buckets) || b.bytes > 0 || b.start != r.buckets[i+1].start {
			continue
		}
		if b.first <= revision && revision+1 < r.buckets[i+1].first {
			return r.buckets[i+1].first - 1
		}
	}
	return 0
}

// WindowMillis returns how far back outcomes are guaranteed to be retained.
func (r *Retention) WindowMillis() int64 {
	if r.keptSince == 0 {
		return r.Span()
	}
	return min(r.Span(), r.clock-r.keptSince)
}

// Append appends the stored form. It lacks the configured period, which belongs to the settings.
func (r *Retention) Append(dst []byte) []byte {
	dst = record.AppendNumbers(dst, uint64(r.clock), uint64(r.lastStamp), uint64(r.keptSince), uint64(len(r.buckets)))
	for _, b := range r.buckets {
		dst = record.AppendNumbers(dst, uint64(b.id), uint64(b.start), uint64(b.bytes), b.first)
	}
	return dst
}

// DecodeRetention reads what Append has written.
func DecodeRetention(d *record.Decoder) (r Retention) {
	number := func() int64 { return int64(d.UpTo(keyspace.MaxCounter)) }
	r.clock, r.lastStamp, r.keptSince = number(), number(), number()
	for range d.Count() {
		r.buckets = append(r.buckets, bucket{id: uint32(number()), start: number(), bytes: number(), first: uint64(number())})
	}
	return r
}
