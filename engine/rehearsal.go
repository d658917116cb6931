package engine

import (
	"fmt"
	"math"
	"slices"

	"lockstep/engine/dedup"
	"lockstep/engine/keyspace"
	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/rows"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// Rehearsal describes what a schema document would do.
type Rehearsal struct {
	Canonical  []byte              // the document as it would be logged
	Schedules  []*program.Schedule // as the document declares them
	Changed    bool                // false: it is the same as the present one
	Plan       schema.Plan         // what it adds, drops and changes
	Lost       []Loss              // the data that it would drop or delete
	Next       *program.Compiled   // the document as the group would have it; nil if it has problems or is unchanged
	Dependants []schema.Dependant  // what else it would destroy or break
	Passes     []Pass              // tables whose rows must be checked
	Problems   []schema.Problem    // errors in the document
	Broken     uint64              // number of rows that violate it, among those checked
	First      []Violation         // the first of these
	Err        error               // the replica could not be read, or ErrStopped
}

// Pass is a table whose rows must be checked for a change.
type Pass struct {
	Table string
	For   []string // places of the conversions, new indexes and checks
	Rows  uint64   // rows checked by the rehearsal
	All   bool     // the table has no more rows
}

// Loss is a table, a column or a topic that loses data in a change.
type Loss struct {
	Place string // tables.accounts.columns.limit
	Rows  uint64 // rows that have it, at most lossRows; or messages
	All   bool   // these are all
	// Deletes is as in schema.Lost. Then Rows counts the checked rows that would have an expiry, and
	// Expired those whose time has passed already.
	Deletes string
	Expired uint64
}

// lossRows limits how many rows are counted in a table that loses data, so that counting
// takes less than a second.
const lossRows = 1_000_000

// Extent says how many rows were checked.
func (r *Rehearsal) Extent() string {
	all, rows := true, uint64(0)
	for i := range r.Passes {
		all = all && r.Passes[i].All
		rows += r.Passes[i].Rows
	}
	if all {
		return fmt.Sprintf("of %d in all", rows)
	}
	return fmt.Sprintf("as far as %d rows have been looked at", rows)
}

// Rehearse finds out what a document would do, without changing anything. It checks at
// most the given number of rows, or all if that is 0, until stop is closed.
func (v *View) Rehearse(document []byte, env *lang.Env, limit uint64, stop <-chan struct{}) Rehearsal {
	doc, problems := schema.Parse(document)
	if problems != nil {
		return Rehearsal{Problems: problems}
	}
	r := Rehearsal{Canonical: doc.Canonical()}
	if v.compiled != nil && string(r.Canonical) == string(v.compiled.Doc.Canonical()) {
		return r
	}
	r.Changed = true
	tx := lang.Tx{Revision: int64(v.pos.Revision) + 1, Now: instant(v.pos.NowMillis)}
	next, change, problems := program.BuildAt(v.compiled, doc, env, &tx)
	if problems == nil {
		problems = formatProblems(next, &change, v.pos.Format)
	}
	if problems != nil {
		r.Problems = problems
		return r
	}
	if r.Err = v.plan(&r, next, stop); r.Err != nil {
		return r
	}
	for i := range change.Look {
		s := scan{reader: v.reader, old: v.compiled.Schema, now: v.now(), out: &r, rows: limit, stop: stop}
		if r.Err = s.table(&change.Look[i]); r.Err != nil {
			break
		}
	}
	return r
}

// RehearseLanguage finds out what a switch of the view's schema to another language would do.
func (v *View) RehearseLanguage(env *lang.Env, stop <-chan struct{}) (r Rehearsal) {
	next, _, problems := program.BuildAt(v.compiled, v.compiled.Doc, env, &lang.Tx{Revision: int64(v.pos.Revision) + 1, Now: v.now()})
	if r.Changed, r.Problems = true, problems; problems == nil {
		r.Err = v.plan(&r, next, stop)
	}
	return r
}

// ExpectTime moves the view's time to the present, because that of a quiet group lags.
func (v *View) ExpectTime(nowMillis int64) { v.pos.NowMillis = max(v.pos.NowMillis, nowMillis) }

// plan lists what a successor of the view's schema changes, destroys and breaks. Every way to
// replace a schema uses it.
func (v *View) plan(r *Rehearsal, next *program.Compiled, stop <-chan struct{}) (err error) {
	r.Next, r.Schedules = next, next.Schedules
	if v.compiled == nil {
		r.Plan = schema.PlanOf(nil, next.Schema)
		return nil
	}
	r.Plan = schema.PlanOf(v.compiled.Schema, next.Schema)
	if r.Lost, err = v.losses(r.Plan.Lost, stop); err != nil {
		return err
	}
	if v.pos.Format >= FormatGuards {
		next.Retire(v.compiled.Schema, v.pos.Revision+1, math.MaxInt64) // after every role
	}
	if r.Dependants, err = v.dependants(next, stop); err != nil {
		return err
	}
	for _, b := range program.Breaks(v.compiled, next, &r.Plan) {
		r.Dependants = append(r.Dependants, schema.Dependant{Kind: schema.OnCallers, Name: b.Place, Detail: b.Place + ": " + b.Detail})
	}
	for _, d := range r.Plan.ReaderDependants() {
		if v.pos.Feed || d.Kind != schema.OnFeed {
			r.Dependants = append(r.Dependants, d)
		}
	}
	return nil
}

// losses counts the rows that would lose data.
func (v *View) losses(lost []schema.Lost, stop <-chan struct{}) (losses []Loss, err error) {
	counted := map[*schema.Table]Loss{}
	for _, l := range lost {
		if l.Topic != nil {
			status, err := v.Topics().Topic(l.Topic.Name)
			if err != nil {
				return nil, err
			}
			losses = append(losses, Loss{Place: l.Place, Rows: status.Messages, All: true})
			continue
		}
		if l.Deletes != "" {
			losses = append(losses, Loss{Place: l.Place, Deletes: l.Deletes}) // the scan for the new index counts
			continue
		}
		c, done := counted[l.Table]
		if !done {
			if c.Rows, c.All, err = v.count(l.Table, stop); err != nil {
				return nil, err
			}
			counted[l.Table] = c
		}
		c.Place = l.Place
		losses = append(losses, c)
	}
	return losses, nil
}

// count counts a table's rows, up to lossRows.
func (v *View) count(t *schema.Table, stop <-chan struct{}) (n uint64, all bool, err error) {
	const checkEvery = 4096
	start := keyspace.Prefix(keyspace.Rows, t.ID)
	it := v.reader.NewIter(start, keyspace.PrefixEnd(start))
	for ok := it.First(); ok; ok = it.Next() {
		if n == lossRows {
			return n, false, keyspace.Close(it, nil)
		}
		if n++; n%checkEvery == 0 && stopped(stop) {
			return n, false, keyspace.Close(it, ErrStopped)
		}
	}
	return n, true, keyspace.Close(it, it.Err())
}

// scan checks the rows of a snapshot against a change. It finds duplicates in unique
// indexes with limited memory: first by hashes, in as many passes over the table as
// necessary, then exactly.
type scan struct {
	reader keyspace.Reader
	old    *schema.Schema
	now    value.Value
	out    *Rehearsal
	rows   uint64
	stop   <-chan struct{}
}

func (s *scan) table(look *schema.Look) error {
	pass := Pass{Table: look.Table.Name, For: places(look)}
	var uniques []*duplicates
	for _, x := range look.Indexes {
		if x.Unique {
			uniques = append(uniques, &duplicates{index: x, parts: 1, room: duplicateHashes, candidates: map[uint64]struct{}{}})
		}
	}
	w := newWatch(look, s.old.TableByID(look.Table.ID))
	loss := s.expiryLoss(look.Table)
	var err error
	pass.All, err = s.each(w, func(next nextRow) {
		pass.Rows++
		if next.failed != nil {
			s.broken(next.failed)
			return
		}
		s.judge(w, next.row)
		if loss != nil {
			loss.count(next.row.Field(look.Table.Expiry.Columns[0]), s.now)
		}
		for _, u := range uniques {
			u.add(look.Table, next.row)
		}
	})
	if loss != nil {
		loss.All = pass.All
	}
	s.out.Passes = append(s.out.Passes, pass)
	for i := 0; err == nil && i < len(uniques); i++ {
		err = s.reportDuplicates(w, uniques[i])
	}
	return err
}

// expiryLoss returns the loss of a table's rows to a new expiry, or nil.
func (s *scan) expiryLoss(t *schema.Table) *Loss {
	for i, l := range s.out.Plan.Lost {
		if l.Table == t && l.Deletes != "" {
			return &s.out.Lost[i]
		}
	}
	return nil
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
		out = append(out, "tables."+look.Table.Name+".columns."+c.Column.Name+".from")
	}
	for _, x := range look.Indexes {
		out = append(out, "tables."+look.Table.Name+"."+x.Place())
	}
	for _, c := range look.Checks {
		out = append(out, fmt.Sprintf("tables.%s.checks[%d] (%s)", look.Table.Name, slices.Index(look.Table.Checks, c), c.Code))
	}
	return out
}

// each visits the rows of a table, up to the limit. all reports whether it has visited
// every row.
func (s *scan) each(w *watch, visit func(nextRow)) (all bool, err error) {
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
		if err != nil {
			return false, keyspace.Close(it, err)
		}
		visit(next)
	}
	return true, keyspace.Close(it, it.Err())
}

func stopped(stop <-chan struct{}) bool {
	select {
	case <-stop:
		return true
	default:
		return false
	}
}

// judge checks a single row against the change.
func (s *scan) judge(w *watch, row value.Value) {
	w.meter = lang.Meter{Limit: program.CostLimit}
	tuple := w.look.Table.KeyOf(nil, row)
	v := w.check(tuple, row)
	for i := 0; v == nil && i < len(w.look.Indexes); i++ {
		v = w.tooLong(w.look.Indexes[i], tuple, keyspace.AppendIndexKey(nil, w.look.Indexes[i], tuple, row))
	}
	if v != nil {
		s.broken(v)
	}
}

func (s *scan) broken(v *Violation) {
	s.out.Broken++
	if len(s.out.First) < violationsKept {
		s.out.First = append(s.out.First, *v)
	}
}

// reportDuplicates finds the rows that have the same values in a unique index as another
// row.
func (s *scan) reportDuplicates(w *watch, u *duplicates) error {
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
	if row.IsNull() || keyspace.HasNull(u.index, row) {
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
