package sql

import (
	"cmp"
	"slices"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// upsert inserts a row, or applies the first ON CONFLICT that finds another. It goes row by row.
func (e *evaluation) upsert(row *newRow) error {
	t := e.table
	err := e.draft.Complete(row.fields, row.given)
	if err == nil {
		err = e.draft.Read(t, false)
	}
	if err == nil {
		_, err = e.draft.Flush()
	}
	var proposed value.Value
	if err == nil {
		proposed, err = e.proposed(row)
	}
	for _, u := range e.upserts {
		for i := 0; i < len(u.on) && err == nil; i++ {
			if x := u.on[i]; x != nil && x.Where != nil && !x.Has(proposed) {
				continue
			}
			var old []value.Value
			if old, err = e.conflicting(u.on[i], row); old != nil && err == nil {
				return e.resolve(u, old, row)
			}
		}
	}
	if err != nil {
		return err
	}
	e.numbered = e.numbered || slices.ContainsFunc(t.Sequences, func(column int) bool { return !row.given[column] })
	return e.add(program.Insert, row)
}

// proposed gives a new row its computed columns, and returns it if the table has formulas. The log reports their errors.
func (e *evaluation) proposed(row *newRow) (value.Value, error) {
	t := e.table
	if len(t.Computed) == 0 && !t.Partial {
		return value.Value{}, nil
	}
	refuse := func(column int, why string) (value.Value, error) {
		return value.Value{}, &program.Abort{Code: program.CodeEvaluationError, Message: t.Name + "." + t.Columns[column].Name + why}
	}
	late := lateColumns(t, row.given)
	for _, u := range e.upserts {
		for _, x := range u.on {
			if x == nil {
				continue
			}
			if at := slices.IndexFunc(late, x.Where.Uses); at >= 0 {
				return refuse(late[at], " gets its value too late for ON CONFLICT, because the condition of the index "+x.Name+
					" uses it: give the sequence column a value, or name the columns of another index")
			}
		}
	}
	fields := append(slices.Clone(row.fields), value.OfInt(0))
	for _, c := range t.Fitted {
		fields[c], _ = t.Columns[c].Fit(fields[c])
	}
	for _, c := range t.Computed {
		if slices.Contains(late, c) {
			if row.given[c] && !row.fields[c].IsNull() {
				return refuse(c, " is computed from a number that the row doesn't have yet: leave it out")
			}
			continue
		}
		v, cost, err := t.Columns[c].Compute(value.CopyObject(t.RowType.Shape, fields))
		e.cost += cost
		if err != nil {
			v = value.Value{}
		} else if row.given[c] && !row.fields[c].IsNull() && !value.Equal(row.fields[c], v) {
			return refuse(c, " is computed, and has another value than the given one: leave it out")
		}
		fields[c], row.fields[c] = v, v
	}
	return value.OfObject(t.RowType.Shape, fields), nil
}

// lateColumns returns those that a row gets only when it is inserted: numbers, and what is computed from them.
func lateColumns(t *schema.Table, given []bool) []int {
	numbers := slices.DeleteFunc(slices.Clone(t.Sequences), func(c int) bool { return given[c] })
	late := slices.Clone(numbers)
	for _, c := range t.Computed {
		if slices.ContainsFunc(numbers, t.Columns[c].Computed.Uses) {
			late = append(late, c)
		}
	}
	return late
}

// conflicting returns the fields of the row that has the same values in a key or index, even if the caller may not see it.
// It finds none if those values alone hide a row. The log then refuses the new one.
func (e *evaluation) conflicting(x *schema.Index, row *newRow) (old []value.Value, err error) {
	t, r := e.table, engine.Range{}
	for _, column := range uniqueColumns(t, x) {
		v, misfit := t.Columns[column].Fit(row.fields[column])
		if r.Equal = append(r.Equal, v); v.IsNull() || misfit != nil { // or a new number
			return nil, nil
		}
		isFromNumber := t.Columns[column].Sequence || slices.ContainsFunc(t.Sequences, t.Columns[column].Computed.Uses)
		if e.numbered && isFromNumber { // an earlier row may get this value
			err = cmp.Or(err, e.draft.Read(t, true))
		}
	}
	c := e.draft.View().Cursor(t, x, nil, func() error { return nil })
	defer c.Close()
	if err = cmp.Or(err, e.charge(seekCost), c.Start(&r, false)); err != nil || !c.Valid() {
		return nil, err
	}
	old = make([]value.Value, len(t.Columns))
	for i := 0; i < len(old) && err == nil; i++ {
		old[i], err = c.Value(i)
	}
	return old, err
}

func (e *evaluation) resolve(u upsert, old []value.Value, excluded *newRow) error {
	t := e.table
	visible, err := e.access(t)
	hidden := false
	if err == nil && visible != nil {
		hidden, err = e.isHidden(old, visible)
	}
	if hidden { // then its WHERE must not even see it
		return e.asAbort(e.meetHidden(u, excluded, visible), true)
	}
	if u.update == nil {
		return e.asAbort(err, true)
	}
	given := slices.Concat(old, excluded.fields)
	for i := range t.Columns {
		if v := &given[len(old)+i]; kindOf(t, i) == lang.KJSON && !v.IsNull() {
			*v = value.OfString(string(value.AppendRawJSON(nil, *v)))
		}
	}
	var changed *newRow
	if err == nil {
		err = e.each(u.update.request(e.args, given), true, func(rows *Rows) error {
			changed = new(e.read(u.update.into, rows.Values(), rows.misfit, false))
			return nil
		})
	}
	if err != nil || changed == nil {
		return e.asAbort(err, true)
	}
	return e.add(program.Update, changed)
}

func (e *evaluation) isHidden(old []value.Value, visible engine.RowFilter) (bool, error) {
	var r engine.Range
	for _, column := range e.table.Key {
		r.Equal = append(r.Equal, old[column])
	}
	c := e.draft.View().Cursor(e.table, nil, visible, func() error { return nil })
	defer c.Close()
	err := c.Start(&r, false)
	return err == nil && !c.Valid(), err
}

// meetHidden resolves a conflict with a hidden row. If the new row is out of the caller's reach too, the log
// refuses it as if there were no conflict. So nobody learns which keys another tenant has.
func (e *evaluation) meetHidden(u upsert, row *newRow, visible engine.RowFilter) error {
	switch own, err := visible(value.OfObject(e.table.RowType.Shape, append(slices.Clone(row.fields), value.OfInt(0)))); {
	case err != nil || own && u.update == nil:
		return err
	case !own:
		return e.add(program.Insert, row)
	}
	return &program.Abort{Code: access.Code, Message: "the new row conflicts with a row of " + e.table.Name + " that the caller may not see"}
}
