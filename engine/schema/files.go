package schema

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"lockstep/engine/schema/tree"
)

// Files is the only field of a document that consists of several files. It has their texts by name.
const Files = "files"

// maxFileNameBytes limits the name of a file, with the folders below that of the schema.
const maxFileNameBytes = 512

// parseFile parses one file, and notes its name in all nodes and problems.
func parseFile(name string, src []byte, ps *tree.Problems) *tree.Node {
	if len(name) > maxFileNameBytes || !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl) {
		tree.Root(nil, ps).Fail(tree.Malformed, "rename the file %.64q: a name has at most %d bytes of UTF-8, and no control characters", name, maxFileNameBytes)
		return nil
	}
	root, problems := tree.Parse(src, DocumentLimits())
	for _, p := range problems {
		p.File = name
		ps.Add(p)
	}
	if root != nil && name != "" {
		setFile(root, name)
	}
	return root
}

func setFile(n *tree.Node, name string) {
	n.File = name
	for _, item := range n.Items {
		setFile(item, name)
	}
}

// mergeFiles unites the sections of files, in the order of the files' names.
func mergeFiles(files tree.Cursor) *tree.Node {
	all, ps := &tree.Node{Kind: tree.Map}, files.Problems
	if files.IsMap() && len(files.Node.Keys) == 0 {
		files.Fail(tree.Malformed, "a schema needs at least one file")
	}
	defined := map[[2]string]string{} // where, by section and name
	for _, f := range files.Entries() {
		text, ok := f.Value.Text()
		if !ok {
			continue
		}
		root := parseFile(f.Key, []byte(text), ps)
		if root == nil || !checkSections(root, Sections(), ps) {
			continue
		}
		for i, name := range root.Keys {
			part := root.Items[i]
			if was := all.Get(name); was == nil || was.Kind == tree.Null {
				setField(all, name, &tree.Node{Kind: part.Kind, File: part.File, Line: part.Line, Column: part.Column})
			}
			mergeSection(all.Get(name), name, tree.Root(root, ps).Field(name), defined)
		}
	}
	return all
}

func mergeSection(into *tree.Node, section string, part tree.Cursor, defined map[[2]string]string) {
	n := part.Node
	for i, item := range n.Items {
		if n.Kind == tree.List { // each file may declare the zones that it uses
			if id := [2]string{section, item.Text}; defined[id] == "" {
				into.Items, defined[id] = append(into.Items, item), tree.Where(n.File, item.Line)
			}
			continue
		}
		id := [2]string{section, n.Keys[i]}
		if first := defined[id]; first != "" {
			at := tree.Cursor{Node: &tree.Node{File: n.File, Line: n.KeyLine[i]}, Path: part.Path.Key(id[1]), Problems: part.Problems}
			at.Fail(tree.Malformed, "this name is also defined at %s; rename or remove one of the two", first)
			continue
		}
		defined[id] = tree.Where(n.File, n.KeyLine[i])
		into.Keys, into.KeyLine, into.Items = append(into.Keys, id[1]), append(into.KeyLine, n.KeyLine[i]), append(into.Items, item)
	}
}

// Outline returns the files, lines and order in which the document was written; nil if it was
// stored without them. They are only for people: no outcome may depend on them.
func (d *Document) Outline() *tree.Outline { return d.outline.Load() }

// AsWritten returns the document as JSON, with the keys in the order of its files.
func (d *Document) AsWritten() []byte { return d.Outline().AppendJSON(nil, d.root) }

// MoveTo takes the outline of the same schema in other files or lines, and reports whether it differs.
func (d *Document) MoveTo(same *Document) bool {
	moved := d.Moved(same)
	if moved {
		d.outline.Store(same.Outline())
	}
	return moved
}

// Moved reports whether MoveTo would change anything.
func (d *Document) Moved(same *Document) bool {
	was, is := d.Outline(), same.Outline()
	return is != nil && (was == nil || !slices.Equal(was.AppendBinary(nil), is.AppendBinary(nil)))
}

// KeepPlaces gives a generated document the places of the definitions that it shares with the present
// one, which may be nil. So a program that adds a table doesn't erase the lines of everything else.
func (d *Document) KeepPlaces(present *Document) {
	switch {
	case !d.generated || present == nil:
	case slices.Equal(d.canonical, present.canonical):
		d.outline.Store(present.Outline())
	default:
		outline := tree.OutlineOf(d.root, false)
		for s, section := range outline.Parts {
			for i, part := range section.Parts {
				was, place := member(present.root.Get(section.Key), part.Key), present.Outline().Find(section.Key, part.Key)
				if was != nil && place != nil && slices.Equal(was.AppendCanonical(nil), d.root.Items[s].Items[i].AppendCanonical(nil)) {
					section.Parts[i] = place
				}
			}
		}
		d.outline.Store(outline)
	}
}

// Locate adds files and lines to problems that have only a pointer.
func (d *Document) Locate(problems []Problem) []Problem {
	for i := range problems {
		p, at := &problems[i], d.Outline()
		if p.Line > 0 {
			continue
		}
		for key := range strings.SplitSeq(strings.TrimPrefix(p.JSONPointer, "/"), "/") {
			if at = at.Find(key); at != nil {
				p.File, p.Line = at.File, at.Line
			}
		}
	}
	return problems
}
