package writeback

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"lockstep/cmd/lockstep/internal/parents"
	"lockstep/router/client"
	"lockstep/router/columntype"
	"lockstep/router/outline"
)

// identity is equal for a row's key and for the columns of a reference to it. Columns have the target's names.
func (o orphan) identity(table string, columns []string) string {
	t := o.of.table
	for _, name := range t.inSource(columns) {
		table += " " + string(columntype.Of(t.Columns[name].Type).Canonical(o.write.Values[name])) // the scales may differ
	}
	return table
}

// rules returns the name and the rules of the row's table in the target.
func (o orphan) rules() (string, outline.Table) {
	name := o.of.rules.Name(o.of.table.name)
	return name, o.of.rules.Tables[name]
}

func (o orphan) key() string {
	name, t := o.rules()
	return o.identity(name, t.Key)
}

// missing returns the positions of the rows that the target lacks, by their keys.
func missing(rows []orphan) map[string]int {
	at := map[string]int{}
	for i, o := range rows {
		if o.write.Revision == 0 {
			at[o.key()] = i
		}
	}
	return at
}

// cycles groups the rows that need each other, and sorts the groups parents first.
func (j *job) cycles(rows []orphan) (groups [][]orphan) {
	at := missing(rows)
	for _, positions := range parents.First(len(rows), func(i int) (found []int) {
		_, t := rows[i].rules()
		for _, name := range slices.Sorted(maps.Keys(t.References)) {
			if parent, ok := at[rows[i].identity(t.References[name].Table, t.References[name].Columns)]; ok {
				found = append(found, parent)
			}
		}
		return found
	}) {
		var group []orphan
		for _, i := range positions {
			group = append(group, rows[i])
		}
		groups = append(groups, group)
	}
	return groups
}

// writeCycle writes rows that need each other. It is one transaction, so nobody sees a stand-in, and
// an interrupted run leaves none behind.
func (j *job) writeCycle(ctx context.Context, rows []orphan) error {
	for i, o := range rows { // the target may have issued a parent's number meanwhile
		if kept, err := o.of.withoutStrangers(ctx, []write{o.write}); len(kept) == 0 {
			j.orphans = append(j.orphans, slices.Delete(rows, i, i+1)...)
			return err
		}
	}
	doc, err := j.cycleTransaction(rows)
	if err == nil {
		_, err = j.client.Transact(ctx, j.Target, doc, "")
	}
	if err != nil && !causedByRows(err) {
		return err
	}
	p, refused := errors.AsType[*client.Problem](err)
	for _, o := range rows {
		if !refused {
			o.of.recordWritten(o.write)
			continue
		}
		why := *p
		why.Detail = inCycle(len(rows), p.Detail)
		o.of.refuse(o.write, &why)
	}
	return nil
}

func inCycle(rows int, detail string) string {
	return fmt.Sprintf("it is one of %d rows that refer to each other: %s", rows, detail)
}

// cycleTransaction inserts the rows with stand-ins, and then gives them their values.
func (j *job) cycleTransaction(rows []orphan) ([]byte, error) {
	var names []string
	byTable := map[string][]orphan{}
	for _, o := range rows {
		if byTable[o.of.table.name] = append(byTable[o.of.table.name], o); len(byTable[o.of.table.name]) == 1 {
			names = append(names, o.of.table.name)
		}
	}
	names, _ = j.rules.Order(names) // references without a stand-in lead to earlier tables
	var inserts, updates []object
	types, params, unwritten := object{}, object{}, missing(rows)
	for _, name := range names {
		var first, second []write
		for _, o := range byTable[name] {
			delete(unwritten, o.key())
			w, changed := o.withStandIns(unwritten)
			if first = append(first, w); changed {
				second = append(second, o.write)
			}
		}
		steps, itemType := byTable[name][0].of.table.steps()
		each := func(writes []write, steps []object) object {
			param := fmt.Sprint("items", len(params))
			types[param], params[param] = []object{itemType}, writes
			return object{"each": object{"in": "params." + param, "as": "w", "do": steps}}
		}
		if inserts = append(inserts, each(first, steps)); len(second) > 0 {
			updates = append(updates, each(second, steps[1:]))
		}
	}
	return encode(object{"steps": append(inserts, updates...), "types": types, "params": params})
}

// withStandIns replaces the references to unwritten rows: with null, or else with the row's own key.
func (o orphan) withStandIns(unwritten map[string]int) (w write, changed bool) {
	w = write{Values: maps.Clone(o.write.Values)}
	name, t := o.rules()
	source := o.of.table.sourceNames
	for _, r := range t.References {
		if _, ok := unwritten[o.identity(r.Table, r.Columns)]; !ok {
			continue
		}
		optional := t.Optional(r)
		for i, column := range r.Columns {
			if slices.Contains(optional, column) {
				w.Values[source[column]], changed = []byte("null"), true
			} else if len(optional) == 0 && r.Table == name && !slices.Contains(t.Key, column) {
				w.Values[source[column]], changed = o.write.Values[source[t.Key[i]]], true
			}
		}
	}
	return w, changed
}
