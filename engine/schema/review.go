package schema

import (
	"lockstep/engine/schema/body"
	"lockstep/engine/schema/tree"
)

// expressionPlaces are the parts of a schema that have expressions.
var expressionPlaces = []string{
	"functions.*.expr",
	"tables.*.columns.*.default", "tables.*.columns.*.from", "tables.*.columns.*.computed",
	"tables.*.indexes.*.where", "tables.*.checks",
	"schedules.*.params",
	"procedures.*.steps", "procedures.*.return",
}

// Review finds the text that means something else than it shows. present is the schema that the
// document replaces, or nil.
func (d *Document) Review(present *Document) *body.Review {
	r := new(body.Review)
	if present != nil {
		r.Stored = present.canonical
	}
	r.Document(d.root, expressionPlaces...)
	for _, table := range tree.Root(d.root, &r.Mistakes).Field("tables").Entries() {
		refusePoints(table.Value.Field("columns"))
	}
	return r
}

// refusePoints finds numbers like 1.000 in columns of whole numbers.
func refusePoints(columns tree.Cursor) {
	for _, column := range columns.Entries() {
		at := column.Value
		typ := at.Field("type")
		if !typ.Here() || typ.Node.Text != "int" && typ.Node.Text != "uint" {
			continue
		}
		for _, number := range append(at.Field("one_of").Elements(), at.Field("default"), at.Field("from"), at.Field("computed")) {
			number.RefusePoint()
		}
	}
}

// Mistakes returns those of the Review of a group's first schema. It leaves other problems to Parse.
func Mistakes(src []byte) []Problem {
	doc, _ := Parse(src)
	if doc == nil {
		return nil
	}
	return doc.Review(nil).Mistakes.List()
}
