package engine

import (
	"bytes"
	"encoding/binary"
	"math"

	"lockstep/engine/across/participant"
	"lockstep/engine/keyspace"
	"lockstep/engine/overlay"
	"lockstep/engine/schema"
	"lockstep/engine/timer"
	"lockstep/engine/value"
)

// A part that gives a living row a later expiry spares it: the row doesn't expire before the
// decision. Otherwise readers would see it end and come back. Transactions need no such rule,
// because the marks keep them away from the row.
//
// A spared row has a record with the revision of the prepare. If the row outlives its expiry that
// way, the record stays after the decision, for reads of earlier revisions.

const (
	// keySpared follows timer.Space in the keys of these records, which outlast a fork.
	keySpared = 'y'
	// undecided stands for the revision of a decision that is still to come.
	undecided = math.MaxUint64
	// sparedHead is the length of a record's key without the row's.
	sparedHead = 2 + 8
	// forgetSpared is how many more outdated records a decision deletes than it adds.
	forgetSpared = 100
)

func sparedPrefix() []byte { return []byte{timer.Space, keySpared} }

func sparedKey(decided uint64, row []byte) []byte {
	return append(binary.BigEndian.AppendUint64(sparedPrefix(), decided), row...)
}

// prolongs reports whether a write gives a row that lives at a time a later expiry.
func prolongs(t *schema.Table, old, row, now value.Value) bool {
	if t.Expiry == nil || old.IsNull() || row.IsNull() || t.Expired(old, now) {
		return false
	}
	end := old.Field(t.Expiry.Columns[0])
	return !end.IsNull() && !t.Expired(row, end)
}

// prolonged returns the keys of the rows that the present item prolongs.
func (e *executor) prolonged() (keys [][]byte) {
	if !e.guardsHolds() {
		return nil
	}
	c := e.machine.compiled
	changes := e.rows.Changes(overlay.Mark{})
	for i := range changes {
		if u := &changes[i]; u.First && prolongs(c.TableByID(keyspace.NumberOf(u.Slot.Key)), u.Old, u.Slot.Row, e.tx.Now) {
			keys = append(keys, []byte(u.Slot.Key))
		}
	}
	return keys
}

// spare spares rows from the present revision on, unless an earlier part has done so.
func (e *executor) spare(keys [][]byte) error {
	records := overlayRecords{e}
	for _, key := range keys {
		since, err := records.Get(sparedKey(undecided, key))
		if err != nil {
			return err
		}
		if since == nil {
			records.Set(sparedKey(undecided, key), binary.AppendUvarint(nil, e.revision))
		}
	}
	return nil
}

// spareEarlier is called when the group gets the format with these records.
func (m *Machine) spareEarlier() error {
	m.rows.Begin()
	for _, p := range m.parts.All() {
		for _, w := range p.Rows {
			t := m.compiled.TableByID(keyspace.NumberOf(string(w.Key)))
			if t.Expiry == nil || w.Value == nil {
				continue
			}
			s, err := m.rows.Row(t, w.Key)
			if err != nil {
				return err
			}
			row, _, err := keyspace.DecodeRow(w.Value, t)
			if err == nil && prolongs(t, s.Row, row, instant(p.SinceMillis)) {
				err = m.spare([][]byte{w.Key})
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// stopSparing ends the protection of an attempt's rows. They must not be changed yet.
func (e *executor) stopSparing(p *participant.Prepared) error {
	if !e.guardsHolds() {
		return nil
	}
	m, records, kept := e.machine, overlayRecords{e}, 0
	for _, w := range p.Rows {
		t := m.compiled.TableByID(keyspace.NumberOf(string(w.Key)))
		if t.Expiry == nil {
			continue
		}
		since, err := records.Get(sparedKey(undecided, w.Key))
		if err != nil {
			return err
		}
		if since == nil {
			continue
		}
		s, err := e.rows.Row(t, w.Key)
		if err != nil {
			return err
		}
		if t.Expired(s.Row, instant(m.nowMillis)) {
			records.Set(sparedKey(e.revision, w.Key), bytes.Clone(since))
			e.parts.noteSpared(s.Key)
			m.watched.changed(t.ID, e.revision) // after an abort, readers no longer see the row
			kept++
		}
		records.Set(sparedKey(undecided, w.Key), nil)
	}
	if kept == 0 {
		return nil
	}
	return forgetSparedUntil(records, m.history.earliest, kept+forgetSpared)
}

// forgetSparedUntil deletes some of the records that only revisions before earliest need.
func forgetSparedUntil(records overlayRecords, earliest uint64, limit int) error {
	var outdated [][]byte
	end := sparedKey(earliest+1, nil)
	err := records.Scan(sparedPrefix(), sparedPrefix(), func(key, _ []byte) bool {
		if bytes.Compare(key, end) >= 0 {
			return false
		}
		outdated = append(outdated, bytes.Clone(key))
		return len(outdated) < limit
	})
	for _, key := range outdated {
		records.Set(key, nil)
	}
	return err
}

func (p *partItem) noteSpared(key string) {
	if p.spared == nil {
		p.spared = map[string]bool{}
	}
	p.spared[key] = true
}

// hadEnded reports whether readers saw the old row of a change as expired.
func (m *Machine) hadEnded(t *schema.Table, u *overlay.Change) bool {
	return t.Expired(u.Old, instant(m.nowMillis)) && !m.parts.spared[u.Slot.Key]
}

// expired reports whether a row is absent for the view's readers.
func (v *View) expired(t *schema.Table, row value.Value) (bool, error) {
	if !t.Expired(row, v.now()) {
		v.noteRow(t, row)
		return false, nil
	}
	spared, err := v.spares(t, row)
	if spared {
		v.noteRow(t, row)
	}
	return !spared, err
}

// spares reports whether a part keeps a row alive whose expiry has come.
func (v *View) spares(t *schema.Table, row value.Value) (spared bool, err error) {
	if v.spared == nil {
		if v.spared, err = v.loadSpared(); err != nil {
			return false, err
		}
	}
	key := keyspace.AppendRowKey(nil, t, t.KeyOf(nil, row))
	if v.spared[string(key)] || v.pos.Format < FormatGuards {
		return v.spared[string(key)], nil
	}
	record, err := v.Records().Get(sparedKey(undecided, key))
	return v.sparedBy(record), err
}

// sparedBy reports whether the prepare of a record is part of the view.
func (v *View) sparedBy(record []byte) bool {
	since, n := binary.Uvarint(record)
	return n > 0 && since <= v.pos.Revision
}

// loadSpared returns the keys of the spared rows that one look-up doesn't find.
func (v *View) loadSpared() (map[string]bool, error) {
	if v.pos.Format < FormatGuards {
		return v.sparedWithoutRecords()
	}
	keys := map[string]bool{}
	if _, past := v.reader.(*pastReader); !past {
		return keys, nil
	}
	it := v.reader.NewIter(sparedKey(v.pos.Revision+1, nil), sparedKey(undecided, nil))
	for ok := it.First(); ok; ok = it.Next() {
		if v.sparedBy(it.Value()) {
			keys[string(it.Key()[sparedHead:])] = true
		}
	}
	return keys, keyspace.Close(it, it.Err())
}

// sparedWithoutRecords serves older formats. It knows only the parts that are still prepared, and
// only the time of an attempt's first part.
func (v *View) sparedWithoutRecords() (map[string]bool, error) {
	all, err := v.Prepared()
	if err != nil {
		return nil, err
	}
	keys := map[string]bool{}
	var buf []byte
	for _, p := range all {
		for _, w := range p.Rows {
			t := v.compiled.TableByID(keyspace.NumberOf(string(w.Key)))
			if p.Revision > v.pos.Revision || t.Expiry == nil || w.Value == nil {
				continue
			}
			old, _, err := keyspace.ReadRow(v.reader, t, w.Key, &buf)
			if err != nil {
				return nil, err
			}
			row, _, err := keyspace.DecodeRow(w.Value, t)
			if err != nil {
				return nil, err
			}
			keys[string(w.Key)] = prolongs(t, old, row, instant(p.SinceMillis))
		}
	}
	return keys, nil
}
