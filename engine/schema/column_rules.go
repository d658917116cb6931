package schema

import (
	"bytes"
	"encoding/json/jsontext"
	"fmt"
	"slices"
	"strconv"

	"lockstep/engine/lang"
	"lockstep/engine/schema/tree"
	"lockstep/engine/value"
)

// The limits of a column's rules, which are part of the language version.
const (
	MaxOneOf     = 1_000 // more values belong in a table, with a reference
	MaxSequences = 8     // of a table; an insert updates a counter for each
)

// compileRules reads what restricts or supplies the values of a column.
func compileRules(col *Column, c tree.Cursor, env *lang.Env) {
	if env.Version() < lang.ApplicationsVersion {
		return
	}
	compileInSQL(col, c, env)
	before := c.Problems.Len()
	if compileScale(col, c); c.Problems.Len() == before {
		compileOneOf(col, c.Field("one_of"))
	}
	if col.Default != nil && c.Problems.Len() == before {
		if v, constant := col.Default.Const(); constant {
			if _, misfit := col.Fit(v); misfit != nil {
				c.Field("default").Fail(tree.Invalid, "the default can't be stored: %s", misfit)
			}
		}
	}
	at := c.Field("sequence")
	switch col.Sequence = at.Flag(); {
	case !col.Sequence:
	case col.Type.Kind != lang.KInt:
		at.Fail(tree.Invalid, "a sequence needs a column of type int, not %s", col.Type.Kind)
	case c.Field("default").Here():
		at.Fail(tree.Invalid, "the sequence supplies the values that an insert omits; remove the default")
	}
}

func compileScale(col *Column, column tree.Cursor) {
	switch c, decimal := column.Field("scale"), col.Type.Kind == lang.KDecimal; {
	case decimal && !c.Here():
		column.Fail(tree.Invalid, "a decimal column needs its number of digits after the point, such as scale: 2")
	case decimal:
		n, err := strconv.Atoi(c.Node.Text)
		if c.Node.Kind != tree.Int || err != nil || n < 0 || n > value.MaxScale {
			c.Fail(tree.Invalid, "the scale is a whole number from 0 to %d", value.MaxScale)
			return
		}
		col.Scale = n
	case c.Here():
		c.Fail(tree.Invalid, "only a decimal has a scale; remove it, or write type: decimal")
	}
}

func compileOneOf(col *Column, c tree.Cursor) {
	if !c.IsList() {
		return
	}
	if !slices.Contains([]lang.Kind{lang.KString, lang.KInt, lang.KUint, lang.KDecimal, lang.KDate}, col.Type.Kind) {
		c.Fail(tree.Invalid, "one_of needs a column of type string, int, uint, decimal or date; use a check for %s", col.Type.Kind)
		return
	}
	if n := len(c.Node.Items); n == 0 || n > MaxOneOf {
		c.Fail(tree.Invalid, "one_of lists %d values; it needs 1 to %d", n, MaxOneOf)
		return
	}
	for _, e := range c.Elements() {
		text := e.Node.AppendCanonical(nil)
		v, wrong := lang.DecodeJSON(jsontext.NewDecoder(bytes.NewBuffer(text)), lang.Type{Kind: col.Type.Kind})
		switch {
		case e.Node.Kind == tree.Null:
			e.Fail(tree.Invalid, "one_of doesn't list null; optional: true allows it")
		case wrong != nil:
			const format = "%.100s is not of type %s; one_of lists plain values, with quotes around text that looks like something else"
			e.FailReworded(Problem{Fault: tree.Invalid, Detail: fmt.Sprintf(format, e.Node.Written(), col.Type.Kind)}, fmt.Sprintf(format, text, col.Type.Kind))
		default:
			allow(col, v, e)
		}
	}
}

// allow adds the value at c to one_of.
func allow(col *Column, v value.Value, c tree.Cursor) {
	v, misfit := col.rescale(v)
	if misfit != nil {
		c.Fail(tree.Invalid, "%s doesn't fit the scale %d", value.AppendJSON(nil, v), col.Scale)
		return
	}
	at, twice := slices.BinarySearchFunc(col.sorted, v, compareValues)
	if twice {
		c.Fail(tree.Invalid, "%.100s stands in one_of twice", value.AppendJSON(nil, v))
		return
	}
	col.OneOf, col.sorted = append(col.OneOf, v), slices.Insert(col.sorted, at, v)
}

// compareValues orders two values of one column.
func compareValues(a, b value.Value) int {
	order, _ := value.Compare(a, b)
	return order
}

// listRules lists the columns with rules, so that writes to other tables pay nothing for them.
func (t *Table) listRules(columns tree.Cursor) {
	for i := range t.Columns {
		col := &t.Columns[i]
		if col.OneOf != nil || col.Type.Kind == lang.KDecimal {
			t.Fitted = append(t.Fitted, i)
		}
		if col.Sequence {
			t.Sequences = append(t.Sequences, i)
		}
	}
	t.checkInSQL(columns)
	if len(t.Sequences) > MaxSequences {
		columns.Fail(tree.Invalid, "%d sequences; a table has at most %d", len(t.Sequences), MaxSequences)
	}
}

// NeedsFormat7 reports whether the table has a reference, a sequence, one_of, a decimal or a date.
func (t *Table) NeedsFormat7() bool {
	return len(t.References)+len(t.Sequences)+len(t.Fitted) > 0 ||
		slices.ContainsFunc(t.Columns, func(c Column) bool { return c.Type.Kind == lang.KDate })
}
