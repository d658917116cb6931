package schema

import (
	"fmt"

	"lockstep/engine/schema/tree"
)

// Problem is an error in a document; see tree.Problem.
type Problem = tree.Problem

// Document is a schema document that was parsed, but not compiled.
type Document struct {
	root      *tree.Node
	canonical []byte
}

// Derived is a field of a document with derived information, like the types of results.
// It is shown on request and ignored when a document is applied, so that a document can
// be read, changed and applied.
const Derived = "derived"

// Parse parses a schema document in YAML or JSON. If the document is nil, there is at
// least one problem, and all are of class tree.Malformed.
func Parse(src []byte) (*Document, []Problem) {
	root, problems := tree.Parse(src, DocumentLimits())
	if problems != nil {
		return nil, problems
	}
	if d := root.Get(Derived); d != nil && d.Kind == tree.Map {
		root.Drop(Derived)
	}
	var ps tree.Problems
	top := tree.Root(root, &ps)
	if sections := []string{"tables", "procedures", "topics", "schedules"}; top.Object(nil, sections...) {
		for _, section := range sections {
			if part := top.Field(section); part.Here() && part.Node.Kind != tree.Null {
				part.IsMap()
			}
		}
	}
	if !ps.None() {
		return nil, ps.List()
	}
	keepDecimals(root)
	return &Document{root: root, canonical: root.AppendCanonical(nil)}, nil
}

// Canonical returns the document as JSON without white space and with sorted keys. This
// form is logged, hashed and stored. Parsing it gives an equal document. The caller must
// not change it.
func (d *Document) Canonical() []byte { return d.canonical }

// Cursor returns a cursor at the top of the document, which adds problems to ps.
func (d *Document) Cursor(ps *tree.Problems) tree.Cursor { return tree.Root(d.root, ps) }

// reparse parses a stored document. If that fails, the store is damaged.
func reparse(canonical []byte) (*Document, error) {
	doc, problems := Parse(canonical)
	if problems != nil {
		return nil, fmt.Errorf("reading the stored schema document: %s", problems[0])
	}
	return doc, nil
}
