package engine

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"strings"

	"lockstep/engine/keyspace"
	"lockstep/engine/outcome"
	"lockstep/engine/overlay"
	"lockstep/engine/record"
)

// ErrStopped reports that the work was cancelled through its stop channel, for example because the replica is closing.
var ErrStopped = errors.New("stopped")

func stopped(stop <-chan struct{}) bool {
	select {
	case <-stop:
		return true
	default:
		return false
	}
}

// ContentDigest hashes the whole replicated state: all keys and values except the applied
// position and what else is stored beside it (see keyspace.Applied). Replicas that reached
// the same revision through the same log have the same digest, regardless of batches,
// flushes, crashes and snapshots. It checks the content of files, and fails with file.ErrDamaged.
func ContentDigest(stop <-chan struct{}, r keyspace.Reader) ([32]byte, error) {
	return PacedDigest(r, func(int) error {
		select {
		case <-stop:
			return ErrStopped
		default:
			return nil
		}
	})
}

// PacedDigest is like ContentDigest, but regularly calls pace with the number of bytes
// read since the last call. pace may wait to limit the load, or return an error to end
// the work.
func PacedDigest(r keyspace.Reader, pace func(bytes int) error) ([32]byte, error) {
	var bulk [256]*bulkSpace
	for _, b := range bulkSpaces() {
		bulk[b.space] = b
	}
	h := sha256.New()
	it := r.NewIter([]byte{keyspace.Meta}, []byte{keyspace.End})
	var head []byte
	const paceBytes = 64 << 10
	read := 0
	for ok := it.First(); ok; ok = it.Next() {
		key, val := it.Key(), it.Value()
		head = binary.AppendUvarint(head[:0], uint64(len(key)))
		head = binary.AppendUvarint(head, uint64(len(val)))
		h.Write(head)
		h.Write(key)
		digested := val
		if b := bulk[key[0]]; b != nil {
			var err error
			if digested, err = b.digested(key, val); err != nil {
				return [32]byte{}, keyspace.Close(it, err)
			}
		}
		h.Write(digested)
		if read += len(key) + len(val); read < paceBytes {
			continue
		}
		if err := pace(read); err != nil {
			return [32]byte{}, keyspace.Close(it, err)
		}
		read = 0
	}
	if err := keyspace.Close(it, it.Err()); err != nil {
		return [32]byte{}, err
	}
	return [32]byte(h.Sum(nil)), nil
}

// chain extends the running digest by an event that is no transaction.
func (m *Machine) chain(parts ...[]byte) {
	m.probe = record.AppendTexts(append(m.probe[:0], m.digest[:]...), parts...)
	m.digest = sha256.Sum256(m.probe)
}

// record stores an outcome, marks the id in the window of its router session, and extends
// the digest.
func (m *Machine) record(o *outcome.Outcome) {
	m.probe = o.Append(m.probe[:0])
	val := m.arena.Keep(m.probe)
	m.probe = keyspace.AppendID(m.probe[:0], o.ID)
	id := m.arena.Keep(m.probe)
	if o.ID.Key != "" {
		o.ID.Key = strings.Clone(o.ID.Key)
	} else {
		m.sessions.Mark(o.ID, m.retention.Clock())
	}
	if o.Committed {
		m.markUsed(o.ID)
	}
	if m.format < formatPacked {
		m.written += m.outcomes.AddLoose(o, id, val)
	} else {
		m.written += m.outcomes.AddPacked(m.batch, o.Revision, id, val)
	}
	feed := m.recordFeed(o, m.parts.feedID(id))

	// The digest is a hash chain over every executed transaction: the previous digest,
	// the id, the outcome, each write in order, the emitted messages, and the records of
	// topics. It does not include the key under which the outcome is stored, because that
	// depends on retention.
	d := append(m.probe[:0], m.digest[:]...)
	d = record.AppendTexts(d, id)
	d = record.AppendTexts(d, val)
	changes := m.rows.Changes(overlay.Mark{})
	m.watched.note(changes, m.revision)
	for i := range changes {
		s := changes[i].Slot
		d = record.AppendTexts(d, s.Key)
		d = record.AppendTexts(d, s.Stored)
	}
	if feed != nil {
		d = record.AppendTexts(d, feed)
	}
	d = m.appendRecords(d)
	m.digest = sha256.Sum256(d)
	m.probe = d
}
