package schema

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/schema/tree"
)

// RenamedFrom is the field with the old name of a table, column, index or procedure.
const RenamedFrom = "renamed_from"

// Renamable adds RenamedFrom to the optional fields of an object, if the language has it.
func Renamable(env *lang.Env, fields ...string) []string {
	if env.Version() >= lang.EvolutionVersion {
		return append(fields, RenamedFrom)
	}
	return fields
}

// OldName returns the RenamedFrom of a definition, or "".
func OldName(definition *tree.Node) string {
	if from := member(definition, RenamedFrom); from != nil {
		return from.Text
	}
	return ""
}

// member returns a field of an object that may be missing.
func member(n *tree.Node, name string) *tree.Node {
	if n == nil {
		return nil
	}
	return n.Get(name)
}

// predecessor returns the name that a definition has in a section of the old document, or ""
// if it is new.
func predecessor(was *tree.Node, name string, definition *tree.Node) string {
	for _, name := range []string{name, OldName(definition)} {
		if member(was, name) != nil {
			return name
		}
	}
	return ""
}

// checkRenames ensures that each name, old or new, means one thing in both schemas. So the
// lookups by name, which accept old names, also work between the two.
func checkRenames(old *Schema, doc *Document, env *lang.Env, ps *tree.Problems) {
	if env.Version() < lang.EvolutionVersion {
		return
	}
	var was *tree.Node
	if old != nil {
		was = old.Doc.Cursor(ps).Node
	}
	is, tables := doc.Cursor(ps), member(was, "tables")
	full := old != nil && len(old.Layout.Retired) >= maxRetired
	renames{"table", tables, is.Field("tables"), full}.check(ColumnName)
	renames{"procedure", member(was, "procedures"), is.Field("procedures"), full}.check(Name)
	entries := is.Field("tables").Entries()
	for _, t := range entries[:min(len(entries), MaxTables)] {
		before := member(tables, predecessor(tables, t.Key, t.Value.Node))
		renames{"column", member(before, "columns"), t.Value.Field("columns"), full}.check(ColumnName)
		renames{"index", member(before, "indexes"), t.Value.Field("indexes"), full}.check(Name)
	}
}

// namesIn returns the names in a section, whose size is not checked yet.
func namesIn(section *tree.Node) map[string]bool {
	names := map[string]bool{}
	for i := 0; section != nil && i < len(section.Keys); i++ {
		names[section.Keys[i]] = true
	}
	return names
}

// renames compares the names in one section of two documents.
type renames struct {
	what string
	was  *tree.Node // nil if the section is new
	is   tree.Cursor
	full bool // no more names can be retired
}

func (r renames) check(validName func(c tree.Cursor, what, name string) bool) {
	before, after := newNames(r.was), newNames(r.is.Node)
	had, has := namesIn(r.was), namesIn(r.is.Node)
	dropped := r.dropped(has, after)
	for _, e := range r.is.Entries() {
		name, at := e.Key, e.Value.Field(RenamedFrom)
		from, renamed := at.Text()
		exists, found := had[name], had[from]
		switch {
		case before[name] != "" && before[name] != from:
			e.Value.Fail(tree.Invalid, "%s is still the old name of the %s %s; to rename it back, write renamed_from: %[3]s; to reuse the name, first apply a schema without renamed_from: %[1]s", name, r.what, before[name])
		case !renamed || !validName(at, r.what, from):
		case from == name:
			at.Fail(tree.Invalid, "the %s %s is renamed from itself; write its old name, or remove renamed_from", r.what, name)
		case has[from]:
			at.Fail(tree.Invalid, "%s can't be both the old name of %s and the name of another %s; to swap or reuse names, rename one at a time and remove renamed_from in between", from, name, r.what)
		case after[from] != name:
			at.Fail(tree.Invalid, "both %s and %s are renamed from %s; keep renamed_from on one of them", name, after[from], from)
		case exists && found:
			at.Fail(tree.Invalid, "the %s %s can't be renamed to %s, which exists; first apply a schema that drops or renames %[3]s", r.what, from, name)
		case before[from] != "" && before[from] != name:
			at.Fail(tree.Invalid, "the %s %s was already renamed to %s; to rename it again, write renamed_from: %[3]s", r.what, from, before[from])
		case !exists && !found && dropped != "":
			at.Fail(tree.Invalid, "there is no %s %s to rename, and this schema would drop %.300s; correct the old name, or remove renamed_from", r.what, from, dropped)
		case r.full && before[from] == "": // an old name is retired one day, even if nothing had it
			at.Fail(tree.Invalid, "a group remembers at most %d old names; export it and import it into a new group to rename more", maxRetired)
		}
	}
}

// dropped lists the names that the new document neither keeps nor renames.
func (r renames) dropped(kept map[string]bool, renamed map[string]string) string {
	if r.was == nil || len(renamed) == 0 {
		return ""
	}
	return strings.Join(slices.DeleteFunc(slices.Clone(r.was.Keys), func(name string) bool {
		return renamed[name] != "" || kept[name]
	}), ", ")
}

// newNames returns the names in a section by their old names.
func newNames(section *tree.Node) map[string]string {
	names := map[string]string{}
	for i := 0; section != nil && i < len(section.Keys); i++ {
		if from := OldName(section.Items[i]); from != "" {
			names[from] = section.Keys[i]
		}
	}
	return names
}

// ColumnByID returns the position of the column with a number.
func (t *Table) ColumnByID(id uint32) (int, bool) {
	if i, ok := slices.BinarySearch(t.StoredIDs, id); ok {
		return t.Stored[i], true
	}
	return 0, false
}

// Predecessor returns the position of the column that a column of the next schema continues,
// with the same name or renamed.
func (t *Table) Predecessor(next *Column) (int, bool) {
	if i, ok := t.Column(next.Name); ok {
		return i, true
	}
	return t.Column(next.RenamedFrom)
}

// formerName returns the name in t of a column of the next schema.
func (t *Table) formerName(next *Column) string {
	if i, ok := t.Predecessor(next); ok {
		return t.Columns[i].Name
	}
	return next.Name
}

// formerNames returns the names in t of columns of its successor.
func (t *Table) formerNames(next *Table, columns []int) []string {
	names := make([]string, len(columns))
	for i, c := range columns {
		names[i] = t.formerName(&next.Columns[c])
	}
	return names
}

// Rename is a new name in a Plan, or an old name that stops working.
type Rename struct {
	Place string `json:"place"` // with the new name
	From  string `json:"from"`
}

// names compares the name and the old name of something that both schemas have.
func (p *Plan) names(section, was, wasFrom, is, isFrom string) {
	if was != is || isFrom != "" && isFrom != wasFrom {
		p.Renames = append(p.Renames, Rename{section + is, isFrom})
	}
	if wasFrom != "" && wasFrom != isFrom && wasFrom != is {
		p.Retires = append(p.Retires, Rename{section + is, wasFrom})
	}
}

// sameProcedure compares two definitions, except for their old names.
func sameProcedure(a, b *tree.Node) bool { return slices.Equal(procedureText(a), procedureText(b)) }

func procedureText(n *tree.Node) (text []byte) {
	for _, key := range slices.Sorted(slices.Values(n.Keys)) {
		if key != RenamedFrom {
			text = n.Get(key).AppendCanonical(append(text, key...))
		}
	}
	return text
}

// ProcedureDigest identifies the definition of a procedure, except for its names. It is empty if no
// procedure has this as its present name.
func (s *Schema) ProcedureDigest(name string) string {
	definition := member(s.Doc.root.Get("procedures"), name)
	if definition == nil {
		return ""
	}
	sum := sha256.Sum256(procedureText(definition))
	return hex.EncodeToString(sum[:8])
}
