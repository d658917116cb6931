package program

import (
	"errors"
	"math"
	"slices"

	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// A cascade of any size is deleted from its leaves, so that the references hold after each batch.
// These limits are part of the meaning of the log.
const (
	maxCascadeDepth = 100
	prunedAtOnce    = 100 // rows that one scan finds
)

// References is the part of a State that finds the rows of a cascade.
type References interface {
	Referred(f *schema.ForeignKey, key []value.Value) (value.Value, error)
	Referring(f *schema.ForeignKey, key []value.Value, visit func(row value.Value) bool) error
}

func (d deletedRow) is(other deletedRow) bool {
	return d.table == other.table && slices.EqualFunc(d.key, other.key, value.Equal)
}

// doomedBy reports whether a cascade from the deleted row reaches a row. seen has the rows below that one.
func (d deletedRow) doomedBy(read func(*schema.ForeignKey, []value.Value) (value.Value, error), t *schema.Table, row value.Value, seen *[]deletedRow) (bool, error) {
	at := deletedRow{t, t.KeyOf(nil, row)}
	if at.is(d) || slices.ContainsFunc(*seen, at.is) || len(*seen) == maxCascadeDepth {
		return at.is(d), nil
	}
	*seen = append(*seen, at)
	for _, f := range t.References {
		if key := f.TargetKey(nil, row); f.OnDelete == schema.Cascade && key != nil {
			target, err := read(f, key)
			doomed := false
			if err == nil && !target.IsNull() {
				doomed, err = d.doomedBy(read, f.Target, target, seen)
			}
			if doomed || err != nil {
				return doomed, err
			}
		}
	}
	return false, nil
}

// pruner deletes one row with all that depends on it, or as much of that as fits into the batch.
// Its errors include aborts.
type pruner struct {
	deletion
	full  func() bool
	depth int // of the present row; the root has 1
	// open has the rows from the root to the present one, and those in a cycle with one of them, in the
	// order of their visits. This is Tarjan's search for strongly connected components.
	open    []deletedRow
	changed int64 // rows
}

// noRow is after every position in pruner.open.
const noRow = math.MaxInt

var errBatchFull = errors.New("the batch is full")

func (b *batchRun) prune(key []value.Value) (finished bool, abort *Abort, err error) {
	root := deletedRow{b.table.Table, key}
	p := pruner{deletion: deletion{run: &b.run, at: b.at, rows: []deletedRow{root}, roots: 1}, full: b.full}
	_, err = p.prune(root)
	if b.progress.Dependents += p.changed; errors.Is(err, errBatchFull) {
		return false, nil, nil
	}
	b.progress.Dependents-- // the root
	return true, nil, err
}

func asError(abort *Abort, err error) error {
	if abort != nil && err == nil {
		return abort
	}
	return err
}

// prune deletes a row after those that refer to it. If that needs an earlier open row, the row stays open, and
// prune returns the position of the first such row. That one deletes the whole cycle.
func (p *pruner) prune(d deletedRow) (waitsFor int, err error) {
	if at := slices.IndexFunc(p.open, d.is); at >= 0 {
		return at, nil
	}
	if p.depth == maxCascadeDepth {
		return 0, &Abort{Code: CodeLimitExceeded, Message: "the cascade is more than " + itoa(maxCascadeDepth) + " rows deep in " + d.table.Name + "; delete the deepest rows first"}
	}
	own := len(p.open)
	p.open, p.depth, waitsFor = append(p.open, d), p.depth+1, noRow
	defer func() { p.depth-- }()
	for _, f := range d.table.Referrers {
		first, err := p.release(f, d.key)
		if waitsFor = min(waitsFor, first); err != nil {
			return 0, err
		}
	}
	if waitsFor < own {
		return waitsFor, nil
	}
	for _, d := range p.open[own:] {
		row, abort, err := p.read(p.at, d.table, d.key)
		if abort == nil && err == nil && !row.IsNull() {
			abort, err = p.remove(p.at, d.table, d.key, row)
		}
		if abort != nil || err != nil {
			return 0, asError(abort, err)
		}
	}
	p.open, p.changed = p.open[:own], p.changed+int64(len(p.open)-own)
	return noRow, nil
}

// release deletes or changes the rows that refer to a key through one reference.
func (p *pruner) release(f *schema.ForeignKey, key []value.Value) (waitsFor int, err error) {
	waitsFor = noRow
	var waiting []int // positions of open rows that refuse their set_null
	for more := true; more; {
		more = false
		rows, abort, err := p.someReferring(f, key, func(row value.Value, found int) (wanted, enough bool) {
			if at := slices.IndexFunc(p.open, deletedRow{f.Table, f.Table.KeyOf(nil, row)}.is); at >= 0 && (f.OnDelete != schema.SetNull || slices.Contains(waiting, at)) {
				waitsFor = min(waitsFor, at)
				return false, false
			}
			more = found+1 == prunedAtOnce || p.full()
			return true, more
		})
		if abort != nil || err != nil {
			return 0, asError(abort, err)
		}
		for _, row := range rows {
			if p.changed > 0 && p.full() {
				return 0, errBatchFull
			}
			d := deletedRow{f.Table, f.Table.KeyOf(nil, row)}
			first, err := p.releaseRow(f, d)
			if waitsFor = min(waitsFor, first); err != nil {
				return 0, err
			}
			if first != noRow && f.OnDelete == schema.SetNull {
				waiting = append(waiting, slices.IndexFunc(p.open, d.is))
			}
		}
	}
	return waitsFor, nil
}

func (p *pruner) releaseRow(f *schema.ForeignKey, d deletedRow) (waitsFor int, err error) {
	read := func(f *schema.ForeignKey, key []value.Value) (value.Value, error) {
		row, err := p.st.Referred(f, key)
		return row, asError(p.chargeRow(p.at, readCost, row), err)
	}
	row, err := read(&schema.ForeignKey{Target: d.table}, d.key) // an earlier row may have taken it along, or changed it
	if err != nil || row.IsNull() {
		return noRow, err
	}
	var refusal *Abort // unless the cascade takes the row anyway
	switch f.OnDelete {
	case schema.Cascade:
		return p.prune(d)
	case schema.Restrict:
		refusal = p.restricted(f, p.depth-1)
	case schema.SetNull:
		if refusal, err = p.setNull(f, row); refusal == nil || err != nil || p.overLimits(refusal) {
			p.changed++
			return noRow, asError(refusal, err)
		}
	}
	if doomed, err := p.rows[0].doomedBy(read, d.table, row, new([]deletedRow)); !doomed || err != nil {
		return 0, asError(refusal, err)
	}
	return p.prune(d)
}

// Obstacle returns the abort of a restrict that is in the way of deleting a row, or nil. It changes nothing.
func Obstacle(refs References, t *schema.Table, key []value.Value) (*Abort, error) {
	d := deletion{rows: []deletedRow{{t, key}}, roots: 1}
	var search func(path []deletedRow) error
	search = func(path []deletedRow) (failed error) {
		at := path[len(path)-1]
		for _, f := range at.table.Referrers {
			if f.OnDelete == schema.SetNull || f.OnDelete == schema.Cascade && !MayBeRestricted(f.Table) {
				continue
			}
			err := refs.Referring(f, at.key, func(row value.Value) bool {
				if next := (deletedRow{f.Table, f.Table.KeyOf(nil, row)}); f.OnDelete == schema.Restrict {
					var doomed bool
					if doomed, failed = d.rows[0].doomedBy(refs.Referred, f.Table, row, new([]deletedRow)); !doomed && failed == nil {
						failed = d.restricted(f, len(path)-1)
					}
				} else if len(path) < maxCascadeDepth && !slices.ContainsFunc(path, next.is) {
					failed = search(append(path, next))
				}
				return failed == nil
			})
			if failed != nil || err != nil {
				return errors.Join(failed, err)
			}
		}
		return nil
	}
	err := search(d.rows)
	if abort, ok := errors.AsType[*Abort](err); ok {
		return abort, nil
	}
	return nil, err
}

// MayBeRestricted reports whether a delete in a table can meet a restrict.
func MayBeRestricted(t *schema.Table) bool {
	return slices.ContainsFunc(append(t.Cascades(), t), func(t *schema.Table) bool {
		return slices.ContainsFunc(t.Referrers, func(f *schema.ForeignKey) bool { return f.OnDelete == schema.Restrict })
	})
}
