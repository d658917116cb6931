package coordinator

import (
	"errors"

	"lockstep/engine/record"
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
	b = record.AppendTexts(b, r.ID.Key, r.ID.Caller, r.Attempt, r.Coordinator.Name)
	b = record.AppendTexts(b, r.Fingerprint[:])
	b = record.AppendNumbers(b, r.Coordinator.Shard, r.Revision, r.Incarnation, uint64(r.SinceMillis), uint64(r.DeadlineMillis), uint64(len(r.Parts)))
	for i := range r.Parts {
		p := &r.Parts[i]
		b = record.AppendTexts(record.AppendTexts(b, p.Group.Name, p.As), p.Document, p.Result)
		b = record.AppendNumbers(b, p.Group.Shard, p.PreparedAt, p.Revision)
	}
	if f := r.Failure; f != nil {
		b = record.AppendTexts(record.AppendNumbers(b, uint64(f.Part+1)), f.Code, f.Step, f.Message)
	}
	return b
}

// Decode reads a record. Its documents and results refer to src.
func Decode(src []byte) (*Record, error) {
	d := record.NewDecoder(src)
	head := d.UpTo(statusMask | flagFinished | flagFailure)
	r := &Record{Status: Status(head & statusMask), Finished: head&flagFinished != 0}
	r.ID.Key, r.ID.Caller, r.Attempt, r.Coordinator.Name = d.Text(), d.Text(), d.Text(), d.Text()
	copy(r.Fingerprint[:], d.Bytes())
	r.Coordinator.Shard, r.Revision, r.Incarnation = d.Number(), d.Number(), d.Number()
	r.SinceMillis, r.DeadlineMillis = int64(d.Number()), int64(d.Number())
	r.Parts = make([]Part, d.UpTo(MaxParts))
	for i := range r.Parts {
		p := &r.Parts[i]
		p.Group.Name, p.As, p.Document, p.Result = d.Text(), d.Text(), nilIfEmpty(d.Bytes()), nilIfEmpty(d.Bytes())
		p.Group.Shard, p.PreparedAt, p.Revision = d.Number(), d.Number(), d.Number()
	}
	if head&flagFailure != 0 {
		r.Failure = &Failure{Part: int(d.UpTo(uint64(len(r.Parts)))) - 1, Code: d.Text(), Step: d.Text(), Message: d.Text()}
	}
	if !d.Done() || r.ID.Key == "" {
		return nil, ErrCorrupt
	}
	return r, nil
}

// nilIfEmpty keeps a missing document or result nil, as it was before it was stored.
func nilIfEmpty(b []byte) []byte {
	if len(b) == 0 {
		return nil
	}
	return b
}
