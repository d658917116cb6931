package sql

import (
	"slices"

	"lockstep/engine/program"
	"lockstep/engine/schema"
)

// risks says why a run may end otherwise than one transaction. They follow from the schema and the statement. Whether
// it really does depends on the rows, so a run with risks is tried first (batch_forecast.go). Most runs have none.
type risks struct {
	reads       []reading // of what the run changes
	restricted  bool      // a delete may meet a restrict
	ordered     bool      // the order of the rows may matter for another reason
	sharedNulls bool      // a set_null may cut another reference, so the order may matter although no row fails
	random      bool      // two evaluations need not agree
}

func (r *risks) mayFail() bool { return r.restricted || r.ordered }

// effects is what a statement may change.
type effects struct {
	deleted []*schema.Table
	set     map[*schema.Table][]int // columns, with the computed ones and the revision
}

func (w *writer) effects() effects {
	x := effects{set: map[*schema.Table][]int{}}
	if w.kind == program.Delete {
		x.deleted = []*schema.Table{w.table}
	} else {
		for _, to := range w.rows.into[len(w.table.Key):] {
			x.add(w.table, to.column)
		}
	}
	for i := 0; i < len(x.deleted); i++ {
		for _, f := range x.deleted[i].Referrers {
			if f.OnDelete == schema.Cascade && !slices.Contains(x.deleted, f.Table) {
				x.deleted = append(x.deleted, f.Table)
			}
			for _, column := range nulledBy(f) {
				x.add(f.Table, column)
			}
		}
	}
	return x
}

func (x *effects) add(t *schema.Table, column int) {
	x.set[t] = append(x.set[t], column, t.RevisionIndex())
	if t.InFormula(column) {
		x.set[t] = append(x.set[t], t.Computed...)
	}
}

func nulledBy(f *schema.ForeignKey) (columns []int) {
	for _, column := range f.Columns {
		if f.OnDelete == schema.SetNull && f.Table.Columns[column].Optional {
			columns = append(columns, column)
		}
	}
	return columns
}

func overlap(a, b []int) bool {
	return slices.ContainsFunc(a, func(column int) bool { return slices.Contains(b, column) })
}

// dependOnOrder reports whether a row may fail or end otherwise because of its place among the others.
func (x *effects) dependOnOrder() bool {
	for t, columns := range x.set {
		competes := func(index *schema.Index) bool {
			return index.Unique && (index.Where != nil || overlap(index.Columns, columns))
		}
		if x.deleted == nil {
			return slices.ContainsFunc(t.Indexes, competes)
		}
		mayRefuseNull := len(t.Checks) > 0 || slices.ContainsFunc(columns, t.InFormula)
		if mayRefuseNull || sharesNulledColumn(t) {
			return true
		}
	}
	return x.hasCycle()
}

func (x *effects) shareNulledColumn() bool {
	for t := range x.set {
		if x.deleted != nil && sharesNulledColumn(t) {
			return true
		}
	}
	return false
}

func sharesNulledColumn(t *schema.Table) bool {
	for _, f := range t.References {
		if slices.ContainsFunc(t.References, func(other *schema.ForeignKey) bool { return other != f && overlap(nulledBy(f), other.Columns) }) {
			return true
		}
	}
	return false
}

// hasCycle reports whether deleted rows can wait for each other in a chain of any length.
func (x *effects) hasCycle() bool {
	left := slices.Clone(x.deleted)
	holds := func(f *schema.ForeignKey) bool { return f.OnDelete != schema.SetNull && slices.Contains(left, f.Table) }
	for {
		leaf := slices.IndexFunc(left, func(t *schema.Table) bool { return !slices.ContainsFunc(t.Referrers, holds) })
		if leaf < 0 {
			return len(left) > 0
		}
		left = slices.Delete(left, leaf, leaf+1)
	}
}

// disturb reports whether the change of one row of the written table may change what another one reads.
func (x *effects) disturb(r *reading, written *schema.Table) bool {
	losesRows := slices.Contains(x.deleted, r.table) && !r.outermost
	switch {
	case !losesRows && !overlap(x.set[r.table], r.columns):
		return false
	case r.table == written && x.deleted == nil:
		return !slices.Equal(r.tie, written.Key)
	case r.table == written:
		return true
	}
	// A row may read its own children, as long as only its own delete changes them.
	return slices.ContainsFunc(r.table.References, func(f *schema.ForeignKey) bool {
		changes := f.OnDelete != schema.Restrict && slices.Contains(x.deleted, f.Target)
		ownChildren := f.Target == written && slices.Equal(f.Columns, r.tie)
		addsNull := r.seesNull && f.OnDelete == schema.SetNull
		return changes && (!ownChildren || addsNull)
	})
}
