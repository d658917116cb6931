package schema

import (
	"lockstep/engine/schema/body"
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
	return r
}

// Mistakes returns those of the Review of a group's first schema. It leaves other problems to Parse.
func Mistakes(src []byte) []Problem {
	doc, _ := Parse(src)
	if doc == nil {
		return nil
	}
	return doc.Review(nil).Mistakes.List()
}
