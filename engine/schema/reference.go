package schema

import (
	"slices"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/schema/tree"
	"lockstep/engine/value"
)

// MaxReferences limits the references of a table; an insert reads a row for each.
const MaxReferences = 64

// OnDelete says what happens to the rows that refer to a deleted row.
type OnDelete string

// The values of on_delete.
const (
	Restrict OnDelete = "restrict"
	Cascade  OnDelete = "cascade"
	SetNull  OnDelete = "set_null" // only the optional columns, so that a tenant's id can stay
)

// ForeignKey is a compiled reference: columns that hold the key of an existing row, or a null.
type ForeignKey struct {
	Name     string // of the column, if that declares it
	Table    *Table
	Columns  []int // positions in Table.Columns, parallel to Target.Key
	Target   *Table
	OnDelete OnDelete
	Index    *Index // starts with Columns, in any order; nil: the key of Table does

	onColumn bool
}

// Place returns where its table's definition declares the reference.
func (f *ForeignKey) Place() string {
	if f.onColumn {
		return "columns." + f.Name + ".references"
	}
	return "references." + f.Name
}

// TargetKey appends the key that a row refers to. It returns nil if a column is null.
func (f *ForeignKey) TargetKey(dst []value.Value, row value.Value) []value.Value {
	for _, c := range f.Columns {
		if row.Field(c).IsNull() {
			return nil
		}
		dst = append(dst, row.Field(c))
	}
	return dst
}

// Prefix returns the values under which f.Index has the rows that refer to a key.
func (f *ForeignKey) Prefix(key []value.Value) []value.Value {
	order := f.Table.Key
	if f.Index != nil {
		order = f.Index.Columns
	}
	prefix := make([]value.Value, len(key))
	for i := range prefix {
		prefix[i] = key[slices.Index(f.Columns, order[i])]
	}
	return prefix
}

// Optional reports whether a row can refer to nothing.
func (f *ForeignKey) Optional() bool {
	return slices.ContainsFunc(f.Columns, func(c int) bool { return f.Table.Columns[c].Optional })
}

// Cascades returns the tables that a delete in t can change through cascade and set_null.
func (t *Table) Cascades() (changed []*Table) {
	if len(t.Referrers) == 0 {
		return nil
	}
	listed, deleted := map[*Table]bool{}, map[*Table]bool{t: true}
	for queue := []*Table{t}; len(queue) > 0; queue = queue[1:] {
		for _, f := range queue[0].Referrers {
			if f.OnDelete != Restrict && !listed[f.Table] {
				listed[f.Table], changed = true, append(changed, f.Table)
			}
			if f.OnDelete == Cascade && !deleted[f.Table] {
				deleted[f.Table], queue = true, append(queue, f.Table)
			}
		}
	}
	return changed
}

// referenceIndex starts the name of an index that a reference adds. No declared name starts with it.
const referenceIndex = "_by_"

// Automatic reports whether an expiry or a reference added the index.
func (x *Index) Automatic() bool { return strings.HasPrefix(x.Name, "_") }

// compileReferences links tables that have compiled without problems.
func compileReferences(tables []*Table, section tree.Cursor, env *lang.Env) {
	if env.Version() < lang.ApplicationsVersion || !section.Problems.None() {
		return
	}
	l := linker{}
	for _, t := range tables {
		if l[t.Name] = t; t.RenamedFrom != "" {
			l[t.RenamedFrom] = t
		}
	}
	for _, t := range tables {
		c := section.Field(t.Name)
		l.ofColumns(t, c.Field("columns"))
		l.ofTable(t, c.Field("references"))
		if len(t.References) > MaxReferences {
			c.Fail(tree.Invalid, "%d references; a table has at most %d", len(t.References), MaxReferences)
			return
		}
		slices.SortFunc(t.References, func(a, b *ForeignKey) int { return strings.Compare(a.Name, b.Name) })
		for _, f := range t.References {
			f.Target.Referrers = append(f.Target.Referrers, f)
			f.chooseIndex()
		}
		slices.SortFunc(t.Indexes, func(a, b *Index) int { return strings.Compare(a.Name, b.Name) })
	}
	refuseRequiredCycles(tables, section)
}

// linker has the tables of a document by their names and old names.
type linker map[string]*Table

func (l linker) ofColumns(t *Table, columns tree.Cursor) {
	for i := range t.Columns {
		c := columns.Field(t.Columns[i].Name)
		if target, action := c.Field("references"), c.Field("on_delete"); target.Here() {
			l.link(&ForeignKey{Name: t.Columns[i].Name, Table: t, Columns: []int{i}, onColumn: true}, target, action)
		} else if action.Here() {
			action.Fail(tree.Invalid, "on_delete belongs to a reference; add references: TABLE to the column")
		}
	}
}

func (l linker) ofTable(t *Table, section tree.Cursor) {
	if !section.IsMap() {
		return
	}
	ofColumns := t.References
	for _, e := range section.Entries() {
		c, before := e.Value, section.Problems.Len()
		if !Name(c, "reference", e.Key) || !c.Object([]string{"columns", "table"}, "on_delete") {
			continue
		}
		if at, ok := t.Column(e.Key); ok && slices.ContainsFunc(ofColumns, func(f *ForeignKey) bool { return f.Columns[0] == at }) {
			c.Fail(tree.Invalid, "the reference of the column %s has this name already; choose another", t.Columns[at].Name)
		}
		if columns := columnList(t, c.Field("columns"), "reference"); c.Problems.Len() == before {
			l.link(&ForeignKey{Name: e.Key, Table: t, Columns: columns}, c.Field("table"), c.Field("on_delete"))
		}
	}
}

// link completes a reference and adds it to its table.
func (l linker) link(f *ForeignKey, target, action tree.Cursor) {
	name, ok := target.Text()
	if slices.ContainsFunc(f.Columns, func(c int) bool { return f.Table.Columns[c].Computed != nil }) {
		target.Fail(tree.Invalid, "a computed column can't refer to a row; let the writers give its value")
		return
	}
	switch f.Target = l[name]; {
	case !ok:
	case f.Target == nil:
		target.Fail(tree.Invalid, "there is no table %q; a reference names a table of this schema and means its key. To drop a table, remove the references to it too", name)
	case f.Target.Name != name:
		target.Fail(tree.Invalid, "the table %s is renamed; write %s", name, f.Target.Name)
	case f.Target.Expiry != nil:
		target.Fail(tree.Invalid, "the rows of %s expire, which would leave references to nothing; remove its expires and delete them with a delayed call, or remove this reference", name)
	case !slices.EqualFunc(f.Columns, f.Target.Key, func(c, k int) bool { return f.Table.Columns[c].Type.Kind == f.Target.Columns[k].Type.Kind }):
		target.Fail(tree.Invalid, "(%s) can't refer to %s, whose key is (%s); a reference needs the same types in the same order. For several columns, use the table's field references",
			f.Table.typed(f.Columns), name, f.Target.typed(f.Target.Key))
	default:
		f.readAction(action)
		f.Table.References = append(f.Table.References, f)
	}
}

// typed lists columns with their types, for messages.
func (t *Table) typed(columns []int) string {
	list := t.Names(columns)
	for i, c := range columns {
		list[i] += ": " + t.Columns[c].Type.Kind.String()
	}
	return strings.Join(list, ", ")
}

func (f *ForeignKey) readAction(c tree.Cursor) {
	f.OnDelete = Restrict
	if text, ok := c.Text(); ok {
		f.OnDelete = OnDelete(text)
	}
	switch f.OnDelete {
	case Restrict, Cascade:
	case SetNull:
		if !f.Optional() {
			c.Fail(tree.Invalid, "set_null needs a column that can be null; add optional: true, or use cascade or restrict")
		}
	default:
		c.Fail(tree.Invalid, "on_delete is restrict, cascade or set_null, not %q", f.OnDelete)
	}
}

// chooseIndex adds an index unless the table has an order that serves. As an ordinary index, it is
// built, renamed and dropped like any other.
func (f *ForeignKey) chooseIndex() {
	t, n := f.Table, len(f.Columns)
	serves := func(order []int) bool {
		return len(order) >= n && !slices.ContainsFunc(order[:n], func(c int) bool { return !slices.Contains(f.Columns, c) })
	}
	if serves(t.Key) {
		return
	}
	if at := slices.IndexFunc(t.Indexes, func(x *Index) bool { return x != t.Expiry && x.Where == nil && serves(x.Columns) }); at >= 0 {
		f.Index = t.Indexes[at]
		return
	}
	f.Index = &Index{Name: referenceIndex + f.Name, Columns: f.Columns}
	if old := t.Columns[f.Columns[0]].RenamedFrom; f.onColumn && old != "" {
		f.Index.RenamedFrom = referenceIndex + old
	}
	t.Indexes = append(t.Indexes, f.Index)
}

// refuseRequiredCycles finds tables of which none could get its first row, not even by an import.
func refuseRequiredCycles(tables []*Table, section tree.Cursor) {
	done := map[*Table]bool{}
	var visit func(t *Table, path []string)
	visit = func(t *Table, path []string) {
		if done[t] {
			return
		}
		if at := slices.Index(path, t.Name); at >= 0 {
			section.Field(t.Name).Fail(tree.Invalid, "the references %.300s -> %s form a cycle in which no row could be inserted first; make a column of one of them optional", strings.Join(path[at:], " -> "), t.Name)
			done[t] = true
			return
		}
		for _, f := range t.References {
			if f.Target != t && !f.Optional() {
				visit(f.Target, append(path, t.Name))
			}
		}
		done[t] = true
	}
	for _, t := range tables {
		visit(t, nil)
	}
}
