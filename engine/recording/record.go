package recording

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"lockstep/engine/record"
)

// Kind is the kind of a record.
type Kind byte

// The kinds of records.
const (
	kindBegin    Kind = 1
	kindSnapshot Kind = 2
	KindEntry    Kind = 3 // an entry of the log
	KindDigest   Kind = 4 // digests of the replica that wrote the recording
	KindEnd      Kind = 5 // the recording is complete
	kindFailure  Kind = 6
)

const (
	magic        = "LSTPRECD"
	version      = 1
	headerBytes  = 20
	blockHead    = 12
	trailerBytes = 36

	flagSnapshot = 1 << 0
	flagGoesOn   = 1 << 1
	flagSettings = 1 << 2
	flagContent  = 1 << 0
)

// MagicBytes is the number of bytes that Recognize needs.
const MagicBytes = len(magic)

// Recognize reports whether a file that begins with head is a recording.
func Recognize(head []byte) bool { return string(head) == magic }

// ErrDamaged reports that a file is not a complete recording. The wrapping error says
// where and why.
var ErrDamaged = errors.New("the recording is damaged")

// ErrGivenUp reports that the writer could not complete the recording. The wrapping error
// says why.
var ErrGivenUp = errors.New("the node that wrote the recording gave up")

// Position is a position in a group's log.
type Position struct {
	Index      uint64 // of the last applied entry
	Revision   uint64
	TimeMillis int64  // the group's time, Unix milliseconds
	Schema     uint64 // version of the schema; 0: none
	Running    [32]byte
}

// Begin describes a recording and its start.
type Begin struct {
	Group       string
	Node        string // the node that wrote it
	Program     string // version of the program
	Language    uint64 // version of the language at From; 0: that of a new group
	TakenMillis int64  // by that node's clock, Unix milliseconds
	Snapshot    bool   // the state at From follows
	GoesOn      bool   // there is no state, because another recording leads to From; with neither flag, From is the start of the group
	From        Position
	// Settings is what the cluster's catalog says of the group, or empty. Only programs with format 8
	// can read a recording that has it.
	Settings string
}

// Digest has the digests of the writing replica after the entry Index.
type Digest struct {
	Index      uint64
	Revision   uint64
	TimeMillis int64
	Running    [32]byte // hash chain over writes and outcomes
	HasContent bool
	Content    [32]byte // digest of all data
}

// Record is one record after the state.
type Record struct {
	Kind   Kind
	Index  uint64 // KindEntry: its index in the log
	Cmd    []byte // KindEntry: the entry, valid until the next record is read
	Digest Digest // KindDigest
	// TakenMillis is when the recording was closed, by the writer's clock (KindEnd).
	TakenMillis int64
}

func (b *Begin) append(dst []byte) []byte {
	var flags byte
	if b.Snapshot {
		flags |= flagSnapshot
	}
	if b.GoesOn {
		flags |= flagGoesOn
	}
	if b.Settings != "" {
		flags |= flagSettings
	}
	dst = appendTime(append(dst, flags), b.TakenMillis)
	for _, s := range [...]string{b.Group, b.Node, b.Program} {
		s = s[:min(len(s), maxTextBytes)]
		dst = append(binary.AppendUvarint(dst, uint64(len(s))), s...)
	}
	dst = binary.AppendUvarint(dst, b.Language)
	dst = binary.AppendUvarint(dst, b.From.Index)
	dst = binary.AppendUvarint(dst, b.From.Revision)
	dst = appendTime(dst, b.From.TimeMillis)
	dst = binary.AppendUvarint(dst, b.From.Schema)
	if dst = append(dst, b.From.Running[:]...); b.Settings != "" {
		dst = record.AppendTexts(dst, b.Settings)
	}
	return dst
}

func (d *Digest) append(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, d.Index)
	dst = binary.AppendUvarint(dst, d.Revision)
	dst = appendTime(dst, d.TimeMillis)
	if !d.HasContent {
		return append(append(dst, 0), d.Running[:]...)
	}
	dst = append(append(dst, flagContent), d.Running[:]...)
	return append(dst, d.Content[:]...)
}

// appendTime appends milliseconds. Times before 1970 become 1970.
func appendTime(dst []byte, millis int64) []byte {
	return binary.AppendUvarint(dst, uint64(max(millis, 0)))
}

// fields decodes the fields of a record and remembers the name of the first wrong one.
type fields struct {
	d   record.Decoder
	bad string
}

func newFields(src []byte) fields { return fields{d: record.NewStrictDecoder(src)} }

// check blames a field if the decoder has just failed.
func (f *fields) check(field string) {
	if f.bad == "" && f.d.Failed() {
		f.bad = field
	}
}

func (f *fields) upTo(most uint64, field string) uint64 {
	v := f.d.UpTo(most)
	f.check(field)
	return v
}

func (f *fields) number(field string) uint64 { return f.upTo(math.MaxUint64, field) }
func (f *fields) millis(field string) int64  { return int64(f.upTo(1<<62, field)) }

func (f *fields) hash(field string) (h [32]byte) {
	copy(h[:], f.d.Fixed(len(h)))
	f.check(field)
	return h
}

func (f *fields) text(field string) string {
	text := f.d.TextUpTo(maxTextBytes)
	f.check(field)
	return text
}

// end returns an error if the record was not valid.
func (f *fields) end(what string) error {
	if f.bad != "" {
		return fmt.Errorf("%w: the field %s of %s is wrong", ErrDamaged, f.bad, what)
	}
	if left := len(f.d.Rest()); left > 0 {
		return fmt.Errorf("%w: %d bytes are left over in %s", ErrDamaged, left, what)
	}
	return nil
}

func decodeBegin(src []byte) (b Begin, err error) {
	f := newFields(src)
	flags := f.upTo(flagSnapshot|flagGoesOn|flagSettings, "flags")
	b.Snapshot, b.GoesOn = flags&flagSnapshot != 0, flags&flagGoesOn != 0
	b.TakenMillis = f.millis("taken")
	b.Group, b.Node, b.Program = f.text("group"), f.text("node"), f.text("program")
	b.Language = f.number("language")
	b.From.Index, b.From.Revision = f.number("index"), f.number("revision")
	b.From.TimeMillis, b.From.Schema = f.millis("time"), f.number("schema")
	b.From.Running = f.hash("running")
	if flags&flagSettings != 0 {
		b.Settings = f.d.TextUpTo(maxRecordBytes)
		if f.check("settings"); f.bad == "" && b.Settings == "" {
			f.bad = "settings"
		}
	}
	if f.bad == "" && (!b.Snapshot && !b.GoesOn && b.From != (Position{}) || b.Snapshot && b.GoesOn) {
		f.bad = "position"
	}
	return b, f.end("its beginning")
}

func decodeDigest(src []byte) (d Digest, err error) {
	f := newFields(src)
	d.Index, d.Revision, d.TimeMillis = f.number("index"), f.number("revision"), f.millis("time")
	d.HasContent = f.upTo(flagContent, "flags")&flagContent != 0
	d.Running = f.hash("running")
	if d.HasContent {
		d.Content = f.hash("content")
	}
	return d, f.end("a digest")
}
