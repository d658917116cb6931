package schema

import (
	"slices"
	"strconv"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/schema/tree"
	"lockstep/engine/value"
)

// source is the field "from" of a column. It refers to the row of the previous schema, so
// it is compiled only by the change that runs it.
type source struct {
	text string // canonical; empty: the column has no such field
	node *tree.Node
	env  *lang.Env

	again uint32 // a higher number asks to repeat the conversion; it is part of text
}

// columnFields returns the optional fields of a column.
func columnFields(env *lang.Env) []string {
	fields := Renamable(env, "optional", "default")
	if env.Version() >= lang.EvolutionVersion {
		fields = append(fields, "from")
	}
	if env.Version() >= lang.ApplicationsVersion {
		fields = append(fields, "references", "on_delete", "one_of", "sequence", "scale")
	}
	if env.Version() >= lang.UpkeepVersion {
		fields = append(fields, "again", "computed")
	}
	if env.Version() >= lang.SafetyVersion {
		fields = append(fields, "sql_name", "sql_hidden")
	}
	return fields
}

func sourceOf(column tree.Cursor, env *lang.Env) source {
	c, again := column.Field("from"), column.Field("again")
	repeats := again.Here() && env.Version() >= lang.UpkeepVersion
	if !c.Here() {
		if repeats {
			again.Fail(tree.Invalid, "again repeats the column's from, but there is none; remove it")
		}
		return source{}
	}
	if c.Node.Kind == tree.List || c.Node.Kind == tree.Map {
		c.Fail(tree.Malformed, `from must be an expression, such as "string(old.zip)"`)
	}
	bare := *c.Node
	bare.Text = withoutSpaces(bare.Text)
	s := source{text: string(bare.AppendCanonical(nil)), node: c.Node, env: env}
	if repeats {
		n, err := strconv.ParseUint(again.Node.Text, 10, 31)
		if err != nil || n == 0 || again.Node.Kind != tree.Int {
			again.Fail(tree.Invalid, "again counts the repeats of a conversion; write 1 for the first")
		}
		s.again, s.text = uint32(n), s.text+" "+strconv.FormatUint(n, 10)
	}
	return s
}

// withoutSpaces removes white space outside of quotes, so that formatting an expression does
// not convert the rows again. It leaves text alone whose quotes only a parser could match.
func withoutSpaces(text string) string {
	for _, hard := range []string{`\`, `"""`, "'''", "//"} {
		if strings.Contains(text, hard) {
			return text
		}
	}
	var quote rune
	return strings.Map(func(r rune) rune {
		switch {
		case r == quote:
			quote = 0
		case quote != 0:
		case r == '"' || r == '\'':
			quote = r
		case strings.ContainsRune(" \t\r\n", r):
			return -1
		}
		return r
	}, text)
}

// compileFrom compiles the source of a column, which is at c. It can't use tx, because
// the result must not depend on when a row is converted.
func compileFrom(c tree.Cursor, col *Column, before *Table) *lang.Expr {
	old := lang.Var{Name: "old", Type: lang.Type{Kind: lang.KObject, Object: before.RowType}, Slot: RowSlot}
	return Expression(c, col.from.env, lang.NewScope(lang.TxNone).With(old), &col.Type)
}

const keyRemedy = `; add another table and copy the rows with "lockstep schema run"`

// converts reports whether a column must be computed, because its source has not run yet.
// It then needs a new number.
func (e *evolution) converts(t *Table, column int, before *Table) bool {
	col := &t.Columns[column]
	v := e.old.judge(t, col, before)
	if !v.runs && v.doubt == "" {
		return false
	}
	c := e.place(t, "columns", col.Name, "from")
	if t.IsKey(column) {
		c.Fail(tree.Invalid, "the column %s.%s is part of the key and can't be converted"+keyRemedy, t.Name, col.Name)
	} else if v.doubt != "" {
		c.Fail(tree.Invalid, "%s, but %s; to keep the present values, keep the present type and leave out from; to convert them once more, add again: %d",
			v.earlier.happened(), v.doubt, v.earlier.Again+1)
	} else {
		compileFrom(c, col, before)
	}
	return true
}

// remedy says how an existing column can be changed. Logs have this text. Users get proposedFrom instead
// of the example at its end, which often doesn't work.
func (e *evolution) remedy(t *Table, col, was *Column) (text, example string) {
	example = "old." + was.Name
	switch {
	case e.layout.Language < lang.EvolutionVersion:
		return "; add another column and drop this one later", ""
	case slices.Contains(keyNames(t), col.Name):
		return ", because it is part of the key" + keyRemedy, ""
	case col.from.text != "":
		return " with the same from, which has already run; write one that starts from the present values, such as ", `"` + example + `" to keep them`
	case col.Type.Kind != was.Type.Kind && col.Type.Kind != lang.KJSON:
		example = col.Type.Kind.String() + "(" + example + ")"
	}
	return " without converting its values; add a field such as from: ", `"` + example + `"`
}

// Conversion computes a column from a row of the previous schema. A column with Computed needs the new row instead of Eval.
type Conversion struct {
	Column *Column

	expr     *lang.Expr // nil: only the scale changes
	replaces int        // position in the old row; -1: the column is new
	drawsFor *Table     // of the old row, if the column is new and gets its random default; otherwise nil
}

// conversions returns the computed columns of a table, ascending by number.
func conversions(old *Schema, t *Table) (list []Conversion) {
	before, first := old.TableByID(t.ID), old.NextColumn(t.ID)
	for _, i := range t.Stored {
		col := &t.Columns[i]
		at, ok := before.Predecessor(col)
		switch {
		case col.ID >= first && col.Computed != nil:
			list = append(list, Conversion{Column: col, replaces: -1})
			continue
		case col.ID >= first && !ok && col.from.text == "" && col.Random:
			list = append(list, Conversion{Column: col, replaces: -1, drawsFor: before})
			continue
		case col.ID < first || !ok && col.from.text == "":
			continue
		case !ok:
			at = -1
		case !old.judge(t, col, before).runs:
			list = append(list, Conversion{Column: col, replaces: at})
			continue
		}
		var none tree.Problems // Evolve has accepted the expression
		list = append(list, Conversion{Column: col, expr: compileFrom(tree.Root(col.from.node, &none), col, before), replaces: at})
	}
	return list
}

// Place returns the field of its table's definition that causes the conversion.
func (c *Conversion) Place() string {
	if c.Column.Computed != nil {
		return "columns." + c.Column.Name + ".computed"
	}
	if c.drawsFor != nil {
		return "columns." + c.Column.Name + ".default"
	}
	if c.expr == nil {
		return "columns." + c.Column.Name + ".scale"
	}
	return "columns." + c.Column.Name + ".from"
}

// Eval computes the value. f needs at least RowSlot+1 slots. If the expression meets a null,
// an optional column becomes null, as in SQL, unless it would lose a value that way.
func (c *Conversion) Eval(f *lang.Frame, old value.Value) (value.Value, error) {
	if c.drawsFor != nil {
		return c.draw(f, old)
	}
	if c.expr == nil {
		return c.Column.stored(old.Field(c.replaces))
	}
	f.Slots[RowSlot] = old
	v, fault := c.expr.Eval(f)
	switch {
	case fault == nil:
		return c.Column.stored(v)
	case fault.FromNull() && c.Column.Optional && (c.replaces < 0 || old.Field(c.replaces).IsNull()):
		return value.Value{}, nil
	}
	return value.Value{}, fault
}

// Converts reports whether the change computes any column.
func (c *Change) Converts() bool {
	return slices.ContainsFunc(c.Look, func(l Look) bool { return len(l.Conversions) > 0 })
}

// NextColumn returns the lowest column number that a table has not used yet.
func (s *Schema) NextColumn(table uint32) uint32 {
	return s.Layout.table(s.TableByID(table).Name).NextColumn
}

// Reserving returns a copy of the schema that never assigns the column numbers of an
// abandoned successor, because rows may have values under them.
func (s *Schema) Reserving(abandoned *Schema) *Schema {
	c := *s
	c.Layout.Tables = slices.Clone(s.Layout.Tables)
	for i := range c.Layout.Tables {
		if l := &c.Layout.Tables[i]; abandoned.TableByID(l.ID) != nil {
			l.NextColumn = abandoned.NextColumn(l.ID)
		}
	}
	return &c
}
