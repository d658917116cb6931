package feed

import (
	"encoding/binary"
	"fmt"
	"slices"

	"lockstep/engine/keyspace"
	"lockstep/engine/record"
)

// These limits are part of the meaning of the log: all replicas must use the same.
const (
	// keptMillis and keptBytes limit the age and size of the change feed, by the
	// retention clock. It is dropped in keptSegments pieces.
	keptMillis    = 60 * 60 * 1000
	keptBytes     = 1 << 30
	keptSegments  = 16
	segmentMillis = keptMillis / keptSegments
)

// LongestMillis is about how long a record stays at most, by the retention clock.
const LongestMillis = keptMillis + segmentMillis

// Retention decides which records of the change feed are retained: those of the last
// hour by the retention clock, and at most 1 GiB. It drops whole segments.
type Retention struct{ segments []segment }

type segment struct {
	first uint64 // lowest revision of its records
	start int64  // retention clock at its creation, milliseconds
	bytes int64
}

// Earliest returns the first revision whose record is retained; 0 if there is none.
func (r *Retention) Earliest() uint64 {
	if len(r.segments) == 0 {
		return 0
	}
	return r.segments[0].first
}

// HasUntil reports whether records up to a revision may be retained, apart from the one that has the time of the earliest revision.
func (r *Retention) HasUntil(revision uint64) bool {
	return slices.ContainsFunc(r.segments, func(s segment) bool { return s.first <= revision && s.bytes > 0 })
}

// add counts a record.
func (r *Retention) add(revision uint64, clock int64, size int) {
	if n := len(r.segments); n == 0 || r.segments[n-1].bytes >= keptBytes/keptSegments || clock-r.segments[n-1].start >= segmentMillis {
		r.segments = append(r.segments, segment{first: revision, start: clock})
	}
	r.segments[len(r.segments)-1].bytes += int64(size)
}

// Trim drops expired segments. It returns the first revision that is still retained, 0 if
// nothing was dropped.
func (r *Retention) Trim(clock int64) (before uint64) {
	var total int64
	for i := range r.segments {
		total += r.segments[i].bytes
	}
	for len(r.segments) > 1 && (clock-r.segments[1].start >= keptMillis || total > keptBytes) {
		total -= r.segments[0].bytes
		r.segments = r.segments[1:]
		before = r.segments[0].first
	}
	return before
}

// Tick is called when a tick has moved the clock on from a reading. It ends the last segment, which in a quiet
// group no later record would. next is the next revision.
func (r *Retention) Tick(reading, clock int64, next uint64) {
	if len(r.segments) == 0 {
		return
	}
	last := r.segments[len(r.segments)-1]
	for i := range r.segments {
		if r.segments[i].start > reading { // its predecessor may have ended a moment ago
			r.segments[i].start = clock
		}
	}
	if last.bytes > 0 && clock-last.start >= segmentMillis/2 {
		r.segments = append(r.segments, segment{first: next, start: clock})
	}
}

// TickWait returns the milliseconds after which a tick helps records to end. It is 0 if there are none.
func (r *Retention) TickWait() int64 {
	for _, s := range r.segments {
		if s.bytes > 0 {
			return segmentMillis
		}
	}
	return 0
}

// Append appends the stored form.
func (r *Retention) Append(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(r.segments)))
	for _, s := range r.segments {
		dst = record.AppendNumbers(dst, s.first, uint64(s.start), uint64(s.bytes))
	}
	return dst
}

// DecodeRetention reads what Append has written.
func DecodeRetention(d *record.Decoder) (r Retention) {
	number := func() int64 { return int64(d.UpTo(keyspace.MaxCounter)) }
	for range d.Count() {
		r.segments = append(r.segments, segment{first: uint64(number()), start: number(), bytes: number()})
	}
	return r
}

// Extent says which revisions a feed has.
type Extent struct {
	On    bool   // it has row changes; before that it has only messages
	Since uint64 // it has everything after this revision
	// GroupStart is the revision after which the group started. It is 0 unless the group reuses the
	// name of a deleted one.
	GroupStart uint64
}

// LoadExtent reads the extent of a store's feed.
func LoadExtent(r keyspace.Reader) (e Extent, err error) {
	raw, ok, err := r.Get(keyspace.FeedKey(), nil)
	switch {
	case err != nil || !ok:
		return e, err
	case len(raw) == 16:
		e.GroupStart = binary.BigEndian.Uint64(raw[8:])
	case len(raw) != 8:
		return e, fmt.Errorf("%w: extent of the change feed", keyspace.ErrCorrupt)
	}
	e.On, e.Since = true, binary.BigEndian.Uint64(raw)
	return e, nil
}

func (e *Extent) append(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint64(dst, e.Since)
	if e.GroupStart > 0 {
		dst = binary.BigEndian.AppendUint64(dst, e.GroupStart)
	}
	return dst
}
