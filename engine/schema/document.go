package schema

import (
	"bytes"
	"sync/atomic"

	"lockstep/engine/schema/body"
	"lockstep/engine/schema/tree"
	"lockstep/engine/zone"
)

// Problem is an error in a document; see tree.Problem.
type Problem = tree.Problem

// Document is a schema document that was parsed, but not compiled.
type Document struct {
	root      *tree.Node
	canonical []byte
	zones     map[string]*zone.Rules
	outline   atomic.Pointer[tree.Outline] // the only part that may change
	generated bool                         // it came as one line without a name, so its lines mean nothing
}

// Derived is a field of a document with derived information, like the types of results.
// It is shown on request and ignored when a document is applied, so that a document can
// be read, changed and applied.
const Derived = "derived"

// Sections returns the fields of a document.
func Sections() []string {
	return []string{"tables", "procedures", "topics", "schedules", "functions", TimeZones}
}

// earlySections is the number of Sections before lang.ApplicationsVersion.
const earlySections = 4

// Parse parses a user's schema document in YAML or JSON, or one that consists of Files. If the
// document is nil, there is at least one problem.
func Parse(src []byte) (*Document, []Problem) { return ParseFile("", src) }

// ParseFile is Parse for a document whose file has a name.
func ParseFile(name string, src []byte) (*Document, []Problem) {
	var ps tree.Problems
	root, generated := parseSections(name, src, &ps)
	for _, procedure := range tree.Root(root, &ps).Field("procedures").Entries() {
		body.Expand(procedure.Value)
	}
	if !ps.None() {
		return nil, ps.List()
	}
	doc := newDocument(root)
	doc.generated = generated
	doc.outline.Store(tree.OutlineOf(root, !generated))
	return doc, nil
}

func parseSections(name string, src []byte, ps *tree.Problems) (root *tree.Node, generated bool) {
	switch root = parseFile(name, src, ps); {
	case root == nil:
	case len(root.Keys) == 1 && root.Keys[0] == Files:
		root = mergeFiles(tree.Root(root, ps).Field(Files))
	default:
		checkSections(root, Sections(), ps)
		generated = name == "" && !bytes.ContainsAny(bytes.TrimSpace(src), "\r\n")
	}
	return root, generated
}

// ParseSoundPart serves to find more errors in a document whose bodies have syntax errors. It cuts off each
// procedure at its first one. The result is nil if the document has other problems.
func ParseSoundPart(src []byte) *Document {
	var ps tree.Problems
	root, _ := parseSections("", src, &ps)
	if !ps.None() {
		return nil
	}
	body.ExpandSoundParts(tree.Root(root, &ps).Field("procedures").Entries())
	return newDocument(root)
}

// newDocument gives a tree its canonical form.
func newDocument(root *tree.Node) *Document {
	orderParams(root)
	keepDecimals(root)
	return &Document{root: root, canonical: root.AppendCanonical(nil)}
}

// checkSections prepares the top of a file, and reports whether it has only these sections.
func checkSections(root *tree.Node, sections []string, ps *tree.Problems) bool {
	if d := root.Get(Derived); d != nil && d.Kind == tree.Map {
		root.Drop(Derived)
	}
	top, before := tree.Root(root, ps), ps.Len()
	top.Object(nil, sections...)
	for _, section := range sections {
		switch part := top.Field(section); {
		case !part.Here() || part.Node.Kind == tree.Null:
		case section == TimeZones:
			part.IsList()
		default:
			part.IsMap()
		}
	}
	return ps.Len() == before
}

// Canonical returns the document as JSON without white space and with sorted keys. This
// form is hashed, and begins the Stored one. Parsing it gives an equal document. The caller must
// not change it.
func (d *Document) Canonical() []byte { return d.canonical }

// Cursor returns a cursor at the top of the document, which adds problems to ps.
func (d *Document) Cursor(ps *tree.Problems) tree.Cursor { return tree.Root(d.root, ps) }
