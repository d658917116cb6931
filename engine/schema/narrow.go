package schema

import (
	"regexp"
	"slices"

	"lockstep/engine/schema/tree"
)

// RenamedColumn returns the column of a table that has an old name, or "".
func (d *Document) RenamedColumn(table, old string) string {
	return newNames(member(member(d.root.Get("tables"), table), "columns"))[old]
}

// Computes reports whether a column of a table is computed by an expression that names another.
func (d *Document) Computes(table, column, from string) bool {
	columns := member(member(d.root.Get("tables"), table), "columns")
	input := Column{Name: from, RenamedFrom: OldName(member(columns, from))}
	return input.namedIn(member(member(columns, column), "computed"))
}

// WithoutColumns returns a schema that reads the same stored rows, but lacks some columns and the
// indexes and rules that use them. No key or expiry may need them.
// Nothing may be written with it.
func (s *Schema) WithoutColumns(hidden map[*Table][]int) (*Schema, error) {
	return s.edited(func(root *tree.Node) {
		for t, columns := range hidden {
			for _, column := range columns {
				t.removeColumn(root.Get("tables").Get(t.Name), column)
			}
		}
	})
}

// WithoutPrograms returns the schema without some procedures and schedules, which are listed by section.
func (s *Schema) WithoutPrograms(names map[string][]string) (*Schema, error) {
	return s.edited(func(root *tree.Node) {
		for section := range names {
			for _, name := range names[section] {
				dropMember(root.Get(section), name)
			}
		}
	})
}

// edited compiles a changed copy of the document, with the same numbers.
func (s *Schema) edited(edit func(root *tree.Node)) (*Schema, error) {
	doc, err := reparse(s.Doc.Stored())
	if err != nil {
		return nil, err
	}
	edit(doc.root)
	doc.canonical = doc.root.AppendCanonical(nil)
	next, err := Load(doc.Stored(), s.Layout.AppendBinary(nil), s.Env)
	if err != nil {
		return nil, err
	}
	next.Version = s.Version
	return next, nil
}

// removeColumn removes a column and its uses from the table's definition.
func (t *Table) removeColumn(definition *tree.Node, column int) {
	uses := func(f *Formula) bool { return f != nil && slices.Contains(f.columns, column) }
	columns := definition.Get("columns")
	columns.Drop(t.Columns[column].Name)
	for _, i := range t.Computed {
		if uses(t.Columns[i].Computed) { // its values are stored, so reads don't need the expression
			dropMember(columns.Get(t.Columns[i].Name), "computed")
		}
	}
	for _, x := range t.Indexes {
		if slices.Contains(x.Columns, column) || uses(x.Where) {
			dropMember(definition.Get("indexes"), x.Name)
		}
	}
	for _, f := range t.References {
		// A reference without its index would add another, which the layout lacks.
		losesIndex := f.Index != nil && slices.Contains(f.Index.Columns, column)
		if !losesIndex && !slices.Contains(f.Columns, column) {
			continue
		}
		if f.onColumn {
			dropMember(columns.Get(f.Name), "references")
			dropMember(columns.Get(f.Name), "on_delete")
		} else {
			dropMember(definition.Get("references"), f.Name)
		}
	}
	if checks := definition.Get("checks"); checks != nil {
		checks.Items = slices.DeleteFunc(checks.Items, func(check *tree.Node) bool {
			return t.Columns[column].namedIn(check.Get("expr")) || t.Columns[column].namedIn(check.Get("message"))
		})
	}
}

var anyWord = regexp.MustCompile(`\w+`)

// namedIn reports whether an expression, which may be nil, has one of the column's names as a word.
func (c *Column) namedIn(expression *tree.Node) bool {
	isName := func(word string) bool { return word == c.Name || word == c.RenamedFrom }
	return expression != nil && slices.ContainsFunc(anyWord.FindAllString(expression.Text, -1), isName)
}

func dropMember(n *tree.Node, name string) {
	if n != nil {
		n.Drop(name)
	}
}
