package program

import (
	"errors"
	"slices"

	"lockstep/engine/lang"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// The codes of lang.ApplicationsVersion. Schemas could use them before, so they are not reserved.
const (
	CodeReferenceViolation = "reference_violation"
	CodeOneOfViolation     = "one_of_violation"
)

// Integrity is the part of a State that references and sequences need. It includes the rows that
// the caller may not see, so none of its rows may get into a result or a message.
type Integrity interface {
	// Referred returns the row of f.Target with a key, or null.
	Referred(f *schema.ForeignKey, key []value.Value) (value.Value, error)
	// Referring is like Scan for the rows that refer to a deleted key.
	Referring(f *schema.ForeignKey, key []value.Value, visit func(row value.Value) bool) error
	// LastNumber returns the counter of a sequence. Put raises it.
	LastNumber(t *schema.Table, column int) (int64, error)
}

// newTarget returns the key that a written row refers to; nil if that is none, or the same as before.
func newTarget(f *schema.ForeignKey, row, old value.Value) []value.Value {
	if !old.IsNull() && !slices.ContainsFunc(f.Columns, func(c int) bool { return !value.Equal(row.Field(c), old.Field(c)) }) {
		return nil
	}
	return f.TargetKey(nil, row)
}

// checkReferences runs after a row is stored. So the row may refer to itself, and a caller who may
// not write it learns nothing about other tables.
func (r *run) checkReferences(at string, t *schema.Table, row, old value.Value) (*Abort, error) {
	for _, f := range t.References {
		key := newTarget(f, row, old)
		if key == nil {
			continue
		}
		found, abort, err := r.referred(at, f, key)
		if abort != nil || err != nil {
			return abort, err
		}
		if !found {
			return dangling(at, f, row), nil
		}
	}
	return nil, nil
}

func (r *run) referred(at string, f *schema.ForeignKey, key []value.Value) (found bool, abort *Abort, err error) {
	row, err := r.st.Referred(f, key)
	return !row.IsNull(), r.chargeRow(at, readCost, row), err
}

// chargeRow counts a row that a reference has led to.
func (r *run) chargeRow(at string, cost uint64, row value.Value) *Abort {
	if fault := r.f.Meter.Charge(cost + uint64(rowBytes(row))/bytesPerUnit); fault != nil {
		return faulted(at, fault)
	}
	return r.countRow(at)
}

func dangling(at string, f *schema.ForeignKey, row value.Value) *Abort {
	return &Abort{
		Code: CodeReferenceViolation, Step: at, Message: f.Table.Name + "." + f.Name + " refers to a row that is not in " + f.Target.Name,
		Columns: f.Table.Names(f.Columns), culprit: culprit{table: f.Table, row: row, stored: true},
	}
}

// deletion is a delete step with its consequences.
type deletion struct {
	*run
	at    string
	rows  []deletedRow
	roots int // the first rows, which the step itself has deleted
}

type deletedRow struct {
	table *schema.Table
	key   []value.Value
}

// followDeletes applies on_delete after rows of one table were deleted. Each action sees only the rows that the
// earlier ones have left, so the result doesn't depend on the names of tables or references. Cycles
// end because a deleted row is not found again.
func (r *run) followDeletes(at string, rows ...deletedRow) (*Abort, error) {
	d := deletion{run: r, at: at, rows: rows, roots: len(rows)}
	for _, action := range [...]schema.OnDelete{schema.Cascade, schema.SetNull, schema.Restrict} {
		for i := 0; i < len(d.rows); i++ {
			for _, f := range d.rows[i].table.Referrers {
				if f.OnDelete != action {
					continue
				}
				if abort, err := d.follow(f, i); abort != nil || err != nil {
					return d.nameCascade(abort, f), err
				}
			}
		}
	}
	return nil, nil
}

// nameCascade explains an abort at a limit, which the step alone is far from.
func (d *deletion) nameCascade(a *Abort, f *schema.ForeignKey) *Abort {
	t := d.rows[0].table
	if a == nil || !d.overLimits(a) || t.Language() < lang.UpkeepVersion {
		return a
	}
	return &Abort{Code: CodeCostExceeded, Step: d.at, culprit: culprit{ownMessage: true},
		Message: "the delete in " + t.Name + " exceeds the limits of a transaction when on_delete reaches " + f.Table.Name +
			`; delete fewer rows at once, or any number with lockstep sql GROUP --write --batches "delete from ` + t.Name + ` where …"`}
}

// follow applies one reference to the i-th deleted row.
func (d *deletion) follow(f *schema.ForeignKey, i int) (*Abort, error) {
	rows, abort, err := d.someReferring(f, d.rows[i].key, func(value.Value, int) (wanted, enough bool) { return true, f.OnDelete == schema.Restrict })
	for ; len(rows) > 0 && abort == nil && err == nil; rows = rows[1:] {
		switch f.OnDelete {
		case schema.Cascade:
			abort, err = d.cascade(f.Table, rows[0])
		case schema.SetNull:
			abort, err = d.setNull(f, rows[0])
		case schema.Restrict:
			abort = d.restricted(f, i)
		}
	}
	return abort, err
}

// someReferring returns the rows that refer to a key and that choose wants. That also gets their number so far.
func (d *deletion) someReferring(f *schema.ForeignKey, key []value.Value, choose func(row value.Value, found int) (wanted, enough bool)) (rows []value.Value, abort *Abort, err error) {
	cost := uint64(nearSeekCost)
	if f.Table.Language() < lang.UpkeepVersion {
		cost = seekCost
	}
	if fault := d.f.Meter.Charge(cost); fault != nil {
		return nil, faulted(d.at, fault), nil
	}
	err = d.st.Referring(f, key, func(row value.Value) bool {
		wanted, enough := choose(row, len(rows))
		if abort = d.chargeRow(d.at, indexRowCost, row); wanted {
			rows = append(rows, row)
		}
		return abort == nil && !(wanted && enough)
	})
	if stopped, ok := errors.AsType[*Abort](err); ok {
		stopped.Step = d.at
		return nil, stopped, nil
	}
	return rows, abort, err
}

func (d *deletion) cascade(t *schema.Table, row value.Value) (*Abort, error) {
	key := t.KeyOf(nil, row)
	d.rows = append(d.rows, deletedRow{t, key})
	return d.remove(d.at, t, key, row)
}

func (d *deletion) setNull(f *schema.ForeignKey, row value.Value) (*Abort, error) {
	t := f.Table
	fields := d.resetFields(len(t.Columns) + 1)
	copy(fields, row.Elems())
	for _, c := range f.Columns {
		if t.Columns[c].Optional {
			fields[c] = value.Value{}
		}
	}
	return d.write(d.at, t, t.KeyOf(nil, row), fields, row, noSlot)
}

// restricted names only a key that the step itself has named.
func (d *deletion) restricted(f *schema.ForeignKey, i int) *Abort {
	what := "the row " + KeyText(d.rows[0].key) + " of " + d.rows[0].table.Name
	if i < d.roots {
		what = "the row " + KeyText(d.rows[i].key) + " of " + d.rows[i].table.Name
	} else if d.roots > 1 {
		what = "a row of " + f.Target.Name + " that would be deleted with the rows of " + d.rows[0].table.Name
	} else {
		what = "a row of " + f.Target.Name + " that would be deleted with " + what
	}
	return &Abort{Code: CodeReferenceViolation, Step: d.at,
		Message: f.Table.Name + "." + f.Name + " still refers to " + what + "; delete or change those rows of " + f.Table.Name + " first"}
}
