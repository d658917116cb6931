package transfer

import (
	"fmt"
	"maps"
	"slices"

	"lockstep/cmd/lockstep/importer"
	"lockstep/router/outline"
)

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
