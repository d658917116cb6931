package coordinator

import (
	"bytes"

	"lockstep/engine/entry"
	"lockstep/engine/outcome"
)

// The second byte of a key. The first is the engine's key space for this package.
const (
	keyRecord = 'c' // followed by the id
	keyFence  = 'f'
)

// Store reads a group's state.
type Store interface {
	// Get returns nil if there is no such key.
	Get(key []byte) ([]byte, error)
	Scan(prefix, from []byte, visit func(key, record []byte) bool) error
	Outcome(id entry.ID) (outcome.Outcome, bool, error)
}

// Reader finds records in a Store.
type Reader struct {
	Store Store
	Space byte
}

func (rd Reader) key(id entry.ID) []byte {
	key := append(make([]byte, 0, 8+len(id.Key)+len(id.Caller)), rd.Space, keyRecord)
	return appendTexts(key, id.Key, id.Caller)
}

// detailsID names the outcome that has a finished record. It is retained exactly as long as the
// id's own outcome. No client can use it, because the names of callers are printable.
func detailsID(id entry.ID) entry.ID {
	id.Caller += "\x01"
	return id
}

// Find returns an id's open or finished record, or nil.
func (rd Reader) Find(id entry.ID) (*Record, error) {
	raw, err := rd.Store.Get(rd.key(id))
	if err != nil {
		return nil, err
	}
	if raw == nil {
		return rd.finished(id)
	}
	return Decode(raw)
}

func (rd Reader) finished(id entry.ID) (*Record, error) {
	o, ok, err := rd.Store.Outcome(detailsID(id))
	if !ok {
		return nil, err
	}
	return Decode(o.Result)
}

// Open returns the open records.
func (rd Reader) Open() (records []*Record, err error) {
	prefix := []byte{rd.Space, keyRecord}
	var corrupt error
	err = rd.Store.Scan(prefix, prefix, func(_, raw []byte) bool {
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
