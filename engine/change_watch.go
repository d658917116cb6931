package engine

import (
	"fmt"
	"slices"
	"unicode/utf8"

	"lockstep/engine/dedup"
	"lockstep/engine/keys"
	"lockstep/engine/keyspace"
	"lockstep/engine/lang"
	"lockstep/engine/overlay"
	"lockstep/engine/program"
	"lockstep/engine/prose"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// watch applies a schema change in progress to the rows of one table.
type watch struct {
	look    *schema.Look
	present *schema.Table
	frame   lang.Frame
	meter   lang.Meter     // for checks
	entries uint64         // cost of index entries, which is not in meter
	filters []dedup.Filter // parallel to the new indexes; they avoid most look-ups in unique ones
	converter

	// These are reused for each row.
	memory value.Arena
	tuple  []value.Value
	entry  []byte
}

func newWatch(look *schema.Look, present *schema.Table) *watch {
	w := &watch{look: look, present: present}
	w.filters = make([]dedup.Filter, len(look.Indexes))
	w.frame = lang.Frame{Slots: make([]value.Value, schema.FirstSlot), Meter: &w.meter, Tx: &lang.Tx{Now: instant(0)}}
	return w
}

// sameValues is the violation of a unique index by two rows.
func (w *watch) sameValues(x *schema.Index, key, holder string) *Violation {
	return w.violation("indexes."+x.Name, key, "has the same values as the row with key %s", holder)
}

// tooLong is the violation by an index entry that is too long; nil if it is not.
func (w *watch) tooLong(x *schema.Index, tuple []value.Value, entry []byte) *Violation {
	if len(entry) <= keyspace.MaxIndexKey {
		return nil
	}
	return w.violation("indexes."+x.Name, keyText(tuple), "has an entry of more than %d bytes", keys.MaxKey)
}

func (w *watch) violation(place, key, format string, args ...any) *Violation {
	return &Violation{
		Place: "tables." + w.look.Table.Name + "." + place, Key: key,
		Detail: "the row with key " + key + " " + prose.Sprintf(format, args...),
	}
}

// check runs the new checks on a row. It returns nil if the row passes.
func (w *watch) check(tuple []value.Value, row value.Value) *Violation {
	for _, c := range w.look.Narrowed {
		col := &w.look.Table.Columns[c]
		if _, misfit := col.Fit(row.Field(c)); misfit != nil {
			return w.violation("columns."+col.Name+".one_of", keyText(tuple), "has %.100s, but %s", value.AppendJSON(nil, row.Field(c)), misfit)
		}
	}
	for _, x := range w.look.Indexes {
		_, cost, err := x.Judge(row)
		if w.entries += 2 * cost; err != nil {
			return w.violation("indexes."+x.Name+".where", keyText(tuple), "can't be judged: %s", err)
		}
	}
	for _, c := range w.look.Checks {
		ok, fault := c.Passes(&w.frame, row)
		place := func() string { return fmt.Sprintf("checks[%d]", slices.Index(w.look.Table.Checks, c)) }
		switch {
		case fault != nil && fault.Kind == lang.FaultCost:
			// With the new schema, this would abort the transaction.
			return w.violation(place(), keyText(tuple), "takes more than the limit of cost to check, with the other rows of its transaction")
		case fault != nil:
			return w.violation(place(), keyText(tuple), "can't be judged by the check %s: %s", c.Code, fault.Message())
		case !ok:
			return w.violation(place(), keyText(tuple), "does not pass the check %s", c.Code)
		}
	}
	return nil
}

// keyText returns a row's key for messages.
func keyText(tuple []value.Value) string {
	text := string(value.AppendJSON(nil, value.OfList(tuple)))
	if len(text) > maxKeyText {
		return clipBytes(text, maxKeyText)
	}
	return text
}

// holderText returns the key in an index entry for messages.
func (w *watch) holderText(holder []byte) string {
	tuple, err := w.look.Table.DecodeKey(holder)
	if err != nil {
		return "another"
	}
	return keyText(tuple)
}

// builder converts, checks and indexes rows for the change in progress. It writes through an executor.
type builder struct {
	*change
	exec *executor
}

// watchItem applies the schema change in progress to the rows that the item has changed.
// It compares each row before and after the item. Intermediate states don't matter,
// because the change depends on the state, not on its history.
func (b builder) watchItem() error {
	if b.phase == PhaseFailed {
		return nil
	}
	limit, converting := uint64(program.CostLimit), uint64(0)
	for pass := range 2 {
		changes := b.exec.rows.Changes(overlay.Mark{})
		for i := range changes {
			u := &changes[i]
			w := b.watches[keyspace.NumberOf(u.Slot.Key)]
			if w == nil || !u.First {
				continue // the change does not concern this table, or the item changed the row earlier
			}
			w.meter, w.entries, w.cost = lang.Meter{Limit: limit}, 0, 0
			var err error
			if pass == 0 {
				err = b.watchBefore(w, u)
			} else {
				err = b.watchAfter(w, u.Slot)
			}
			if err != nil || b.phase == PhaseFailed {
				return err
			}
			// The checks of all rows of an item share one budget, as they will with the
			// new schema. Their cost also counts for the entry.
			limit -= min(limit, w.meter.Used)
			b.exec.meter.Used += w.meter.Used + w.entries + w.cost
			if converting += w.cost; converting > itemConversionCost {
				b.addViolation(Violation{Place: "tables." + w.look.Table.Name, Detail: fmt.Sprintf("converting the rows that revision %d wrote exceeds the cost limit; simplify from, or write fewer rows at once", b.exec.revision)})
				b.phase = PhaseFailed
				return nil
			}
		}
	}
	return b.watchDeletes()
}

// watchBefore removes the index entries of the old row. This happens for all rows before
// any entry is added, because two rows may exchange their values.
func (b builder) watchBefore(w *watch, u *overlay.Change) error {
	if u.Old.IsNull() || len(w.look.Indexes) == 0 {
		return nil
	}
	before, err := w.carried(u.OldStored)
	if err != nil || before.failed != nil {
		return err // a row that can't be converted has no entries
	}
	var after nextRow
	if !u.Slot.Row.IsNull() {
		if after, err = w.carried(u.Slot.Stored); err != nil {
			return err
		}
	}
	row := before.row
	tuple := w.look.Table.KeyOf(nil, row)
	own := keyspace.AppendTuple(nil, tuple)
	for i, x := range w.look.Indexes {
		if !x.Has(row) || x.Has(after.row) && sameColumns(x, row, after.row) {
			continue
		}
		k := keyspace.AppendIndexKey(nil, x, tuple, row)
		if x.Unique && !keyspace.HasNull(x, row) {
			// The entry may belong to another row, because this one may not be in the
			// index yet.
			holder, err := b.holder(w, i, k)
			if err != nil {
				return err
			}
			if string(holder) != string(own) {
				continue
			}
		}
		if len(k) <= keyspace.MaxIndexKey {
			b.exec.rows.SetEntry(k, nil)
			b.exec.written += len(k)
		}
	}
	return nil
}

// watchAfter converts and checks the new row and adds its index entries.
func (b builder) watchAfter(w *watch, s *overlay.Slot) error {
	if s.Row.IsNull() {
		return nil
	}
	next, err := w.carried(s.Stored)
	if err != nil {
		return err
	}
	if next.stored != nil {
		b.exec.written += len(next.stored) - len(s.Stored)
		b.exec.rows.Restate(s, next.stored)
	}
	v, err := b.checkAndIndex(w, next)
	if v != nil {
		v.Detail += fmt.Sprintf("; revision %d wrote it", s.Revision)
		b.addViolation(*v)
		b.phase = PhaseFailed
	}
	return err
}

// checkAndIndex checks a row, converted to the new schema, and adds its entries to the
// new indexes. It returns the row's violation of the change, if any.
func (b builder) checkAndIndex(w *watch, next nextRow) (*Violation, error) {
	if next.failed != nil {
		return next.failed, nil
	}
	row := next.row
	w.tuple = w.look.Table.KeyOf(w.tuple[:0], row)
	tuple := w.tuple
	if v := w.check(tuple, row); v != nil {
		return v, nil
	}
	if v, err := b.applyRules(w, row); v != nil || err != nil {
		return v, err
	}
	own := keyspace.AppendTuple([]byte{}, tuple)
	for i, x := range w.look.Indexes {
		if !x.Has(row) {
			continue
		}
		w.entry = keyspace.AppendIndexKey(w.entry[:0], x, tuple, row)
		k := w.entry
		if v := w.tooLong(x, tuple, k); v != nil {
			return v, nil
		}
		w.entries += entryPutCost
		if x.Unique && !keyspace.HasNull(x, row) {
			w.entries += b.lookupCost()
			holder, err := b.holder(w, i, k)
			if err != nil {
				return nil, err
			}
			if holder != nil && string(holder) != string(own) {
				return w.sameValues(x, keyText(tuple), w.holderText(holder)), nil
			}
		}
		b.exec.rows.SetEntry(k, own)
		b.exec.written += len(k) + len(own)
		if x.Unique && b.rows < filteredRows {
			w.filters[i].AddOnce(dedup.Hash(string(k)))
		}
	}
	return nil, nil
}

// holder returns the key of the row that has an entry in a new unique index, nil if there
// is none.
func (b builder) holder(w *watch, index int, k []byte) ([]byte, error) {
	if b.rows < filteredRows && !w.filters[index].MayHave(dedup.Hash(string(k))) {
		return nil, nil
	}
	return b.exec.rows.Entry(k)
}

// lookupCost returns the cost of a look-up in a new unique index. While there is a
// filter, it avoids nearly all of them.
func (c *change) lookupCost() uint64 {
	if c.rows < filteredRows {
		return entryGetCost
	}
	return entryReadCost
}

// warmFilters reads index entries that were built before the replica was opened.
func (c *change) warmFilters(r keyspace.Reader) error {
	for _, look := range c.what.Look {
		w := c.watches[look.Table.ID]
		for i, x := range look.Indexes {
			f := &w.filters[i]
			if !x.Unique || f.Complete() {
				continue
			}
			return f.Warm(r, keyspace.Prefix(keyspace.Indexes, x.ID), 0)
		}
	}
	return nil
}

// clipBytes cuts text to at most n bytes, between two characters.
func clipBytes(s string, n int) string {
	for n > 0 && !utf8.RuneStart(s[n]) {
		n--
	}
	return s[:n] + "…"
}
