package schema

import (
	"fmt"
	"slices"
	"strings"

	"lockstep/engine/lang"
)

// ReorderedTables lists the tables whose columns change places. SQL's * and an INSERT without a list follow
// the order of the schema's files, so programs would read and write other columns without an error.
// next may be old itself, if only the order of doc differs.
func ReorderedTables(old, next *Schema, doc *Document) (list []Dependant) {
	if old.Language < lang.SafetyVersion {
		return nil
	}
	for _, was := range old.Tables {
		is := next.TableByID(was.ID)
		if is == nil {
			continue
		}
		before := writtenColumns(old.Doc, was.Name)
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
			detail := fmt.Sprintf("%s: they change places, so SQL's * and an INSERT without a list get other columns; keep the order %s",
				place, strings.Join(before, ", "))
			list = append(list, Dependant{Kind: OnCallers, Name: place, Detail: detail})
		}
	}
	return list
}

// writtenColumns returns nil if the document was stored without its order.
func writtenColumns(doc *Document, table string) (names []string) {
	if columns := doc.Outline().Find("tables", table, "columns"); columns != nil {
		for _, part := range columns.Parts {
			names = append(names, part.Key)
		}
	}
	return names
}
