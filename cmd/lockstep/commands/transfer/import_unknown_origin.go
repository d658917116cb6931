package transfer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"lockstep/cmd/lockstep/importer"
	"lockstep/router/client"
	"lockstep/router/outline"
)

// maxInserted keeps the keys of unchangedRows within about 100 MB.
const maxInserted = 1_000_000

// isForeign reports whether a folder without an origin shows that another group wrote it. A row that differs
// doesn't show that: the group may have changed it, or a person the file. What can't be read shows nothing.
func (f *folderImport) isForeign(ctx context.Context, doc *outline.Schema, document []byte, input importer.Rows, only string) bool {
	if f.counters == nil { // a person wrote the folder
		return false
	}
	for table, theirs := range f.counters {
		ours, _ := f.cl.Sequences(ctx, f.group, doc.Name(table))
		for column, last := range ours {
			if last > 0 && theirs[column] > last { // at 0, the table may have been added again
				return true
			}
		}
	}
	if f.upsert && only != "" { // a file of parents may be a correction if the folder has all their children
		attached, _ := importer.FindStranger(document, input, f.storedRows(ctx), false, only)
		lacking, _ := importer.FindStranger(document, input, f.storedRows(ctx), true, "")
		if attached == "" && lacking == "" {
			return false
		}
	}
	foreign, _ := importer.HasChildOfStranger(document, input, f.storedRows(ctx), f.unchangedRows(ctx, doc))
	return foreign
}

// unchangedRows reads the rows that the change feed shows as inserted and never changed. No export of the group has other values for them.
func (r *importRun) unchangedRows(ctx context.Context, doc *outline.Schema) importer.Rows {
	return func(table string, visit func([]string, []byte) error) error {
		if known, err := tableNames(r.lastSchema); !known[table] {
			return err
		}
		unchanged, err := r.unchangedKeys(ctx, table, 0)
		if p, ok := errors.AsType[*client.Problem](err); ok && p.Code == "compacted" {
			unchanged, err = r.unchangedKeys(ctx, table, p.Revision)
		}
		if err != nil {
			return err
		}
		return r.storedRows(ctx)(table, func(names []string, row []byte) error {
			var values map[string]json.RawMessage
			err := json.Unmarshal(row, &values)
			var key []json.RawMessage
			for _, column := range doc.Tables[table].Key {
				key = append(key, values[column])
			}
			if err != nil || !unchanged[keyText(key)] {
				return err
			}
			return visit(names, row)
		})
	}
}

func keyText(key any) string {
	text, _ := json.Marshal(key) // it was read from JSON
	return string(text)
}

func (r *importRun) unchangedKeys(ctx context.Context, table string, from uint64) (map[string]bool, error) {
	unchanged := map[string]bool{}
	for e, err := range r.cl.Changes(ctx, r.group, client.ChangesOptions{From: from, Once: true, Tables: []string{table}}) {
		if err != nil {
			return nil, err
		} else if len(e.Schema) > 0 { // it may have changed any row
			clear(unchanged)
		}
		for _, c := range e.Changes {
			key := keyText(c.Key)
			if _, seen := unchanged[key]; seen || len(unchanged) < maxInserted {
				unchanged[key] = !seen && c.Op == "insert"
			}
		}
	}
	return unchanged, nil
}

// noteNumbers warns if an input has met numbered rows, or refers to some, that could not be compared.
func (r *importRun) noteNumbers(t importTable, report *importer.Report) {
	doc, err := outline.Read(r.lastSchema)
	if err != nil || r.sameRows {
		return
	}
	const advice = "If another sequence issued them, a row that refers to one gets the wrong parent; --same-rows says that they mean the same rows"
	table := doc.Name(t.name)
	met := report.Updated+report.Skipped > 0 || slices.ContainsFunc(report.Rejections, func(r *importer.Rejection) bool { return r.Code == "already_exists" })
	if met && !t.isNew && !r.compared && doc.IsTarget(table) && doc.Tables[table].Numbered() {
		r.warn(fmt.Sprintf("the input has numbers that %s has too. %s", table, advice))
	}
	for _, name := range slices.Sorted(maps.Keys(doc.Tables[table].References)) {
		to := doc.Tables[table].References[name]
		given := len(t.source.Columns()) == 0 || slices.ContainsFunc(t.source.Columns(), func(c string) bool { return slices.Contains(to.Columns, c) })
		withParents := to.Table == table || slices.ContainsFunc(r.inputTables, func(other string) bool { return doc.Name(other) == to.Table })
		if given && !withParents && report.Inserted+report.Updated > 0 && doc.Tables[to.Table].Numbered() {
			r.warn(fmt.Sprintf("%s.%s has numbers of %s, whose rows the input lacks. %s", table, name, to.Table, advice))
		}
	}
}
