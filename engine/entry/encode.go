package entry

import (
	"encoding/binary"
	"errors"
)

const (
	flagKeyed    = 1 << 0
	flagInline   = 1 << 1
	flagCalled   = 1 << 2
	flagRestores = 1 << 3
)

const (
	flagContent = 1 << 0
	flagChosen  = 1 << 1
)

// flagPurge follows the other fields of a Restore, and is absent otherwise.
const flagPurge = 1

// flagForgetsIDs follows the other fields of Settings, and is absent otherwise.
const flagForgetsIDs = 1

func AppendBatch(dst []byte, b *Batch) []byte {
	for i := range b.Items {
		b.Called = b.Called || b.Items[i].ID.Caller != ""
	}
	dst = AppendBatchHeader(dst, b, len(b.Items))
	for i := range b.Items {
		dst = AppendItem(dst, &b.Items[i])
	}
	return dst
}

// AppendBatchHeader appends a batch without its items. Exactly count items must follow,
// in the form of AppendItem. So a sequencer can use encoded items without decoding them.
func AppendBatchHeader(dst []byte, b *Batch, count int) []byte {
	kind := KindBatch
	if b.Called {
		kind = KindCalls
	}
	dst = appendOrigin(append(dst, Version, byte(kind)), b.Origin, b.TimeMillis)
	dst = append(dst, b.Seed[:]...)
	dst = binary.AppendUvarint(dst, b.SchemaVersion)
	return binary.AppendUvarint(dst, uint64(count))
}

// AppendItem appends one transaction. Routers also send transactions to each other in
// this form.
func AppendItem(dst []byte, it *Item) []byte {
	var flags byte
	if it.ID.Key != "" {
		flags |= flagKeyed
	}
	if it.Proc < 0 {
		flags |= flagInline
	}
	if it.ID.Caller != "" {
		flags |= flagCalled
	}
	if it.Restores {
		flags |= flagRestores
	}
	dst = append(dst, flags)
	if it.ID.Caller != "" {
		dst = appendText(appendText(dst, it.ID.Caller), it.Token)
	}
	if it.ID.Key != "" {
		dst = appendText(dst, it.ID.Key)
	} else {
		dst = binary.LittleEndian.AppendUint64(dst, it.ID.Session)
		dst = binary.AppendUvarint(dst, it.ID.Counter)
	}
	dst = append(dst, it.Fingerprint[:]...)
	if it.Proc < 0 {
		dst = appendBytes(dst, it.Source)
	} else {
		dst = binary.AppendUvarint(dst, uint64(it.Proc))
	}
	return appendBytes(dst, it.Params)
}

// Called reports whether an encoded item names its caller.
func Called(item []byte) bool { return len(item) > 0 && item[0]&flagCalled != 0 }

// Command is an entry other than a batch of transactions, such as a *Schema.
type Command interface {
	append(dst []byte) []byte
}

// Encode returns a command in the form for the log.
func Encode(c Command) []byte { return c.append(nil) }

func (s *Schema) append(dst []byte) []byte {
	dst = appendOrigin(append(dst, Version, byte(KindSchema)), s.Origin, s.TimeMillis)
	dst = binary.AppendUvarint(dst, s.IfMatch)
	dst = binary.AppendUvarint(dst, s.IfBegun)
	dst = appendBytes(dst, s.Document)
	if s.Language != 0 {
		dst = append(binary.AppendUvarint(dst, uint64(s.Language)), s.Seed[:]...)
	}
	if r := s.Restore; r.Name != "" {
		dst = binary.AppendUvarint(appendBytes(appendBytes(dst, []byte(r.Name)), []byte(r.As)), r.Revision)
		if r.Purge {
			dst = append(dst, flagPurge)
		}
	}
	return dst
}

func (b *Backfill) append(dst []byte) []byte {
	dst = appendOrigin(append(dst, Version, byte(KindBackfill)), b.Origin, b.TimeMillis)
	dst = binary.AppendUvarint(dst, b.Change)
	dst = binary.AppendUvarint(dst, b.Step)
	return binary.AppendUvarint(dst, b.Rows)
}

func (f *Finish) append(dst []byte) []byte {
	dst = appendOrigin(append(dst, Version, byte(KindFinish)), f.Origin, f.TimeMillis)
	dst = binary.AppendUvarint(dst, f.Change)
	abandon := byte(0)
	if f.Abandon {
		abandon = 1
	}
	return append(dst, abandon)
}

func (c *Checkpoint) append(dst []byte) []byte {
	dst = appendOrigin(append(dst, Version, byte(KindCheckpoint)), c.Origin, c.TimeMillis)
	return append(binary.LittleEndian.AppendUint64(dst, c.ID), byte(c.Contents))
}

func (v *Verdict) append(dst []byte) []byte {
	dst = appendOrigin(append(dst, Version, byte(KindVerdict)), v.Origin, v.TimeMillis)
	dst = binary.LittleEndian.AppendUint64(dst, v.Checkpoint)
	dst = binary.AppendUvarint(dst, v.Revision)
	dst = append(dst, v.Running[:]...)
	var flags byte
	if v.HasContent {
		flags |= flagContent
	}
	if v.Chosen {
		flags |= flagChosen
	}
	dst = append(dst, flags)
	if v.HasContent {
		dst = append(dst, v.Content[:]...)
	}
	return appendReplicas(appendReplicas(dst, v.Agreed), v.Differed)
}

func appendReplicas(dst []byte, replicas []uint64) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(replicas)))
	for _, r := range replicas {
		dst = binary.AppendUvarint(dst, r)
	}
	return dst
}

func (l *Language) append(dst []byte) []byte {
	dst = appendOrigin(append(dst, Version, byte(KindLanguage)), l.Origin, l.TimeMillis)
	return binary.AppendUvarint(binary.AppendUvarint(dst, uint64(l.Version)), l.IfMatch)
}

func (a *Assign) append(dst []byte) []byte {
	dst = appendOrigin(append(dst, Version, byte(KindAssign)), a.Origin, a.TimeMillis)
	dst = appendText(dst, a.Task)
	dst = binary.AppendUvarint(binary.AppendUvarint(dst, a.Holder), a.Epoch)
	return appendText(append(dst, byte(a.Reason)), a.Text)
}

func (s *Settings) append(dst []byte) []byte {
	dst = appendOrigin(append(dst, Version, byte(KindSettings)), s.Origin, s.TimeMillis)
	dst = binary.AppendUvarint(binary.AppendUvarint(dst, s.Version), uint64(s.KeyRetentionMillis))
	if s.ForgetsIDs {
		dst = append(dst, flagForgetsIDs)
	}
	return dst
}

func (a *Access) append(dst []byte) []byte {
	dst = appendOrigin(append(dst, Version, byte(KindAccess)), a.Origin, a.TimeMillis)
	return appendBytes(binary.AppendUvarint(dst, a.Version), a.Table)
}

func (i *Incarnation) append(dst []byte) []byte {
	dst = appendOrigin(append(dst, Version, byte(KindIncarnation)), i.Origin, i.TimeMillis)
	return binary.AppendUvarint(dst, i.Number)
}

func (f *Feed) append(dst []byte) []byte {
	return appendOrigin(append(dst, Version, byte(KindFeed)), f.Origin, f.TimeMillis)
}

func (f *Format) append(dst []byte) []byte {
	dst = appendOrigin(append(dst, Version, byte(KindFormat)), f.Origin, f.TimeMillis)
	return binary.AppendUvarint(dst, uint64(f.Version))
}

func (b *Begin) append(dst []byte) []byte {
	dst = appendOrigin(append(dst, Version, byte(KindBegin)), b.Origin, b.TimeMillis)
	return binary.AppendUvarint(binary.AppendUvarint(dst, b.Revision), b.Epoch)
}

func (t *Tick) append(dst []byte) []byte {
	dst = appendOrigin(append(dst, Version, byte(KindTick)), t.Origin, t.TimeMillis)
	return binary.AppendUvarint(binary.AppendUvarint(dst, uint64(t.ClockMillis)), uint64(t.Millis))
}

func (s *Skip) append(dst []byte) []byte {
	dst = appendOrigin(append(dst, Version, byte(KindSkip)), s.Origin, s.TimeMillis)
	return appendText(binary.AppendUvarint(binary.AppendUvarint(dst, s.Index), s.Item), s.Reason)
}

// Restamp appends a copy of an encoded entry with another origin and time, which the
// primary sets when it receives the entry. Batches are not supported.
func Restamp(dst, cmd []byte, o Origin, timeMillis int64) ([]byte, error) {
	var r Reader
	kind, err := r.Reset(cmd)
	if err != nil {
		return nil, err
	}
	if r.origin(); r.bad != nil || kind == KindBatch || kind == KindCalls {
		return nil, errors.Join(r.bad, ErrCorrupt)
	}
	return append(appendOrigin(append(dst, Version, byte(kind)), o, timeMillis), r.src...), nil
}

func appendOrigin(dst []byte, o Origin, timeMillis int64) []byte {
	dst = binary.LittleEndian.AppendUint64(dst, o.Proposer)
	dst = binary.AppendUvarint(dst, o.Sequence)
	return binary.AppendUvarint(dst, uint64(max(timeMillis, 0)))
}

func appendBytes(dst, b []byte) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(b))), b...)
}

func appendText(dst []byte, s string) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(s))), s...)
}
