package zone

import (
	"encoding/binary"
	"errors"
	"slices"
	"sort"
)

const (
	maxBytes         = 64 << 10 // the largest zone has 4 KiB
	maxOffsetSeconds = 26 * hourSeconds
	hourSeconds      = 60 * 60
	daySeconds       = 24 * hourSeconds
)

var errDamaged = errors.New("the rules of a time zone are damaged")

// Rules are the rules of one zone. They are immutable.
type Rules struct {
	Release string // of the IANA database, such as 2026f
	Data    []byte // TZif

	first      int32    // the offset before all changes
	changes    []change // ascending, each with another offset than the one before
	yearly     yearly   // zero if the clocks stay as they are
	yearlyFrom int64
}

type change struct {
	at     int64
	offset int32
}

// Offset returns how many seconds the zone's clocks are ahead of UTC at an instant.
func (r *Rules) Offset(unixSeconds int64) int32 {
	if r.yearly != (yearly{}) && unixSeconds >= r.yearlyFrom {
		return r.yearly.offset(unixSeconds)
	}
	if n := sort.Search(len(r.changes), func(i int) bool { return r.changes[i].at > unixSeconds }); n > 0 {
		return r.changes[n-1].offset
	}
	return r.first
}

// Same reports whether two rules have the same changes. Releases and abbreviations don't count.
func (r *Rules) Same(other *Rules) bool {
	return other != nil && r.first == other.first && r.yearly == other.yearly && r.yearlyFrom == other.yearlyFrom && slices.Equal(r.changes, other.changes)
}

// block is the part of a TZif file that has the changes with times of one width.
type block struct{ times, kinds, offsets, rest []byte }

// kindBytes is the size of a local time type, which begins with its offset.
const kindBytes = 6

func readBlock(data []byte, timeBytes int) (b block, ok bool) {
	const headerBytes = 44
	if len(data) < headerBytes || string(data[:4]) != "TZif" || data[4] < '2' {
		return b, false
	}
	count := func(i int) int { return int(min(binary.BigEndian.Uint32(data[20+4*i:]), maxBytes)) }
	leaps, changes, kinds := count(2), count(3), count(4)
	kindsAt := headerBytes + changes*timeBytes
	offsetsAt := kindsAt + changes
	namesAt := offsetsAt + kinds*kindBytes
	end := namesAt + count(5) + count(1) + count(0)
	if leaps > 0 || kinds == 0 || end > len(data) {
		return b, false
	}
	return block{data[headerBytes:kindsAt], data[kindsAt:offsetsAt], data[offsetsAt:namesAt], data[end:]}, true
}

// Parse reads TZif of version 2 or later, without leap seconds.
func Parse(release string, data []byte) (*Rules, error) {
	narrow, _ := readBlock(data, 4)
	b, ok := readBlock(narrow.rest, 8)
	if !ok || len(data) > maxBytes {
		return nil, errDamaged
	}
	var offsets []int32
	for kind := range slices.Chunk(b.offsets, kindBytes) {
		offsets = append(offsets, int32(binary.BigEndian.Uint32(kind)))
	}
	r := &Rules{Release: release, Data: slices.Clone(data), first: offsets[0]}
	last := change{-1 << 63, r.first}
	for i, kind := range b.kinds {
		at := int64(binary.BigEndian.Uint64(b.times[8*i:]))
		if int(kind) >= len(offsets) || at <= last.at {
			return nil, errDamaged
		}
		if offsets[kind] != last.offset {
			r.changes = append(r.changes, change{at, offsets[kind]})
		}
		last = change{at, offsets[kind]}
	}
	if r.yearly, ok = parseYearly(string(b.rest)); r.yearly != (yearly{}) {
		r.yearlyFrom = last.at
	}
	offsets = append(offsets, r.yearly.standard, r.yearly.summer)
	if !ok || slices.Min(offsets) < -maxOffsetSeconds || slices.Max(offsets) > maxOffsetSeconds {
		return nil, errDamaged
	}
	return r, nil
}
