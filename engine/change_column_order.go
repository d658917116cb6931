package engine

import (
	"fmt"
	"slices"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/schema"
)

// reorderedTables lists the tables whose columns change places. SQL's * and an INSERT without a list follow
// the order of the schema's files, so programs would read and write other columns without an error.
// next may be the present schema, if only the order of doc differs.
func (v *View) reorderedTables(next *schema.Schema, doc *schema.Document) (list []schema.Dependant) {
	if v.compiled.Language < lang.SafetyVersion {
		return nil
	}
	for _, was := range v.compiled.Tables {
		is := next.TableByID(was.ID)
		if is == nil {
			continue
		}
		before := writtenColumns(v.compiled.Doc, was.Name)
		var places []int // in before, of the columns that stay
		for _, name := range writtenColumns(doc, is.Name) {
			if at, stays := is.Column(name); stays {
				if old, existed := was.Predecessor(&is.Columns[at]); existed {
					places = append(places, slices.Index(before, was.Columns[old].Name))
				}
			}
		}
		places = slices.DeleteFunc(places, func(place int) bool { return place < 0 })
		if !slices.IsSorted(places) {
			place := "tables." + is.Name + ".columns"
			detail := fmt.Sprintf("%s: they change places, so SQL's * and an INSERT without a list get other columns; keep the order %s", place, strings.Join(before, ", "))
			list = append(list, schema.Dependant{Kind: schema.OnCallers, Name: place, Detail: detail})
		}
	}
	return list
}

// writtenColumns returns nil if the document was stored without its order.
func writtenColumns(doc *schema.Document, table string) (names []string) {
	if columns := doc.Outline().Find("tables", table, "columns"); columns != nil {
		for _, part := range columns.Parts {
			names = append(names, part.Key)
		}
	}
	return names
}
