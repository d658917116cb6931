package engine

import (
	"encoding/binary"
	"fmt"

	"lockstep/engine/record"
)

// These limits are part of the meaning of the log: all replicas must use the same.
const (
	// feedMillis and feedBytes limit the age and size of the change feed, by the
	// retention clock. It is dropped in feedSegments pieces.
	feedMillis   = 60 * 60 * 1000
	feedBytes    = 1 << 30
	feedSegments = 16
)

// feedRetention decides which records of the change feed are retained: those of the last
// hour by the retention clock, and at most 1 GiB. It drops whole segments.
type feedRetention struct{ segments []feedSegment }

type feedSegment struct {
	first uint64 // lowest revision of its records
	start int64  // retention clock at its creation, milliseconds
	bytes int64
}

// earliest returns the first revision whose record is retained; 0 if there is none.
func (r *feedRetention) earliest() uint64 {
	if len(r.segments) == 0 {
		return 0
	}
	return r.segments[0].first
}

// add counts a record.
func (r *feedRetention) add(revision uint64, clock int64, size int) {
	if n := len(r.segments); n == 0 || r.segments[n-1].bytes >= feedBytes/feedSegments || clock-r.segments[n-1].start >= feedMillis/feedSegments {
		r.segments = append(r.segments, feedSegment{first: revision, start: clock})
	}
	r.segments[len(r.segments)-1].bytes += int64(size)
}

// trim drops expired segments. It returns the first revision that is still retained, 0 if
// nothing was dropped.
func (r *feedRetention) trim(clock int64) (before uint64) {
	var total int64
	for i := range r.segments {
		total += r.segments[i].bytes
	}
	for len(r.segments) > 1 && (clock-r.segments[1].start >= feedMillis || total > feedBytes) {
		total -= r.segments[0].bytes
		r.segments = r.segments[1:]
		before = r.segments[0].first
	}
	return before
}

// append appends the stored form.
func (r *feedRetention) append(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(r.segments)))
	for _, s := range r.segments {
		dst = record.AppendNumbers(dst, s.first, uint64(s.start), uint64(s.bytes))
	}
	return dst
}

// decodeFeedRetention reads what append has written.
func decodeFeedRetention(d *record.Decoder) (r feedRetention) {
	number := func() int64 { return int64(d.UpTo(maxCounter)) }
	for range d.Count() {
		r.segments = append(r.segments, feedSegment{first: uint64(number()), start: number(), bytes: number()})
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
func LoadExtent(r Reader) (e Extent, err error) {
	raw, ok, err := r.Get(feedKey(), nil)
	switch {
	case err != nil || !ok:
		return e, err
	case len(raw) == 16:
		e.GroupStart = binary.BigEndian.Uint64(raw[8:])
	case len(raw) != 8:
		return e, fmt.Errorf("%w: since when the feed tells of rows", errState)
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
