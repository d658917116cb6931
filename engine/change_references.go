package engine

import (
	"bytes"
	"fmt"
	"slices"

	"lockstep/engine/keyspace"
	"lockstep/engine/overlay"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// A new reference is checked from both ends. Backfills and writes look up the target of a row, and
// put the row into the reference's index. A delete of a target looks into that index. A row that
// isn't there yet has its own check still to come.
//
// An expired row is absent, so it must not fail the change. But it must not stay either, because a
// later change can make it visible again. So the backfill waits at such a row until a sweep removes it.

// The costs of these look-ups, which are part of the meaning of the log.
const (
	targetLookCost   = 400
	referrerLookCost = 3000
)

// checkReferences checks the new references of a row. has reports whether a table has a stored key.
func (w *watch) checkReferences(row value.Value, has func(table uint32, key []byte) (bool, error)) (*Violation, error) {
	for _, f := range w.look.References {
		target := f.TargetKey(nil, row)
		if target == nil {
			continue
		}
		if found, err := has(f.Target.ID, keyspace.AppendRowKey(nil, f.Target, target)); err != nil {
			return nil, err
		} else if !found {
			return w.dangling(f, keyText(f.Table.KeyOf(nil, row)), target), nil
		}
	}
	return nil, nil
}

// awaitsSweep reports whether a stored row that breaks the change is excused, because it has expired.
func (w *watch) awaitsSweep(stored []byte, now value.Value) (bool, error) {
	if len(w.look.References) == 0 || w.present.Expiry == nil {
		return false, nil // earlier formats have no references, and excuse no row
	}
	row, _, err := keyspace.DecodeRow(stored, w.present)
	return err == nil && w.present.Expired(row, now), err
}

// revisit moves the backfill back to a row, unless that is still ahead.
func (b builder) revisit(w *watch, row value.Value) {
	look := slices.IndexFunc(b.what.Look, func(l schema.Look) bool { return l.Table.ID == w.present.ID })
	key := keyspace.AppendRowKey(nil, w.present, w.present.KeyOf(nil, row))
	before := key[keyspace.PrefixBytes : len(key)-1]
	if look < b.look || look == b.look && bytes.Compare(before, b.cursor) < 0 {
		b.look, b.cursor, b.phase, b.dirty = look, before, PhaseBuilding, true
	}
}

func (w *watch) dangling(f *schema.ForeignKey, key string, target []value.Value) *Violation {
	return w.violation(f.Place(), key, "refers to %s, which is not in %s", keyText(target), f.Target.Name)
}

// applyRules checks the new references of a row, and raises its new sequences.
func (b builder) applyRules(w *watch, row value.Value) (*Violation, error) {
	t := w.look.Table
	for _, column := range w.look.Sequences {
		w.entries += entryGetCost
		if _, err := counterOf(t.ID, t.Columns[column].ID).raise(&b.exec.rows, row.Field(column)); err != nil {
			return nil, err
		}
	}
	return w.checkReferences(row, func(table uint32, key []byte) (bool, error) {
		present := b.present.TableByID(table)
		if present == nil || len(key) > keyspace.MaxRowKey {
			return false, nil
		}
		s, err := b.exec.rows.Row(present, key)
		if err != nil {
			return false, err
		}
		w.entries += targetLookCost + uint64(len(s.Stored)/16)
		return !s.Row.IsNull(), nil
	})
}

// watchDeletes fails the change if the item has deleted the target of a new reference. The item's
// own rows must be in the new indexes already.
func (b builder) watchDeletes() error {
	changes := b.exec.rows.Changes(overlay.Mark{})
	for i := range changes {
		u := &changes[i]
		if !u.First || u.Old.IsNull() || !u.Slot.Row.IsNull() {
			continue
		}
		table := keyspace.NumberOf(u.Slot.Key)
		for _, f := range b.referrers[table] {
			b.exec.meter.Used += referrerLookCost
			w, target := b.watches[f.Table.ID], b.present.TableByID(table).KeyOf(nil, u.Old)
			err := b.exec.scanStored(w.present, referringSpan(f, target), func(row value.Value) bool {
				if w.present.Expired(row, instant(b.exec.machine.nowMillis)) {
					b.exec.meter.Used += expiredRowCost
					b.revisit(w, row)
					return true
				}
				v := w.dangling(f, keyText(w.present.KeyOf(nil, row)), target)
				v.Detail += fmt.Sprintf("; revision %d deleted that", b.exec.revision)
				b.addViolation(*v)
				b.phase = PhaseFailed
				return false
			})
			if err != nil || b.phase == PhaseFailed {
				return err
			}
		}
	}
	return nil
}
