package schema

import (
	"slices"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/schema/tree"
	"lockstep/engine/value"
)

// compileTables compiles the tables of a document. They get their numbers later.
func compileTables(doc *Document, env *lang.Env, ps *tree.Problems) []*Table {
	section := doc.Cursor(ps).Field("tables")
	entries := section.Entries()
	if len(entries) > MaxTables {
		section.Fail(tree.Invalid, "%d tables; a schema has at most %d", len(entries), MaxTables)
		return nil
	}
	switch n, size := countExpressions(entries, env); {
	case n > MaxTableExpressions:
		section.Fail(tree.Invalid, "%d defaults and checks; a schema has at most %d", n, MaxTableExpressions)
		return nil
	case size > MaxTableText:
		section.Fail(tree.Invalid, "%d bytes of defaults and checks; a schema has at most %d", size, MaxTableText)
		return nil
	}
	var tables []*Table
	for _, e := range entries {
		if !ColumnName(e.Value, "table", e.Key) {
			continue
		}
		if t := compileTable(e.Key, e.Value, env); t != nil {
			tables = append(tables, t)
		}
	}
	compileReferences(tables, section, env)
	return tables
}

// countExpressions returns the number of defaults and checks and their total size, before
// they are compiled.
func countExpressions(tables []tree.Entry, env *lang.Env) (n, size int) {
	for _, t := range tables {
		for _, col := range t.Value.Field("columns").Entries() {
			if x := col.Value.Field("default"); x.Here() {
				n, size = n+1, size+len(x.Node.Text)
			}
			if x := col.Value.Field("from"); x.Here() && env.Version() >= lang.EvolutionVersion {
				n, size = n+1, size+len(x.Node.Text)
			}
			if x := col.Value.Field("computed"); x.Here() && env.Version() >= lang.UpkeepVersion {
				n, size = n+1, size+len(x.Node.Text)
			}
		}
		for _, index := range t.Value.Field("indexes").Entries() {
			if x := index.Value.Field("where"); x.Here() && env.Version() >= lang.UpkeepVersion {
				n, size = n+1, size+len(x.Node.Text)
			}
		}
		for _, check := range t.Value.Field("checks").Elements() {
			n++
			for _, name := range []string{"expr", "message"} {
				if x := check.Field(name); x.Here() {
					size += len(x.Node.Text)
				}
			}
		}
	}
	return n, size
}

func compileTable(name string, c tree.Cursor, env *lang.Env) *Table {
	optional, expires := Renamable(env, "indexes", "checks"), c.Field("expires")
	if env.Version() >= lang.TimersVersion {
		optional = append(optional, "expires")
	}
	if env.Version() >= lang.ApplicationsVersion {
		optional = append(optional, "references")
	}
	if expires.Here() && !NeedTimers(expires, env.Version(), "the field expires") || !c.Object([]string{"columns", "key"}, optional...) {
		return nil
	}
	t := &Table{Name: name, RenamedFrom: OldName(c.Node), language: env.Version()}
	before := c.Problems.Len()
	compileColumns(t, c.Field("columns"), env)
	if c.Problems.Len() > before || len(t.Columns) == 0 {
		return nil // further errors would only be consequences
	}
	t.RowType = rowType(t)
	t.listRules(c.Field("columns"))
	compileKey(t, c.Field("key"))
	compileComputed(t, c.Field("columns"), env)
	compileIndexes(t, c.Field("indexes"), env)
	compileExpiry(t, expires)
	compileChecks(t, c.Field("checks"), env)
	return t
}

// rowType returns the object type of a table's rows.
func rowType(t *Table) *lang.ObjectType {
	names := make([]string, 0, len(t.Columns)+1)
	types := make([]lang.Type, 0, len(t.Columns)+1)
	var aliases []value.Alias
	for i, col := range t.Columns {
		names, types = append(names, col.Name), append(types, col.Type)
		if col.RenamedFrom != "" {
			aliases = append(aliases, value.Alias{Name: col.RenamedFrom, Field: i})
		}
	}
	names, types = append(names, RevisionField), append(types, lang.Type{Kind: lang.KInt})
	return &lang.ObjectType{Name: t.Name, Shape: value.NewShape(t.Name, names, aliases...), Fields: types}
}

func compileColumns(t *Table, c tree.Cursor, env *lang.Env) {
	if !c.IsMap() {
		return
	}
	entries := c.Entries()
	switch {
	case len(entries) == 0:
		c.Fail(tree.Invalid, "a table needs at least one column, for its key")
	case len(entries) > MaxColumns:
		c.Fail(tree.Invalid, "%d columns; a table has at most %d", len(entries), MaxColumns)
		return
	}
	scope := lang.NewScope(lang.TxFull)
	for _, e := range entries {
		if ColumnName(e.Value, "column", e.Key) && e.Value.Object([]string{"type"}, columnFields(env)...) {
			t.Columns = append(t.Columns, compileColumn(e.Key, e.Value, env, scope))
		}
	}
}

func compileColumn(name string, c tree.Cursor, env *lang.Env, scope *lang.Scope) Column {
	col := Column{Name: name, RenamedFrom: OldName(c.Node), Optional: c.Field("optional").Flag()}
	typeField := c.Field("type")
	text, ok := typeField.Text()
	if !ok {
		return col
	}
	if col.Type, ok = scalarType(text, env.Version()); !ok {
		failType(typeField, "a column's type is one of "+typeNames(env.Version()))
		return col
	}
	col.Type.Nullable = col.Optional
	col.from = sourceOf(c, env)
	if def := c.Field("default"); def.Here() {
		col.Default = Expression(def, env, scope, &col.Type)
		col.defaultText = string(def.Node.AppendCanonical(nil))
		col.Random = isRandomDefault(def.Node, env.Version())
	}
	compileRules(&col, c, env)
	return col
}

func compileKey(t *Table, c tree.Cursor) {
	t.isKey = make([]bool, len(t.Columns))
	t.Key = columnList(t, c, "key")
	for i, at := range t.Key {
		if col := t.Columns[at]; col.Optional {
			c.Fail(tree.Invalid, "the key's column %q is optional; a key has no nulls", col.Name)
		}
		t.isKey[t.Key[i]] = true
	}
}

func compileIndexes(t *Table, c tree.Cursor, env *lang.Env) {
	if !c.Here() || !c.IsMap() {
		return
	}
	if n := len(c.Entries()); n > MaxIndexes {
		c.Fail(tree.Invalid, "%d indexes; a table has at most %d", n, MaxIndexes)
		return
	}
	optional := Renamable(env, "unique")
	if env.Version() >= lang.UpkeepVersion {
		optional = append(optional, "where")
	}
	for _, e := range c.Entries() {
		if Name(e.Value, "index", e.Key) && e.Value.Object([]string{"columns"}, optional...) {
			columns := columnList(t, e.Value.Field("columns"), "index")
			x := &Index{Name: e.Key, RenamedFrom: OldName(e.Value.Node), Columns: columns, Unique: e.Value.Field("unique").Flag()}
			x.Where = compileFormula(t, e.Value.Field("where"), env, &lang.Type{Kind: lang.KBool}, true)
			x.Simple = comparisons(t, x.Where, env)
			t.Indexes, t.Partial = append(t.Indexes, x), t.Partial || x.Where != nil
		}
	}
}

// columnList reads the columns of a key or an index.
func columnList(t *Table, c tree.Cursor, what string) []int {
	if !c.Here() || !c.IsList() {
		return nil
	}
	elements := c.Elements()
	if len(elements) == 0 || len(elements) > MaxKeyColumns {
		c.Fail(tree.Invalid, "the %s names %d columns; it needs 1 to %d", what, len(elements), MaxKeyColumns)
		return nil
	}
	var columns []int
	for _, e := range elements {
		name, ok := e.Text()
		if !ok {
			continue
		}
		i, ok := t.Column(name)
		switch {
		case !ok:
			e.Fail(tree.Invalid, "the table %s has no column %q", t.Name, name)
		case name != t.Columns[i].Name:
			e.Fail(tree.Invalid, "the column %s is renamed; write %s in the %s, which keeps its entries", name, t.Columns[i].Name, what)
		case slices.Contains(columns, i):
			e.Fail(tree.Invalid, "the column %q stands in the %s twice", name, what)
		case !keyable(t.Columns[i].Type.Kind):
			e.Fail(tree.Invalid, "the column %q is of type %s; in a key or an index, columns are %s", name, t.Columns[i].Type.Kind, keyTypes(t.language))
		default:
			columns = append(columns, i)
		}
	}
	return columns
}

func keyable(kind lang.Kind) bool {
	_, ok := keyKind(kind)
	return ok
}

func compileChecks(t *Table, c tree.Cursor, env *lang.Env) {
	if !c.Here() || !c.IsList() {
		return
	}
	elements := c.Elements()
	if len(elements) > MaxChecks {
		c.Fail(tree.Invalid, "%d checks; a table has at most %d", len(elements), MaxChecks)
		return
	}
	for _, e := range elements {
		if check := compileCheck(t, e, env); check != nil {
			t.Checks = append(t.Checks, check)
		}
	}
}

func compileCheck(t *Table, c tree.Cursor, env *lang.Env) *Check {
	if !c.Object([]string{"expr", "code"}, "message") {
		return nil
	}
	row := lang.Var{Name: "row", Type: lang.Type{Kind: lang.KObject, Object: t.RowType}, Slot: RowSlot}
	scope := lang.NewScope(lang.TxNone).With(row)
	check := &Check{text: string(c.Node.AppendCanonical(nil))}
	check.Code, _ = Code(c.Field("code"))
	check.Expr = Expression(c.Field("expr"), env, scope.UnknownNulls(), &lang.Type{Kind: lang.KBool})
	check.Message = Expression(c.Field("message"), env, scope, &lang.Type{Kind: lang.KString})
	if check.Expr != nil {
		check.Columns = t.namedIn(check.Expr)
	}
	return check
}

// bind assigns the numbers of a layout to a table and its parts. ok is false if the
// layout lacks any of them, which means a bug or a damaged store.
func bind(t *Table, layout *TableLayout) (ok bool) {
	t.ID, t.Revised = layout.ID, layout.Revised
	for i := range t.Columns {
		col := &t.Columns[i]
		at := slices.IndexFunc(layout.Columns, func(c ColumnLayout) bool { return c.Name == col.Name })
		if at < 0 {
			return false
		}
		col.ID, col.Fill = layout.Columns[at].ID, layout.Columns[at].Fill
	}
	for _, x := range t.Indexes {
		at := slices.IndexFunc(layout.Indexes, func(l IndexLayout) bool { return l.Name == x.Name })
		if at < 0 {
			return false
		}
		x.ID = layout.Indexes[at].ID
	}
	t.Stored = make([]int, len(t.Columns))
	for i := range t.Stored {
		t.Stored[i] = i
	}
	slices.SortFunc(t.Stored, func(a, b int) int { return int(t.Columns[a].ID) - int(t.Columns[b].ID) })
	for _, at := range t.Stored {
		t.StoredIDs = append(t.StoredIDs, t.Columns[at].ID)
		t.Fills = append(t.Fills, t.Columns[at].Fill)
	}
	return true
}

// assemble creates a schema from tables and topics that have their numbers.
func assemble(doc *Document, layout Layout, tables []*Table, topics []*Topic) *Schema {
	s := &Schema{Language: layout.Language, Doc: doc, Layout: layout, Tables: tables, byName: map[string]*Table{}, byID: map[uint32]*Table{}}
	s.Topics, s.topicByID = topics, map[uint32]*Topic{}
	for _, t := range topics {
		s.topicByID[t.ID] = t
	}
	slices.SortFunc(s.Tables, func(a, b *Table) int { return strings.Compare(a.Name, b.Name) })
	for _, t := range tables {
		s.byName[t.Name], s.byID[t.ID] = t, t
		if t.RenamedFrom != "" {
			s.byName[t.RenamedFrom] = t
		}
		for i := range t.Columns {
			if layout.Language >= lang.TypedVersion && t.Columns[i].Type.Kind == lang.KInt {
				t.Ints = append(t.Ints, i)
			}
		}
	}
	return s
}
