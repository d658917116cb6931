package coordinator

import (
	"bytes"

	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/engine/record"
)

// The second byte of a key. The first is the engine's key space for this package.
const (
	keyRecord = 'c' // followed by the id
	keyFence  = 'f'
	keyBans   = 'b'
)

// State reads the records and outcomes of a group.
type State interface {
	record.Source
	Outcome(id entry.ID) (outcome.Outcome, bool, error)
}

// Reader finds records in a State.
type Reader struct {
	State State
	Space byte
}

func (rd Reader) key(id entry.ID) []byte {
	key := append(make([]byte, 0, 8+len(id.Key)+len(id.Caller)), rd.Space, keyRecord)
	return record.AppendTexts(key, id.Key, id.Caller)
}

// detailsID names the outcome that has a finished record. It is retained exactly as long as the
// id's own outcome. No client can use it, because the names of callers are printable.
func detailsID(id entry.ID) entry.ID {
	id.Caller += "\x01"
	return id
}

// Find returns an id's open or finished record, or nil.
func (rd Reader) Find(id entry.ID) (*Record, error) {
	raw, err := rd.State.Get(rd.key(id))
	if err != nil {
		return nil, err
	}
	if raw == nil {
		return rd.finished(id)
	}
	return Decode(raw)
}

func (rd Reader) finished(id entry.ID) (*Record, error) {
	o, ok, err := rd.State.Outcome(detailsID(id))
	if !ok {
		return nil, err
	}
	return Decode(o.Result)
}

// Open returns the open records.
func (rd Reader) Open() (records []*Record, err error) {
	prefix := []byte{rd.Space, keyRecord}
	var corrupt error
	err = rd.State.Scan(prefix, prefix, func(_, raw []byte) bool {
		var r *Record
		r, corrupt = Decode(bytes.Clone(raw))
		records = append(records, r)
		return corrupt == nil
	})
	if corrupt != nil {
		return nil, corrupt
	}
	return records, err
}
