package writeback

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"lockstep/engine/lang"
	"lockstep/router/client"
	"lockstep/router/columntype"
	"lockstep/router/outline"
)

// maxCounted is the largest limit of a scan. The rows that refer to one row are counted up to it.
const maxCounted = 10_000

// reference is a reference of the target, with the target's names.
type reference struct {
	outline.Reference
	name  string
	child *table

	index string   // finds the children of a row; empty: the key does
	order []string // the Columns in the order of that index
}

// pointer is the value of a reference in some row. Deleting the parent would affect that row.
type pointer struct {
	via    *reference
	parent string // see identify
}

// referencesOf returns all references of a group's tables in a fixed order.
func referencesOf(tables map[string]*table) (all []*reference) {
	for _, tableName := range slices.Sorted(maps.Keys(tables)) {
		t := tables[tableName]
		orders := map[string][]string{"": t.Key}
		for _, index := range t.IndexNames() {
			if _, partial := t.Partial[index]; partial {
				continue
			}
			orders[index] = t.Indexes[index].Columns
		}
		for _, name := range slices.Sorted(maps.Keys(t.References)) {
			if _, hasOwn := orders["_by_"+name]; hasOwn {
				orders["_by_"+name] = t.References[name].Columns
			}
		}
		for _, name := range slices.Sorted(maps.Keys(t.References)) {
			r := &reference{Reference: t.References[name], name: name, child: t}
			r.chooseIndex(orders)
			all = append(all, r)
		}
	}
	return all
}

// chooseIndex takes the first index that begins with the reference's columns. A schema always has one.
func (r *reference) chooseIndex(orders map[string][]string) {
	for _, index := range slices.Sorted(maps.Keys(orders)) {
		start := orders[index][:min(len(orders[index]), len(r.Columns))]
		isMissing := func(column string) bool { return !slices.Contains(start, column) }
		if !slices.ContainsFunc(r.Columns, isMissing) {
			r.index, r.order = index, start
			return
		}
	}
}

// identify is equal for the key of a row in the table parent, and for the columns of t that refer to it.
// It is empty if one of them is null.
func identify(parent string, t *table, columns []string, r row) string {
	for _, name := range columns {
		if r[name] == nil || string(r[name]) == "null" {
			return ""
		}
		parent += " " + string(columntype.Of(t.Columns[name].Type).Canonical(r[name])) // the scales may differ
	}
	return parent
}

// target returns the table that gets the rows.
func (j *tableJob) target() *table { return named(j.targets, j.table.name) }

// incoming returns the references that lead to the table.
func (j *tableJob) incoming() (found []*reference) {
	name := j.target().name
	for _, r := range j.references {
		if r.Table == name {
			found = append(found, r)
		}
	}
	return found
}

// pointersOf returns what a row of the target refers to.
func (j *tableJob) pointersOf(r row) (found []pointer) {
	target := j.target()
	for _, via := range j.references {
		if via.child != target {
			continue
		}
		if parent := identify(via.Table, target, via.Columns, r); parent != "" {
			found = append(found, pointer{via, parent})
		}
	}
	return found
}

// countStep counts the rows that refer to the row whose key is x.key.
func (j *tableJob) countStep(via *reference, as string) object {
	key := j.table.keyOf("x.key")
	var prefix []string
	for _, column := range via.order {
		prefix = append(prefix, key[slices.Index(via.Columns, column)])
	}
	scan := object{"table": via.child.name, "prefix": prefix, "count": true, "limit": maxCounted, "as": as}
	if j.language >= lang.SafetyVersion {
		scan["partial"] = true
	}
	if via.index != "" {
		scan["index"] = via.index
	}
	return object{"scan": scan}
}

// countChildren returns for each row how many refer to it, in the order of incoming.
func (j *tableJob) countChildren(ctx context.Context, rows []*extra) ([][]int, error) {
	var steps []object
	list := ""
	for i, via := range j.incoming() {
		steps = append(steps, j.countStep(via, fmt.Sprint("n", i)))
		list += fmt.Sprintf("n%d, ", i)
	}
	if len(steps) == 0 {
		return make([][]int, len(rows)), nil
	}
	each := object{"in": "params.items", "as": "x", "do": steps, "collect": "[" + list[:len(list)-len(", ")] + "]", "into": "counts"}
	doc, err := document(each, j.extraType(), rows, "counts")
	if err != nil {
		return nil, err
	}
	answer, err := j.client.QueryWith(ctx, j.Target, doc, client.QueryOptions{})
	if causedByRows(err) && len(rows) > 1 {
		first, err := j.countChildren(ctx, rows[:len(rows)/2])
		if err != nil {
			return nil, err
		}
		second, err := j.countChildren(ctx, rows[len(rows)/2:])
		return append(first, second...), err
	}
	if err != nil {
		return nil, fmt.Errorf("counting the rows that refer to %s: %w", j.table.name, err)
	}
	var counts [][]int
	if json.Unmarshal(answer.Result, &counts) != nil || len(counts) != len(rows) {
		return nil, fmt.Errorf("unexpected answer to a query: %.100s", answer.Result)
	}
	return counts, nil
}

// readLanguage finds the target's version of the language, because earlier ones know no partial scans.
func (j *job) readLanguage(ctx context.Context) error {
	s, err := j.client.TypedSchema(ctx, j.Target)
	if err != nil {
		return fmt.Errorf("reading the schema of %s: %w", j.Target, err)
	}
	var doc struct{ Derived struct{ Language uint32 } }
	err = json.Unmarshal(s.Document, &doc)
	j.language = doc.Derived.Language
	return err
}
