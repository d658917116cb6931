package schema

import (
	"regexp"
	"strconv"

	"lockstep/engine/lang"
	"lockstep/engine/schema/tree"
	"lockstep/engine/value"
)

// From lang.SafetyVersion on, a default with tx.uuid or tx.random shares its values with no other row, no other
// column and no expression of a step. Otherwise a row's public id could be another row's secret.

// drawsAtRandom goes by the text, because notices have no compiled defaults. A false match does no harm.
var drawsAtRandom = regexp.MustCompile(`(?s)\btx\b.*\b(uuid|random)\b`)

// isRandomDefault reports whether a column's default, which may be nil, has its own values in a language.
func isRandomDefault(written *tree.Node, language uint32) bool {
	return language >= lang.SafetyVersion && written != nil && drawsAtRandom.MatchString(written.Text)
}

// EvalDefault evaluates the column's default. number tells its uses apart that have the same tx.id.
func (c *Column) EvalDefault(f *lang.Frame, number uint64) (value.Value, *lang.Fault) {
	if !c.Random {
		return c.Default.Eval(f)
	}
	f.Tx.Default = c.Name + "/" + strconv.FormatUint(number, 10)
	v, fault := c.Default.Eval(f)
	f.Tx.Default = ""
	return v, fault
}

// draw gives an existing row its value of a new column. The value depends only on the change's tx and the
// row's key, so it stays the same if the row is written during the change.
func (c *Conversion) draw(f *lang.Frame, old value.Value) (value.Value, error) {
	key := value.OfList(c.drawsFor.KeyOf(nil, old))
	f.Tx.ID = c.drawsFor.Name + string(value.AppendJSON(nil, key))
	v, fault := c.Column.EvalDefault(f, 0)
	if fault != nil {
		return v, fault
	}
	return c.Column.stored(v)
}

// Draws reports whether the change gives existing rows random values.
func (c *Change) Draws() bool {
	for _, look := range c.Look {
		for _, conversion := range look.Conversions {
			if conversion.drawsFor != nil {
				return true
			}
		}
	}
	return false
}

// SharedRandomDefaults finds the new columns whose existing rows would all get one predictable value, because
// the schema has an earlier language, or the default is tx.id. It is for documents on their way to a log.
func SharedRandomDefaults(old, next *Schema) []Problem {
	var ps tree.Problems
	tables := next.Doc.Cursor(&ps).Field("tables")
	for _, t := range next.Tables {
		before := old.TableByID(t.ID)
		if before == nil {
			continue
		}
		for i := range t.Columns {
			col := &t.Columns[i]
			at := tables.Field(t.Name).Field("columns").Field(col.Name).Field("default")
			_, existed := before.Predecessor(col)
			switch {
			case existed || col.from.text != "" || col.Random || !col.Default.Draws():
			case isRandomDefault(at.Node, lang.SafetyVersion):
				at.Fail(tree.Invalid, `all existing rows would get one value, which isn't random or secret; `+
					`switch to language %d first, with "lockstep schema upgrade"`, lang.SafetyVersion)
			default:
				at.Fail(tree.Invalid, "all existing rows would get one value, because they have no tx.id; use tx.uuid(0), or give them theirs with from")
			}
		}
	}
	return ps.List()
}
