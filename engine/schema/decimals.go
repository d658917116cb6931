package schema

import (
	"slices"

	"lockstep/engine/keys"
	"lockstep/engine/lang"
	"lockstep/engine/schema/tree"
	"lockstep/engine/value"
)

// keepDecimals keeps the digits of the numbers that may be meant as decimals. Elsewhere, the
// canonical form has the nearest double. That can't change for a schema without decimals, whose
// hash is recorded, nor for other columns, which a changed "from" would convert again.
func keepDecimals(root *tree.Node) {
	declared := false
	for _, table := range itemsOf(root, "tables") {
		for _, column := range itemsOf(table, "columns") {
			if hasDecimal(column.Get("type")) {
				column.KeepDigits()
				declared = true
			}
		}
	}
	for _, item := range slices.Concat(itemsOf(root, "procedures"), itemsOf(root, "topics")) {
		declared = declared || hasDecimal(item.Get("params")) || hasDecimal(item.Get("value"))
	}
	if declared {
		root.Get("procedures").KeepDigits()
		root.Get("schedules").KeepDigits()
	}
}

func itemsOf(n *tree.Node, field string) []*tree.Node {
	if n = n.Get(field); n != nil {
		return n.Items
	}
	return nil
}

// hasDecimal reports whether the declaration of a type names decimal.
func hasDecimal(n *tree.Node) bool {
	return n != nil && (n.Text == lang.KDecimal.String() || slices.ContainsFunc(n.Items, hasDecimal))
}

// FromKey returns a value that was decoded from a key as the row has it. Keys lack the scale.
func (c *Column) FromKey(v value.Value) value.Value {
	if v.Kind() == value.Decimal {
		if scaled, err := value.Rescale(v, c.Scale); err == nil { // a key that was only looked up may not fit
			return scaled
		}
	}
	return v
}

// DecodeKey decodes the key of a row.
func (t *Table) DecodeKey(key []byte) ([]value.Value, error) {
	tuple, _, err := keys.Decode(key, t.KeyKinds(), nil)
	for i, v := range tuple {
		tuple[i] = t.Columns[t.Key[i]].FromKey(v)
	}
	return tuple, err
}
