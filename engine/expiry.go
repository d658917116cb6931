package engine

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"lockstep/engine/across/participant"
	"lockstep/engine/keys"
	"lockstep/engine/keyspace"
	"lockstep/engine/lang"
	"lockstep/engine/overlay"
	"lockstep/engine/program"
	"lockstep/engine/record"
	"lockstep/engine/schema"
	"lockstep/engine/timer"
	"lockstep/engine/value"
)

// An expired row is absent for every reader, but stays in the store until an entry removes it: a
// sweep, or a write that needs its key or a unique value. Its table's index of expiries
// (schema.ExpiryIndex) leads the sweeps.

// These limits are part of the meaning of the log.
const (
	// expiredRowCost is the cost of passing over an expired row in a scan, or of removing one.
	expiredRowCost = 100
	// sweepBytes ends a sweep of large rows early.
	sweepBytes = 1 << 20
)

// expired reports whether a row has expired for the present item.
func (e *executor) expired(t *schema.Table, row value.Value) bool { return t.Expired(row, e.tx.Now) }

// removeExpired deletes the expired row of a slot.
func (e *executor) removeExpired(t *schema.Table, s *overlay.Slot) {
	e.written += len(s.Key) + len(s.Stored)
	e.removeIndexes(t, t.KeyOf(nil, s.Row), s.Row)
	e.rows.DeleteExpired(s)
}

// freeUnique removes the row that holds a unique value if it has expired.
func (e *executor) freeUnique(t *schema.Table, holder []byte) (freed bool, err error) {
	if t.Expiry == nil {
		return false, nil
	}
	key := append(keyspace.Prefix(keyspace.Rows, t.ID), holder...)
	e.parts.read(participant.OnRow, key)
	s, err := e.rows.Row(t, key)
	if freed = err == nil && e.expired(t, s.Row); freed {
		e.removeExpired(t, s)
	}
	return freed, err
}

// scanLive runs a scan without the expired rows. meter pays for them; it may be nil.
func scanLive(t *schema.Table, expired func(value.Value) (bool, error), meter *lang.Meter, visit func(value.Value) bool, scan func(visit func(value.Value) bool) error) error {
	if t.Expiry == nil {
		return scan(visit)
	}
	var fault *lang.Fault
	var failed error
	err := scan(func(row value.Value) bool {
		var gone bool
		if gone, failed = expired(row); !gone {
			return visit(row)
		}
		if meter != nil {
			fault = meter.Charge(expiredRowCost + uint64(row.Size().Bytes/16))
		}
		return fault == nil && failed == nil
	})
	if err = cmp.Or(err, failed); err == nil && fault != nil {
		return &program.Abort{Code: fault.Code(), Message: "the scan met too many expired rows of " + t.Name + " that are not removed yet; narrow it, or try again later"}
	}
	return err
}

// floorKey is where an index of expiries has its floor: an entry before which it has only nulls.
// Without that, every reader would pass over the deleted entries of all earlier sweeps.
func floorKey(index uint32) []byte {
	return binary.BigEndian.AppendUint32([]byte{timer.Space, timer.KeyExpiryFloor}, index)
}

// lowerFloor is called for each row that is written. Only one that has expired already can be below
// the floor, because sweeps never raise that beyond the present.
func (e *executor) lowerFloor(t *schema.Table, row value.Value) error {
	if !e.expired(t, row) {
		return nil
	}
	entry := keyspace.AppendIndexKey(nil, t.Expiry, t.KeyOf(nil, row), row)
	floor, err := e.rows.Entry(floorKey(t.Expiry.ID))
	if bytes.Compare(entry, floor) < 0 {
		e.rows.SetEntry(floorKey(t.Expiry.ID), entry)
	}
	return err
}

// expiries visits the entries of a table's index of expiries in order, without the nulls.
func expiries(records record.Source, t *schema.Table, visit func(at value.Value, entry, key []byte) bool) error {
	prefix := keyspace.Prefix(keyspace.Indexes, t.Expiry.ID)
	floor, err := records.Get(floorKey(t.Expiry.ID))
	if err != nil {
		return err
	}
	if floor == nil {
		floor = keyspace.PrefixEnd(keys.Append(slices.Clip(prefix), value.Value{}))
	}
	var damaged error
	err = records.Scan(prefix, floor, func(entry, key []byte) bool {
		var at value.Value
		at, _, damaged = keys.DecodeOne(entry[keyspace.PrefixBytes:], value.Timestamp)
		return damaged == nil && visit(at, entry, key)
	})
	if damaged != nil {
		return fmt.Errorf("the expiries of table %s are damaged: %w", t.Name, damaged)
	}
	return err
}

// firstExpiries returns when the next row of each table expires.
func firstExpiries(records record.Source, c *program.Compiled) (first []timer.Expiry, err error) {
	for _, t := range c.Tables {
		if t.Expiry == nil || err != nil {
			continue
		}
		err = expiries(records, t, func(at value.Value, _, _ []byte) bool {
			first = append(first, timer.Expiry{Table: t.Name, AtMillis: max(program.CeilMillis(at), 1)})
			return false
		})
	}
	return first, err
}

// Expiries returns when the next row of each table expires. That is in the past for rows that are
// not removed yet.
func (v *View) Expiries() ([]timer.Expiry, error) {
	if v.compiled == nil {
		return nil, nil
	}
	return firstExpiries(v.Records(), v.compiled)
}

// sweep removes the rows that expired first. It leaves those that prepared parts hold.
func (e *executor) sweep(t *schema.Table, limit int) (removed int, err error) {
	prefix := keyspace.Prefix(keyspace.Rows, t.ID)
	var due [][]byte
	var first, last []byte // entries
	err = expiries(overlayRecords{e}, t, func(at value.Value, entry, key []byte) bool {
		if !schema.Reached(at, e.tx.Now) {
			return false
		}
		if last = append(last[:0], entry...); first == nil {
			first = bytes.Clone(entry)
		}
		due = append(due, slices.Concat(prefix, key))
		return len(due) < limit
	})
	if err != nil || len(due) == 0 {
		return 0, err
	}
	slices.SortFunc(due, bytes.Compare)
	e.rows.ReadAhead(prefix)
	defer e.rows.EndReadAhead()
	size := 0
	for _, key := range due {
		s, err := e.rows.Row(t, key)
		if err != nil {
			return 0, err
		}
		if !e.expired(t, s.Row) {
			return 0, fmt.Errorf("%w: an expiry of table %s leads to no expired row", keyspace.ErrCorrupt, t.Name)
		}
		before := e.savepoint()
		size += s.Row.Size().Bytes + 8*s.Row.Size().Nodes
		e.meter.Used += expiredRowCost + uint64(len(t.Indexes))*entryPutCost + t.ConditionsCost(s.Row)
		if e.removeExpired(t, s); e.heldSince(before) {
			e.rollbackTo(before)
		} else {
			removed++
		}
		if size > sweepBytes {
			break
		}
	}
	floor := last
	if removed < len(due) {
		floor = first
	}
	e.rows.SetEntry(floorKey(t.Expiry.ID), floor)
	return removed, nil
}

// countExpiring adds the present item's new rows with an expiry to the arrivals.
func (m *Machine) countExpiring(byTimer bool) {
	if m.format < FormatTimers || byTimer {
		return
	}
	changes := m.rows.Changes(overlay.Mark{})
	for i := range changes {
		if u := &changes[i]; u.OldRevision == 0 && m.compiled.TableByID(keyspace.NumberOf(u.Slot.Key)).Expiry != nil {
			m.arrivals.Rows++
		}
	}
}
