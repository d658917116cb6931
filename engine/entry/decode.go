package entry

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"unsafe"
)

// ErrCorrupt reports that bytes are not an entry of this format. The wrapped error names
// the field.
var ErrCorrupt = errors.New("entry is corrupt")

// ErrVersion reports that a newer program wrote the entry. This program can't execute it.
var ErrVersion = errors.New("entry has a version or kind that this program does not know")

// Reader decodes one entry. Its zero value is ready for Reset. Its results refer to the
// input.
type Reader struct {
	kind Kind
	src  []byte
	left int // items of a batch that were not read yet
	bad  error
}

// Reset starts to decode cmd and returns its kind.
func (r *Reader) Reset(cmd []byte) (Kind, error) {
	*r = Reader{}
	if len(cmd) > MaxBytes {
		return 0, fmt.Errorf("%w: %d bytes are more than the %d allowed", ErrCorrupt, len(cmd), MaxBytes)
	}
	if len(cmd) < 2 {
		return 0, fmt.Errorf("%w: it ends before its kind", ErrCorrupt)
	}
	kind := Kind(cmd[1])
	if cmd[0] != Version || !known(kind) {
		return 0, fmt.Errorf("%w: version %d, kind %d", ErrVersion, cmd[0], cmd[1])
	}
	r.kind, r.src = kind, cmd[2:]
	return kind, nil
}

func known(kind Kind) bool {
	switch kind {
	case KindBatch, KindSchema, KindCheckpoint, KindBackfill, KindFinish, KindVerdict, KindLanguage, KindAssign,
		KindSettings, KindIncarnation, KindAccess, KindCalls, KindSkip, KindFeed, KindFormat, KindBegin, KindTick:
		return true
	}
	return false
}

// Stamp returns the time of the entry in Unix milliseconds; 0 if it is corrupt.
// Afterwards, the reader needs a Reset.
func (r *Reader) Stamp() int64 {
	if _, at := r.origin(); r.bad == nil {
		return at
	}
	return 0
}

// Batch decodes the head of a batch. Items is nil; call Next for each item.
func (r *Reader) Batch() (Batch, error) {
	var b Batch
	b.Origin, b.TimeMillis = r.origin()
	copy(b.Seed[:], r.fixed(16, "seed"))
	b.SchemaVersion, b.Called = r.uvarint("schema version"), r.kind == KindCalls
	count := r.uvarint("count")
	if r.bad == nil && (count > MaxItems || count > uint64(len(r.src))) {
		r.fail("count")
	}
	if r.bad != nil {
		return Batch{}, r.bad
	}
	r.left = int(count)
	return b, nil
}

// Next decodes the next item of the batch into it. It returns false at the end or after
// an error, which Err returns.
func (r *Reader) Next(it *Item) bool {
	if r.bad != nil {
		return false
	}
	if r.left == 0 {
		r.end()
		return false
	}
	r.left--
	r.item(it)
	return r.bad == nil
}

// Err returns the first error, nil if the entry is valid so far.
func (r *Reader) Err() error { return r.bad }

func (r *Reader) Schema() (Schema, error) {
	var s Schema
	s.Origin, s.TimeMillis = r.origin()
	s.IfMatch = r.uvarint("if_match")
	s.IfBegun = r.uvarint("if_begun")
	s.Document = r.bytes(MaxBytes, "document")
	if len(s.Document) == 0 && len(r.src) > 0 {
		s.Restore = Restore{Name: string(r.bytes(MaxBytes, "restore")), As: string(r.bytes(MaxBytes, "as")), Revision: r.uvarint("revision")}
		s.Restore.Purge = len(r.src) > 0
		if s.Restore.Name == "" || s.Restore.Purge && r.byte("purge") != flagPurge {
			r.fail("restore")
		}
	} else if len(r.src) > 0 {
		s.Language = r.language()
		copy(s.Seed[:], r.fixed(len(s.Seed), "seed"))
	}
	r.end()
	return s, r.bad
}

func (r *Reader) Checkpoint() (Checkpoint, error) {
	var c Checkpoint
	c.Origin, c.TimeMillis = r.origin()
	if b := r.fixed(8, "id"); b != nil {
		c.ID = binary.LittleEndian.Uint64(b)
	}
	if c.Contents = Contents(r.byte("contents")); c.Contents > ContentsScrubbed {
		r.fail("contents")
	}
	r.end()
	return c, r.bad
}

func (r *Reader) Language() (Language, error) {
	var l Language
	l.Origin, l.TimeMillis = r.origin()
	l.Version, l.IfMatch = r.language(), r.uvarint("if_match")
	r.end()
	return l, r.bad
}

func (r *Reader) language() uint32 {
	v := r.uvarint("version")
	if r.bad == nil && (v == 0 || v > math.MaxUint32) {
		r.fail("version")
	}
	return uint32(v)
}

// Assign decodes an assignment, which does not refer to the input.
func (r *Reader) Assign() (Assign, error) {
	var a Assign
	a.Origin, a.TimeMillis = r.origin()
	a.Task = string(r.bytes(MaxTaskBytes, "task"))
	a.Holder = r.uvarint("holder")
	a.Epoch = r.uvarint("epoch")
	a.Reason = Reason(r.byte("reason"))
	a.Text = string(r.bytes(MaxReasonBytes, "text"))
	if r.bad == nil && (a.Task == "" || a.Epoch == 0 || a.Epoch > math.MaxInt64) {
		r.fail("task")
	}
	if r.bad == nil && (a.Reason < ReasonNormal || a.Reason > ReasonShutdown) {
		r.fail("reason")
	}
	r.end()
	return a, r.bad
}

// Access decodes an access table, which refers to the input.
func (r *Reader) Access() (Access, error) {
	var a Access
	a.Origin, a.TimeMillis = r.origin()
	a.Version = r.uvarint("version")
	if r.bad == nil && (a.Version == 0 || a.Version > math.MaxInt64) {
		r.fail("version")
	}
	a.Table = r.bytes(MaxAccessBytes, "table")
	r.end()
	return a, r.bad
}

func (r *Reader) Incarnation() (Incarnation, error) {
	var i Incarnation
	i.Origin, i.TimeMillis = r.origin()
	i.Number = r.uvarint("number")
	if r.bad == nil && (i.Number == 0 || i.Number > MaxIncarnations) {
		r.fail("number")
	}
	r.end()
	return i, r.bad
}

func (r *Reader) Feed() (Feed, error) {
	var f Feed
	f.Origin, f.TimeMillis = r.origin()
	r.end()
	return f, r.bad
}

func (r *Reader) Format() (Format, error) {
	var f Format
	f.Origin, f.TimeMillis = r.origin()
	v := r.uvarint("version")
	if r.bad == nil && (v == 0 || v > math.MaxUint32) {
		r.fail("version")
	}
	f.Version = uint32(v)
	r.end()
	return f, r.bad
}

func (r *Reader) Tick() (Tick, error) {
	var t Tick
	t.Origin, t.TimeMillis = r.origin()
	clock, millis := r.uvarint("clock"), r.uvarint("milliseconds")
	if r.bad == nil && max(clock, millis) > MaxTimeMillis {
		r.fail("clock")
	}
	t.ClockMillis, t.Millis = int64(clock), int64(millis)
	r.end()
	return t, r.bad
}

func (r *Reader) Begin() (Begin, error) {
	var b Begin
	b.Origin, b.TimeMillis = r.origin()
	b.Revision, b.Epoch = r.uvarint("revision"), r.uvarint("epoch")
	if r.bad == nil && max(b.Revision, b.Epoch) > MaxBegin {
		r.fail("revision")
	}
	r.end()
	return b, r.bad
}

func (r *Reader) Skip() (Skip, error) {
	var s Skip
	s.Origin, s.TimeMillis = r.origin()
	s.Index = r.uvarint("index")
	s.Item = r.uvarint("item")
	s.Reason = string(r.bytes(MaxReasonBytes, "reason"))
	if r.bad == nil && (s.Index == 0 || s.Item > MaxItems) {
		r.fail("item")
	}
	r.end()
	return s, r.bad
}

// Verdict decodes a verdict, which does not refer to the input.
func (r *Reader) Verdict() (Verdict, error) {
	var v Verdict
	v.Origin, v.TimeMillis = r.origin()
	if b := r.fixed(8, "checkpoint"); b != nil {
		v.Checkpoint = binary.LittleEndian.Uint64(b)
	}
	v.Revision = r.uvarint("revision")
	copy(v.Running[:], r.fixed(len(v.Running), "running digest"))
	flags := r.byte("flags")
	if flags&^(flagContent|flagChosen) != 0 {
		r.fail("flags")
	}
	v.HasContent, v.Chosen = flags&flagContent != 0, flags&flagChosen != 0
	if v.HasContent {
		copy(v.Content[:], r.fixed(len(v.Content), "content digest"))
	}
	v.Agreed = r.replicas("agreed")
	v.Differed = r.replicas("differed")
	r.end()
	return v, r.bad
}

func (r *Reader) replicas(field string) []uint64 {
	n := r.uvarint(field)
	if n > MaxCopies {
		r.fail(field)
	}
	if r.bad != nil || n == 0 {
		return nil
	}
	ids := make([]uint64, n)
	for i := range ids {
		ids[i] = r.uvarint(field)
	}
	return ids
}

func (r *Reader) Backfill() (Backfill, error) {
	var b Backfill
	b.Origin, b.TimeMillis = r.origin()
	b.Change, b.Step, b.Rows = r.uvarint("change"), r.uvarint("step"), r.uvarint("rows")
	r.end()
	return b, r.bad
}

func (r *Reader) Finish() (Finish, error) {
	var f Finish
	f.Origin, f.TimeMillis = r.origin()
	f.Change = r.uvarint("change")
	abandon := r.byte("abandon")
	if abandon > 1 {
		r.fail("abandon")
	}
	f.Abandon = abandon == 1
	r.end()
	return f, r.bad
}

// Check reports whether an entry is well formed, by decoding all of it.
func Check(cmd []byte) error {
	var r Reader
	kind, err := r.Reset(cmd)
	if err != nil {
		return err
	}
	switch kind {
	case KindSchema:
		_, err = r.Schema()
	case KindCheckpoint:
		_, err = r.Checkpoint()
	case KindLanguage:
		_, err = r.Language()
	case KindAssign:
		_, err = r.Assign()
	case KindSettings:
		_, err = r.Settings()
	case KindIncarnation:
		_, err = r.Incarnation()
	case KindFeed:
		_, err = r.Feed()
	case KindFormat:
		_, err = r.Format()
	case KindTick:
		_, err = r.Tick()
	case KindBegin:
		_, err = r.Begin()
	case KindSkip:
		_, err = r.Skip()
	case KindVerdict:
		_, err = r.Verdict()
	case KindBackfill:
		_, err = r.Backfill()
	case KindFinish:
		_, err = r.Finish()
	case KindAccess:
		_, err = r.Access()
	case KindBatch, KindCalls:
		if _, err = r.Batch(); err != nil {
			return err
		}
		var it Item
		for r.Next(&it) {
		}
		err = r.Err()
	}
	return err
}

// DecodeItem decodes the item at the start of src and returns the remaining bytes.
func DecodeItem(src []byte, it *Item) (rest []byte, err error) {
	r := Reader{kind: KindCalls, src: src}
	r.item(it)
	return r.src, r.bad
}

func (r *Reader) item(it *Item) {
	*it = Item{Proc: -1}
	flags := r.byte("flags")
	if flags&^(flagKeyed|flagInline|flagCalled|flagRestores) != 0 || flags&flagCalled != 0 && r.kind != KindCalls {
		r.fail("flags")
	}
	it.Restores = flags&flagRestores != 0
	if flags&flagCalled != 0 {
		it.ID.Caller, it.Token = r.text(MaxCallerBytes, "caller"), r.text(MaxUserTokenBytes, "token")
		if r.bad == nil && it.ID.Caller == "" {
			r.fail("caller")
		}
	}
	if flags&flagKeyed != 0 {
		it.ID.Key = r.text(MaxKeyBytes, "key")
		if r.bad == nil && it.ID.Key == "" {
			r.fail("key")
		}
	} else {
		if b := r.fixed(8, "session"); b != nil {
			it.ID.Session = binary.LittleEndian.Uint64(b)
		}
		it.ID.Counter = r.uvarint("counter")
		if r.bad == nil && (it.ID.Session == 0 || it.ID.Counter == 0) {
			r.fail("id")
		}
	}
	copy(it.Fingerprint[:], r.fixed(16, "fingerprint"))
	if flags&flagInline != 0 {
		it.Source = r.bytes(MaxItemBytes, "source")
	} else {
		proc := r.uvarint("procedure")
		if proc > math.MaxInt32 {
			r.fail("procedure")
		}
		it.Proc = int32(proc)
	}
	it.Params = r.bytes(MaxItemBytes, "params")
}

func (r *Reader) origin() (Origin, int64) {
	var o Origin
	if b := r.fixed(8, "proposer"); b != nil {
		o.Proposer = binary.LittleEndian.Uint64(b)
	}
	o.Sequence = r.uvarint("sequence")
	ms := r.uvarint("time")
	if ms > MaxTimeMillis {
		r.fail("time")
	}
	return o, int64(ms)
}

// MaxTimeMillis is the end of the year 9999, the last timestamp of the language.
const MaxTimeMillis = 253402300799999

func (r *Reader) byte(field string) byte {
	if b := r.fixed(1, field); b != nil {
		return b[0]
	}
	return 0
}

func (r *Reader) fixed(n int, field string) []byte {
	if r.bad != nil {
		return nil
	}
	if len(r.src) < n {
		r.fail(field)
		return nil
	}
	b := r.src[:n:n]
	r.src = r.src[n:]
	return b
}

func (r *Reader) uvarint(field string) uint64 {
	if r.bad != nil {
		return 0
	}
	v, n := binary.Uvarint(r.src)
	// Numbers must have their shortest form, so that an entry has only one encoding.
	if n <= 0 || (n > 1 && r.src[n-1] == 0) {
		r.fail(field)
		return 0
	}
	r.src = r.src[n:]
	return v
}

func (r *Reader) bytes(limit int, field string) []byte {
	n := r.uvarint(field)
	if r.bad == nil && n > uint64(limit) {
		r.fail(field)
	}
	if r.bad != nil {
		return nil
	}
	if n > uint64(len(r.src)) {
		r.fail(field)
		return nil
	}
	return r.fixed(int(n), field)
}

// text returns a string that refers to the input.
func (r *Reader) text(limit int, field string) string {
	b := r.bytes(limit, field)
	return unsafe.String(unsafe.SliceData(b), len(b))
}

func (r *Reader) end() {
	if r.bad == nil && len(r.src) > 0 {
		r.bad = fmt.Errorf("%w: %d bytes are left over", ErrCorrupt, len(r.src))
	}
}

func (r *Reader) fail(field string) {
	if r.bad == nil {
		r.bad = fmt.Errorf("%w: field %s", ErrCorrupt, field)
	}
}

// KindOf returns the kind of an encoded entry from its header; 0 if there is none.
func KindOf(cmd []byte) Kind {
	if len(cmd) < 2 {
		return 0
	}
	return Kind(cmd[1])
}
