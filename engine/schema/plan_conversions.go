package schema

import (
	"bytes"
	"fmt"
	"slices"

	"lockstep/engine/lang"
	"lockstep/engine/prose"
	"lockstep/engine/schema/tree"
)

// Revalued is a column of the old schema whose values may mean something else after a change.
type Revalued struct {
	Table  *Table
	Column *Column
}

// String returns TABLE.COLUMN.
func (r Revalued) String() string { return r.Table.Name + "." + r.Column.Name }

// Warn adds a warning about a place, unless the plan has it.
func (p *Plan) Warn(place, format string, args ...any) {
	text := place + ": " + prose.Sprintf(format, args...)
	if !slices.Contains(p.Warnings, text) {
		p.Warnings = append(p.Warnings, text)
	}
}

// Risk adds a way in which the change may lead to wrong results, unless the plan has it.
func (p *Plan) Risk(kind DependantKind, place, format string, args ...any) {
	risk := Dependant{Kind: kind, Name: place, Detail: place + ": " + prose.Sprintf(format, args...)}
	if !slices.Contains(p.Risks, risk) {
		p.Risks = append(p.Risks, risk)
	}
}

// conversion warns if the from of an existing column is left out or may be repeated.
func (p *Plan) conversion(old *Schema, before, t *Table, was, col *Column) {
	place, v := "tables."+t.Name+".columns."+col.Name, old.judge(t, col, before)
	if t.language < lang.UpkeepVersion && was.from.text != "" && was.from.text != col.from.text && !describeFrom(before, was, before).Cast {
		p.Warn(place, "applying a schema with its former from converts the rows again; language 8 prevents that")
	}
	if !v.runs && v.earlier != nil {
		p.Warn(place, "%s, so it doesn't run again, not even for rows written since; to repeat it for all rows, add again: %d", v.earlier.happened(), v.earlier.Again+1)
	}
	if !v.runs || describeFrom(t, col, before).Cast {
		return
	}
	if v.earlier != nil {
		p.Risk(OnColumn, place, "%s, and runs again; to keep the values, leave out from; language 8 prevents such repeats", v.earlier.happened())
	} else if was.Type.Kind == col.Type.Kind && col.from.again == 0 && old.mayLackHistory(before) {
		p.Risk(OnColumn, place, "this conversion may have run before, and would then run again: the group doesn't know all earlier ones of the table")
	} else if was.Type.Kind == col.Type.Kind && col.from.again == 0 { // it may be an earlier one in other words
		for _, c := range slices.Backward(slices.Concat(old.historyOf(before, was))) {
			if !c.Cast && c.Revision != 0 {
				p.Risk(OnColumn, place, "its values have already been through %s, and this from runs on the result; to keep them, leave it out", c.From)
				break
			}
		}
	}
	p.Revalued = append(p.Revalued, Revalued{before, was})
	if col.Default != nil && col.defaultText == was.defaultText {
		p.Risk(OnColumn, place+".default", "it stays the same although the column is converted; check that it fits the new values")
	}
	for i, k := range t.Checks {
		if before.hasCheck(k) && slices.Contains(t.Names(k.Columns), col.Name) {
			check := fmt.Sprintf("tables.%s.checks[%d]", t.Name, i)
			p.Risk(OnColumn, check, "it stays the same although %s is converted; check that it fits the new values", col.Name)
		}
	}
}

// replacement notes the dropped columns that a new one is computed from: that is a conversion too.
func (p *Plan) replacement(before, t *Table, col *Column) {
	if col.from.text == "" {
		return
	}
	for _, read := range describeFrom(t, col, before).inputs {
		if at, ok := before.ColumnByID(read.id); ok {
			source := Revalued{before, &before.Columns[at]}
			if _, kept := t.Column(source.Column.Name); !kept && !slices.Contains(p.Revalued, source) {
				p.Revalued = append(p.Revalued, source)
			}
		}
	}
}

// scheduleParams notes the values that schedules still give to params whose types change.
func (p *Plan) scheduleParams(was, is tree.Cursor) {
	given := func(doc tree.Cursor, schedule, param string) (written, declared []byte) {
		s := section(doc, "schedules").Get(schedule)
		v := member(member(s, "params"), param)
		if v == nil {
			return nil, nil
		}
		procedures, called := section(doc, "procedures"), s.Get("call").Text
		for _, name := range []string{called, newNames(procedures)[called]} {
			for _, key := range []string{param, param + "?"} {
				if t := member(member(procedures.Get(name), "params"), key); t != nil {
					declared = t.AppendCanonical(nil)
				}
			}
		}
		return v.AppendCanonical(nil), declared
	}
	for _, s := range is.Field("schedules").Entries() {
		for _, param := range s.Value.Field("params").Entries() {
			before, from := given(was, s.Key, param.Key)
			if after, to := given(is, s.Key, param.Key); bytes.Equal(before, after) && !bytes.Equal(from, to) {
				p.Risk(OnSchedule, param.Value.Path.String(), "it stays the same although the param gets another type; check that it still means the same")
			}
		}
	}
}
