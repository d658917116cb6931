package engine

import (
	"cmp"
	"fmt"
	"slices"

	"lockstep/engine/dedup"
	"lockstep/engine/keyspace"
	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/rows"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// rowCheck checks the rows of a snapshot against a change. It finds duplicates in unique
// indexes with limited memory: first by hashes, in as many passes over the table as
// necessary, then exactly.
type rowCheck struct {
	reader keyspace.Reader
	old    *schema.Schema
	now    value.Value
	out    *Rehearsal
	rows   uint64
	stop   <-chan struct{}
}

func (s *rowCheck) table(look *schema.Look) error {
	pass := Pass{Table: look.Table.Name, For: places(look)}
	var uniques []*duplicates
	for _, x := range look.Indexes {
		if x.Unique {
			uniques = append(uniques, &duplicates{index: x, parts: 1, room: duplicateHashes, candidates: map[uint64]struct{}{}})
		}
	}
	w := newWatch(look, s.old.TableByID(look.Table.ID))
	loss := s.expiryLoss(look.Table)
	var err, unread error
	pass.All, err = s.each(w, func(next nextRow) {
		if pass.Rows++; next.excused {
			return
		}
		if next.failed != nil {
			s.broken(next.failed)
			return
		}
		unread = cmp.Or(unread, s.judge(w, next.row))
		if loss != nil {
			loss.count(next.row.Field(look.Table.Expiry.Columns[0]), s.now)
		}
		for _, u := range uniques {
			u.add(look.Table, next.row)
		}
	})
	if err = cmp.Or(err, unread); loss != nil {
		loss.All = pass.All
	}
	s.out.Passes = append(s.out.Passes, pass)
	for i := 0; err == nil && i < len(uniques); i++ {
		err = s.reportDuplicates(w, uniques[i])
	}
	return err
}

// expiryLoss returns the loss of a table's rows to a new expiry, or nil.
func (s *rowCheck) expiryLoss(t *schema.Table) *Loss {
	for i, l := range s.out.Plan.Lost {
		if l.Table == t && l.Deletes != "" {
			return &s.out.Lost[i]
		}
	}
	return nil
}

// each visits the rows of a table, up to the limit. all reports whether it has visited
// every row.
func (s *rowCheck) each(w *watch, visit func(nextRow)) (all bool, err error) {
	const checkEvery = 256
	t := w.look.Table
	// A change in progress may have stored values under the numbers of the new columns.
	added, _ := slices.BinarySearch(t.StoredIDs, s.old.NextColumn(t.ID))
	start := keyspace.Prefix(keyspace.Rows, t.ID)
	it := s.reader.NewIter(start, keyspace.PrefixEnd(start))
	n := uint64(0)
	for ok := it.First(); ok; ok = it.Next() {
		if s.rows > 0 && n == s.rows {
			return false, keyspace.Close(it, nil)
		}
		if n++; n%checkEvery == 0 && stopped(s.stop) {
			return false, keyspace.Close(it, ErrStopped)
		}
		stored := it.Value()
		if added < len(t.StoredIDs) {
			if stored, err = rows.With(nil, stored, t.StoredIDs[added:], t.Fills[added:]); err != nil {
				return false, keyspace.Close(it, fmt.Errorf("row of table %s is damaged: %w", t.Name, err))
			}
		}
		next, err := w.carried(stored)
		if err == nil {
			next.excused, err = w.awaitsSweep(it.Value(), s.now)
		}
		if err != nil {
			return false, keyspace.Close(it, err)
		}
		visit(next)
	}
	return true, keyspace.Close(it, it.Err())
}

// judge checks a single row against the change.
func (s *rowCheck) judge(w *watch, row value.Value) (err error) {
	w.meter = lang.Meter{Limit: program.CostLimit}
	tuple := w.look.Table.KeyOf(nil, row)
	v := w.check(tuple, row)
	if v == nil {
		v, err = w.checkReferences(row, func(_ uint32, key []byte) (bool, error) {
			_, found, err := s.reader.Get(key, nil)
			return found, err
		})
	}
	for i := 0; v == nil && i < len(w.look.Indexes); i++ {
		if x := w.look.Indexes[i]; x.Has(row) {
			v = w.tooLong(x, tuple, keyspace.AppendIndexKey(nil, x, tuple, row))
		}
	}
	if v != nil {
		s.broken(v)
	}
	return err
}

func (s *rowCheck) broken(v *Violation) {
	s.out.Broken++
	if len(s.out.First) < violationsKept {
		s.out.First = append(s.out.First, *v)
	}
}

// reportDuplicates finds the rows that have the same values in a unique index as another
// row.
func (s *rowCheck) reportDuplicates(w *watch, u *duplicates) error {
	t := w.look.Table
	for u.settle(); u.part+1 < u.parts; u.settle() {
		u.part++
		if _, err := s.each(w, func(next nextRow) { u.add(t, next.row) }); err != nil {
			return err
		}
	}
	if len(u.candidates) == 0 {
		return nil
	}
	first := map[string]string{}
	_, err := s.each(w, func(next nextRow) {
		row := next.row
		k, ok := u.key(t, row)
		if !ok {
			return
		}
		if _, candidate := u.candidates[dedup.Hash(k)]; !candidate {
			return
		}
		own := keyText(t.KeyOf(nil, row))
		if holder, ok := first[k]; ok {
			s.broken(w.sameValues(u.index, own, holder))
		} else {
			first[k] = own
		}
	})
	return err
}

func (l *Loss) count(expiry, now value.Value) {
	if !expiry.IsNull() {
		l.Rows++
	}
	if schema.Reached(expiry, now) {
		l.Expired++
	}
}

func places(look *schema.Look) []string {
	var out []string
	for _, c := range look.Conversions {
		out = append(out, "tables."+look.Table.Name+"."+c.Place())
	}
	for _, x := range look.Indexes {
		out = append(out, "tables."+look.Table.Name+"."+x.Place())
	}
	for _, c := range look.Checks {
		out = append(out, fmt.Sprintf("tables.%s.checks[%d] (%s)", look.Table.Name, slices.Index(look.Table.Checks, c), c.Code))
	}
	for _, f := range look.References {
		out = append(out, "tables."+look.Table.Name+"."+f.Place())
	}
	for _, name := range look.Table.Names(look.Narrowed) {
		out = append(out, "tables."+look.Table.Name+".columns."+name+".one_of")
	}
	for _, name := range look.Table.Names(look.Sequences) {
		out = append(out, "tables."+look.Table.Name+".columns."+name+".sequence")
	}
	return out
}

// Limits of the memory of a rehearsal for a unique index.
const (
	duplicateHashes     = 2 << 20 // hashes of one pass: 16 MiB
	duplicateCandidates = 4096    // hashes that occurred twice; further ones are not reported
)

// duplicates finds hashes of values in a unique index that occur twice.
type duplicates struct {
	index       *schema.Index
	part, parts uint64 // each pass handles the hashes of one part of parts
	seen        []uint64
	room        int // number of hashes that are collected before they are sorted
	candidates  map[uint64]struct{}
	scratch     []byte
}

// key returns a row's values in the index. ok is false if a null exempts the row, or
// if it could not be converted.
func (u *duplicates) key(t *schema.Table, row value.Value) (string, bool) {
	if !u.index.Has(row) || keyspace.HasNull(u.index, row) {
		return "", false
	}
	u.scratch = keyspace.AppendIndexKey(u.scratch[:0], u.index, nil, row)
	return string(u.scratch), true
}

func (u *duplicates) add(t *schema.Table, row value.Value) {
	k, ok := u.key(t, row)
	if !ok {
		return
	}
	h := dedup.Hash(k)
	if h%u.parts != u.part {
		return
	}
	if u.seen = append(u.seen, h); len(u.seen) < u.room {
		return
	}
	u.sort()
	// If more than half of the hashes are distinct, the first pass leaves some of them to
	// later passes. These can't leave any, but may use a little more memory.
	for len(u.seen) > u.room/2 {
		if u.part > 0 {
			u.room *= 2
			continue
		}
		u.parts *= 2
		u.seen = slices.DeleteFunc(u.seen, func(h uint64) bool { return h%u.parts != u.part })
	}
}

// sort removes repeated hashes and records them as candidates.
func (u *duplicates) sort() {
	slices.Sort(u.seen)
	for i := 1; i < len(u.seen); i++ {
		if u.seen[i] == u.seen[i-1] && len(u.candidates) < duplicateCandidates {
			u.candidates[u.seen[i]] = struct{}{}
		}
	}
	u.seen = slices.Compact(u.seen)
}

// settle ends a pass.
func (u *duplicates) settle() {
	u.sort()
	u.seen = u.seen[:0]
}
