package schema

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/record"
	"lockstep/engine/schema/tree"
	"lockstep/engine/value"
	"lockstep/engine/zone"
)

// Dropped has what is needed to put a dropped table or column back into a schema.
type Dropped struct {
	Table    TableLayout // for a column, it has only that column
	Column   string      // empty: the whole table was dropped
	Inserted value.Value // value of the column in rows that are inserted after the drop
	// Relaxed means that the column was required, but has no value for such rows. It comes
	// back as an optional column.
	Relaxed bool

	definition string                 // its part of the document, canonical
	bases      []string               // of a table's checks at the drop; see basis
	zones      map[string]*zone.Rules // at the drop, if a check uses any
}

// Drops returns the columns and then the tables that a schema's successor lacks. Defaults
// are evaluated in tx.
func Drops(old, next *Schema, tx *lang.Tx) []Dropped {
	var columns, tables []Dropped
	for _, l := range old.Layout.Tables {
		text, was, t := old.Doc.table(l.Name), old.TableByID(l.ID), next.TableByID(l.ID)
		if t == nil {
			d := Dropped{Table: l, definition: string(text.AppendCanonical(nil))}
			d.noteUses(old, was)
			tables = append(tables, d)
			continue
		}
		for _, c := range l.Columns {
			if slices.Contains(t.StoredIDs, c.ID) || t.replaces(was, c.Name) {
				continue
			}
			d := Dropped{
				Table: TableLayout{Name: t.Name, ID: l.ID, Columns: []ColumnLayout{c}}, Column: c.Name,
				definition: string(text.Get("columns").Get(c.Name).AppendCanonical(nil)),
			}
			at, _ := was.Column(c.Name)
			if v, err := evalFill(&was.Columns[at], tx); err == nil {
				d.Inserted = v
			}
			d.Relaxed = d.Inserted.IsNull() && !was.Columns[at].Optional
			columns = append(columns, d)
		}
	}
	return append(columns, tables...)
}

// replaces reports whether a column lives on under a new number, because it was converted.
func (t *Table) replaces(was *Table, column string) bool {
	return slices.ContainsFunc(t.Columns, func(c Column) bool { return was.formerName(&c) == column })
}

func (d *Document) table(name string) *tree.Node { return d.root.Get("tables").Get(name) }

// Restore returns the stored form of a schema that has d again, under its own name if as is
// empty. The result may not compile. Errors are meant for the user.
func (s *Schema) Restore(d *Dropped, as string) (document, layout []byte, err error) {
	doc, err := reparse(s.Doc.Stored())
	if err != nil {
		return nil, nil, err
	}
	// The definition keeps its "from". Otherwise the user's file would convert the values again.
	text, problems := tree.Parse([]byte(d.definition), DocumentLimits())
	if problems != nil {
		return nil, nil, fmt.Errorf("reading its definition: %s", problems[0])
	}
	text.KeepDigits()
	text.Drop(RenamedFrom)
	d.dropReferences(text)
	if err := s.fitUses(d, text); err != nil {
		return nil, nil, err
	}
	if d.Relaxed {
		setField(text, "optional", &tree.Node{Kind: tree.Bool, Bool: true})
	}
	l, name := s.Layout, cmp.Or(as, d.Column, d.Table.Name)
	l.Tables = slices.Clone(l.Tables)
	var parent *tree.Node
	switch t := s.TableByID(d.Table.ID); {
	case d.Column == "":
		if len(s.Tables) == 0 {
			setField(doc.root, "tables", &tree.Node{Kind: tree.Map})
		}
		parent = doc.root.Get("tables")
		l.addTable(d.Table, name)
	case t == nil:
		return nil, nil, fmt.Errorf("the table of the column %s was dropped too; restore the table first", d.Column)
	default:
		parent = doc.table(t.Name).Get("columns")
		l.table(t.Name).addColumn(d.Table.Columns[0], name)
	}
	if parent.Get(name) != nil || newNames(parent)[name] != "" {
		return nil, nil, fmt.Errorf("the name %s is in use; choose another one with --as", name)
	}
	setField(parent, name, text)
	doc.canonical = doc.root.AppendCanonical(nil)
	return doc.Stored(), l.AppendBinary(nil), nil
}

func (l *Layout) addTable(t TableLayout, name string) {
	t.Name, t.Indexes = name, slices.DeleteFunc(slices.Clone(t.Indexes), IndexLayout.ofReference)
	l.Tables = append(l.Tables, t)
	slices.SortFunc(l.Tables, func(a, b TableLayout) int { return strings.Compare(a.Name, b.Name) })
}

func (t *TableLayout) addColumn(c ColumnLayout, name string) {
	c.Name = name
	t.Columns = append(slices.Clone(t.Columns), c)
	slices.SortFunc(t.Columns, func(a, b ColumnLayout) int { return strings.Compare(a.Name, b.Name) })
}

func setField(n *tree.Node, key string, v *tree.Node) {
	n.Drop(key)
	n.Keys, n.Items, n.KeyLine = append(n.Keys, key), append(n.Items, v), append(n.KeyLine, 0)
}

// AppendBinary appends the stored form: column, definition, inserted value, relaxed, and
// a layout with one table. If there are bases, they and the zones follow annexMark within the definition.
func (d *Dropped) AppendBinary(dst []byte) []byte {
	definition := d.definition
	if d.bases != nil {
		definition += string(record.AppendTexts(record.AppendNumbers([]byte{annexMark}, uint64(len(d.bases))), d.bases...))
		definition += string((&Document{zones: d.zones}).appendZones(nil))
	}
	dst = record.AppendTexts(dst, d.Column, definition)
	dst = value.AppendBinary(value.AppendBinary(dst, d.Inserted), value.OfBool(d.Relaxed))
	return (&Layout{Tables: []TableLayout{d.Table}}).AppendBinary(dst)
}

// DecodeDropped decodes the stored form, which must use all of src.
func DecodeDropped(src []byte) (Dropped, error) {
	r := layoutDecoder{record.NewDecoder(src)}
	d := Dropped{Column: r.Text(), definition: r.Text(), Inserted: r.value(), Relaxed: value.Same(r.value(), value.OfBool(true))}
	l, err := DecodeLayout(r.Rest())
	if err != nil || len(l.Tables) != 1 || len(l.Tables[0].Columns) == 0 {
		return Dropped{}, cmp.Or(err, errLayout)
	}
	d.Table = l.Tables[0]
	if definition, annex, annexed := strings.Cut(d.definition, string(rune(annexMark))); annexed {
		in := record.NewDecoder([]byte(annex))
		for range in.UpTo(MaxChecks + 1) {
			d.bases = append(d.bases, in.Text())
		}
		var rest Document
		if !rest.decodeAnnex(in.Rest()) {
			return Dropped{}, errLayout
		}
		d.definition, d.zones = definition, rest.zones
	}
	return d, nil
}
