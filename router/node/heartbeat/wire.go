package heartbeat

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"lockstep/engine/record"
	"lockstep/policy/supervision"
	"lockstep/router/node/clock"
)

const (
	// maxHears limits the members in a heartbeat, as a watch does.
	maxHears = 256
	// maxName limits the name of a node, in bytes.
	maxName = 255
	// maxReport limits a report. It is enough for a thousand groups.
	maxReport = 4 << 20
)

// A frame is
//
//	frame  = version:1 flags:1 boot:8 sequence stalled_us name count hearing* [clock] [report]
//	flags  = bit 0: a report follows; bit 1: the clock follows
//	clock  = the sender's own time:8, the agreed time as it sees it:8 (Unix nanoseconds), known
//	hearing = flags:1 name age_us
//	          bit 0: that node hears the receiver
//
// Numbers are varints. Texts are a varint length and the bytes. The report is the rest.
const wireVersion = 1

const (
	flagReport   = 1 << 0
	flagClock    = 1 << 1
	flagHearsYou = 1 << 0
)

// ErrFrame means that a frame is not a valid heartbeat.
var ErrFrame = errors.New("not a heartbeat")

// payload is the part of a heartbeat that isn't about other nodes.
type payload struct {
	clock  clock.Reading // the sender's view of the time; zero: none
	report []byte        // the sender's report; nil: it has not changed
}

// appendFrame appends a heartbeat.
func appendFrame(dst []byte, b *supervision.Beat, s payload) []byte {
	var flags byte
	if s.report != nil {
		flags |= flagReport
	}
	if !s.clock.Wall.IsZero() {
		flags |= flagClock
	}
	dst = append(dst, wireVersion, flags)
	dst = binary.LittleEndian.AppendUint64(dst, b.Boot)
	dst = binary.AppendUvarint(dst, b.Sequence)
	dst = appendSpan(dst, b.Stalled)
	dst = record.AppendTexts(dst, b.From)
	dst = binary.AppendUvarint(dst, uint64(len(b.Hears)))
	for _, h := range b.Hears {
		var flags byte
		if h.HearsYou {
			flags = flagHearsYou
		}
		dst = appendSpan(record.AppendTexts(append(dst, flags), h.Node), h.Age)
	}
	if !s.clock.Wall.IsZero() {
		dst = binary.LittleEndian.AppendUint64(dst, uint64(s.clock.Wall.UnixNano()))
		dst = binary.LittleEndian.AppendUint64(dst, uint64(s.clock.Agreed.UnixNano()))
		dst = binary.AppendUvarint(dst, uint64(s.clock.Known))
	}
	return append(dst, s.report...)
}

func appendSpan(dst []byte, d time.Duration) []byte {
	return binary.AppendUvarint(dst, uint64(max(d, 0)/time.Microsecond))
}

// decodeFrame reads a heartbeat. The report refers to the bytes of src. It allocates no more than
// in proportion to src.
func decodeFrame(src []byte, b *supervision.Beat) (s payload, err error) {
	d := decoder{record.NewDecoder(src)}
	version, flags := d.Byte(), d.Byte()
	*b = supervision.Beat{Boot: d.fixed(), Sequence: d.Number(), Stalled: d.span(), From: d.TextUpTo(maxName)}
	count := d.Number()
	if version != wireVersion || flags&^(flagReport|flagClock) != 0 || count > maxHears || count > uint64(len(d.Rest())) {
		return payload{}, fmt.Errorf("%w: its head", ErrFrame)
	}
	for range count {
		flags := d.Byte()
		b.Hears = append(b.Hears, supervision.Hearing{Node: d.TextUpTo(maxName), Age: d.span(), HearsYou: flags&flagHearsYou != 0})
		if flags&^flagHearsYou != 0 {
			d.Fail()
		}
	}
	if flags&flagClock != 0 {
		s.clock = clock.Reading{Wall: time.Unix(0, int64(d.fixed())), Agreed: time.Unix(0, int64(d.fixed())), Known: int(d.UpTo(maxHears + 1))}
	}
	switch {
	case d.Failed() || b.From == "" || b.Boot == 0:
		return payload{}, fmt.Errorf("%w: its fields", ErrFrame)
	case flags&flagReport == 0 && len(d.Rest()) > 0, len(d.Rest()) > maxReport:
		return payload{}, fmt.Errorf("%w: %d bytes after it", ErrFrame, len(d.Rest()))
	case flags&flagReport == 0:
		return s, nil
	}
	s.report = d.Fixed(len(d.Rest()))
	return s, nil
}

// decoder adds the kinds of fields that only heartbeats have.
type decoder struct{ record.Decoder }

func (d *decoder) fixed() uint64 {
	var b [8]byte
	copy(b[:], d.Fixed(len(b)))
	return binary.LittleEndian.Uint64(b[:])
}

// span reads a duration of at most a year.
func (d *decoder) span() time.Duration {
	return time.Duration(d.UpTo(uint64(366*24*time.Hour/time.Microsecond))) * time.Microsecond
}
