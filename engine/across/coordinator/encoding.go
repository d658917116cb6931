package coordinator

import (
	"encoding/binary"
	"errors"
)

// ErrCorrupt reports that bytes are not a record.
var ErrCorrupt = errors.New("the record of a transaction across groups is corrupt")

// The first byte of a record has its status and these flags.
const (
	statusMask   = 3
	flagFinished = 4
	flagFailure  = 8
)

// Encode returns the stored form.
func (r *Record) Encode() []byte {
	head := byte(r.Status)
	if r.Finished {
		head |= flagFinished
	}
	if r.Failure != nil {
		head |= flagFailure
	}
	b := append(make([]byte, 0, r.Size()), head)
	b = appendTexts(b, r.ID.Key, r.ID.Caller, r.Attempt, r.Coordinator.Name)
	b = appendTexts(b, r.Fingerprint[:])
	b = appendNumbers(b, r.Coordinator.Shard, r.Revision, r.Incarnation, uint64(r.SinceMillis), uint64(r.DeadlineMillis), uint64(len(r.Parts)))
	for i := range r.Parts {
		p := &r.Parts[i]
		b = appendTexts(appendTexts(b, p.Group.Name, p.As), p.Document, p.Result)
		b = appendNumbers(b, p.Group.Shard, p.PreparedAt, p.Revision)
	}
	if f := r.Failure; f != nil {
		b = appendTexts(appendNumbers(b, uint64(f.Part+1)), f.Code, f.Step, f.Message)
	}
	return b
}

// Decode reads a record. Its documents and results refer to src.
func Decode(src []byte) (*Record, error) {
	d := decoder{src: src}
	head := d.upTo(statusMask | flagFinished | flagFailure)
	r := &Record{Status: Status(head & statusMask), Finished: head&flagFinished != 0}
	r.ID.Key, r.ID.Caller, r.Attempt, r.Coordinator.Name = d.text(), d.text(), d.text(), d.text()
	copy(r.Fingerprint[:], d.bytes())
	r.Coordinator.Shard, r.Revision, r.Incarnation = d.number(), d.number(), d.number()
	r.SinceMillis, r.DeadlineMillis = int64(d.number()), int64(d.number())
	r.Parts = make([]Part, d.upTo(MaxParts))
	for i := range r.Parts {
		p := &r.Parts[i]
		p.Group.Name, p.As, p.Document, p.Result = d.text(), d.text(), d.bytes(), d.bytes()
		p.Group.Shard, p.PreparedAt, p.Revision = d.number(), d.number(), d.number()
	}
	if head&flagFailure != 0 {
		r.Failure = &Failure{Part: d.upTo(len(r.Parts)) - 1, Code: d.text(), Step: d.text(), Message: d.text()}
	}
	if d.bad || len(d.src) > 0 || r.ID.Key == "" {
		return nil, ErrCorrupt
	}
	return r, nil
}

func appendTexts[T string | []byte](dst []byte, texts ...T) []byte {
	for _, t := range texts {
		dst = append(binary.AppendUvarint(dst, uint64(len(t))), t...)
	}
	return dst
}

func appendNumbers(dst []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		dst = binary.AppendUvarint(dst, n)
	}
	return dst
}

// decoder returns zeros after an error.
type decoder struct {
	src []byte
	bad bool
}

func (d *decoder) fail() { d.src, d.bad = nil, true }

func (d *decoder) number() uint64 {
	v, n := binary.Uvarint(d.src)
	if n <= 0 {
		d.fail()
		return 0
	}
	d.src = d.src[n:]
	return v
}

func (d *decoder) upTo(limit int) int {
	n := d.number()
	if n > uint64(limit) {
		d.fail()
		return 0
	}
	return int(n)
}

func (d *decoder) bytes() (b []byte) {
	if n := d.number(); n > uint64(len(d.src)) {
		d.fail()
	} else if n > 0 {
		b, d.src = d.src[:n:n], d.src[n:]
	}
	return b
}

func (d *decoder) text() string { return string(d.bytes()) }
