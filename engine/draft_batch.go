package engine

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"slices"

	"lockstep/engine/keyspace"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// window limits the cursors of a batch to some keys of its table. Their reads aren't recorded, because
// the log certifies each written row, and a row that doesn't match has had its turn.
type window struct {
	table *schema.Table
	keySpan
	// While probing, cursors find nothing, and only tell which keys the statement asks for.
	probing bool
	asked   []*keySpan
	ranges  []keySpan
}

func (w *window) admit(low, high []byte) (from, to []byte, some bool) {
	if high == nil {
		high = append(bytes.Clone(low), 0)
	}
	if w.probing {
		w.asked = append(w.asked, &keySpan{low: bytes.Clone(low), high: bytes.Clone(high)})
		return nil, nil, false
	}
	return w.cut(keySpan{low: low, high: high})
}

func (r keySpan) cut(other keySpan) (low, high []byte, some bool) {
	if low, high = r.low, r.high; bytes.Compare(other.low, low) > 0 {
		low = other.low
	}
	if bytes.Compare(other.high, high) < 0 {
		high = other.high
	}
	return low, high, bytes.Compare(low, high) < 0
}

// BeginBatch makes the present statement, which must be the only one, a batch of a run. It completes b. The
// statement must then be probed: it runs once without finding rows of its table, before the first Window.
// It must read that table only by its key and in its outermost loop, or else with IgnoreWindow.
func (d *Draft) BeginBatch(b *program.Batch, run int64) (err error) {
	t := d.present().table.Table
	d.ev.Batch = b
	d.BeginWindows()
	latest, err := d.findRun(t, b)
	b.Before = latest.RunProgress
	if err != nil || b.Status {
		return err
	}
	if b.Starts = run == b.Before.Run+1; b.Starts {
		b.Before = program.RunProgress{NowMillis: d.TimeMillis}
		all := spanBounds(t, &program.Span{})
		it := d.base.reader.NewIter(all.low, all.high)
		if it.Last() { // the run ends although the table grows
			b.Before.End = string(it.Key()[keyspace.PrefixBytes:]) + "\x00"
		}
		err = keyspace.Close(it, it.Err())
	} else if run != b.Before.Run { // the log refuses it
		b.Before = program.RunProgress{}
	}
	b.Before.Run, b.Next = run, b.Before.Next
	return err
}

// findRun gives a batch the name of its run, and returns that run. From FormatTenants on, each user has its own
// names. Otherwise it could test guesses of the values in another tenant's statements.
func (d *Draft) findRun(t *schema.Table, b *program.Batch) (sqlRun, error) {
	statement := b.Name
	shared, err := d.loadRun(t, b)
	if err != nil || b.About == nil || !d.isOfUser() {
		return shared, err
	}
	// A run from an earlier format keeps its name, also after a restart. A new one would change its rows twice.
	if shared.Run > 0 && d.mayFind(&shared) {
		return shared, nil
	}
	personal := func(digest string) string {
		sum := sha256.Sum256([]byte(digest + d.Caller.Name))
		return string(sum[:len(digest)])
	}
	b.Name = personal(statement)
	b.About.Identity = personal(b.About.Identity)
	return d.loadRun(t, b)
}

func (d *Draft) isOfUser() bool { return d.Caller.User().Name != "" }

// mayFind reports whether the caller may learn that a run exists.
func (d *Draft) mayFind(r *sqlRun) bool {
	return !d.isOfUser() || !r.starter.isKnown() || r.starter.caller == d.Caller.Name
}

func (d *Draft) loadRun(t *schema.Table, b *program.Batch) (r sqlRun, err error) {
	b.Name, err = nameOfSQLRun(d.base.Records(), t, b)
	if err != nil {
		return r, err
	}
	return loadSQLRun(d.base.Records(), t, b.Name)
}

// FormerSelf returns an unfinished run that the batch may be meant to continue, or nil. The two statements differ only
// in names, but a schema change has made it impossible to tell whether those mean the same. Or they are equal, and the run is a user's.
func (d *Draft) FormerSelf(b *program.Batch) (former *UnfinishedStatement, err error) {
	if b.About == nil {
		return nil, nil
	}
	isOutdated := func(n program.UsedName) bool { return outdated(d.base.compiled, n) }
	err = d.base.eachUnfinished(func(r *sqlRun, s UnfinishedStatement) {
		resembles := r.table == d.present().table.ID && r.about != nil && r.about.Outline == b.About.Outline
		if !resembles || r.name == b.Name || !d.mayFind(r) {
			return
		}
		if r.about.Title == b.About.Title || slices.ContainsFunc(r.about.Names, isOutdated) {
			former = &s
		}
	})
	return former, err
}

// AbandonRun makes the transaction end the run with an UnfinishedStatement.ID. It needs no statement, because that may
// no longer fit the schema. It returns the run's table, or nil if there is no such run.
// A restricted user finds only its own, because an id is easy to guess.
func (d *Draft) AbandonRun(id string) (t *schema.Table, err error) {
	err = d.base.eachSQLRun(func(r *sqlRun, s UnfinishedStatement) {
		hidden := d.Restricted && !d.mayFind(r)
		if s.ID != id || hidden {
			return
		}
		t = d.base.compiled.TableByID(r.table)
		d.Begin(t, r.about != nil && r.about.Deletes, -1)
		d.ev.Batch = &program.Batch{Name: r.name, Title: "abandon " + s.String(), Before: r.RunProgress, Abandons: true}
	})
	return t, err
}

// BeginWindows lets the present statement read like a batch, without being one.
func (d *Draft) BeginWindows() { d.window = &window{table: d.present().table.Table, probing: true} }

// IgnoreWindow lets a cursor see all rows of a batch's table. Its reads are recorded like those of other tables.
func (c *Cursor) IgnoreWindow() { c.ignoresWindow = true }

// Window lets the statement see the next rows from an encoded key on, of those that it asks for. It returns the key after them.
func (d *Draft) Window(from string, rows int) (to string, err error) {
	return d.WindowBefore(from, d.ev.Batch.Before.End, rows)
}

// WindowBefore is Window for the rows before an encoded key.
func (d *Draft) WindowBefore(from, end string, rows int) (to string, err error) {
	w := d.window
	if w.probing {
		w.probing, w.ranges = false, merged(w.asked)
	}
	prefix := keyspace.Prefix(keyspace.Rows, w.table.ID)
	w.keySpan = keySpan{low: append(bytes.Clone(prefix), from...), high: append(prefix, end...)}
	for _, r := range w.ranges {
		if low, high, some := w.cut(r); some && rows >= 0 && err == nil {
			err = snapshotRows{d.base}.scanEntries(low, high, func(key, _ []byte) (bool, error) {
				if rows--; rows < 0 {
					w.high = bytes.Clone(key)
				}
				return rows >= 0, nil
			})
		}
	}
	return string(w.high[keyspace.PrefixBytes:]), err
}

// Obstacle returns the abort of a restrict that is in the way of deleting a row, or nil. It calls step for each row.
func (v *View) Obstacle(t *schema.Table, key []value.Value, step func() error) (*program.Abort, error) {
	return program.Obstacle(viewReferences{v, step}, t, key)
}

// ScanReferring visits the rows that refer to a key through f, until visit returns false.
func (v *View) ScanReferring(f *schema.ForeignKey, key []value.Value, visit func(row value.Value) bool) error {
	return v.Scan(f.Table, referringSpan(f, key), visit)
}

type viewReferences struct {
	view *View
	step func() error
}

func (r viewReferences) Referred(f *schema.ForeignKey, key []value.Value) (value.Value, error) {
	return r.view.Get(f.Target, key)
}

func (r viewReferences) Referring(f *schema.ForeignKey, key []value.Value, visit func(value.Value) bool) (failed error) {
	err := r.view.ScanReferring(f, key, func(row value.Value) bool {
		failed = r.step()
		return failed == nil && visit(row)
	})
	return cmp.Or(err, failed)
}
