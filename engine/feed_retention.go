package engine

import (
	"encoding/binary"

	"lockstep/engine/record"
)

// feedRetention decides which records of the change feed are retained: those of the last
// hour by the retention clock, and at most 1 GiB. It drops whole segments.
type feedRetention struct{ segments []feedSegment }

type feedSegment struct {
	first uint64 // lowest revision of its records
	start int64  // retention clock at its creation, milliseconds
	bytes int64
}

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
