package schema

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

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
				keepDigits(column)
				declared = true
			}
		}
	}
	for _, item := range slices.Concat(itemsOf(root, "procedures"), itemsOf(root, "topics")) {
		declared = declared || hasDecimal(item.Get("params")) || hasDecimal(item.Get("value")) || hasVariable(item.Get("steps"))
	}
	if declared {
		keepDigits(root.Get("procedures"))
		keepDigits(root.Get("schedules"))
	}
}

// keepDigits also gives exponents a point and a sign, without changing the scale. Otherwise writing
// the schema as YAML would add them, and so change it. n may be nil.
func keepDigits(n *tree.Node) {
	if n == nil {
		return
	}
	for _, item := range n.Items {
		keepDigits(item)
	}
	if n.Kind != tree.Float {
		return
	}
	n.KeepDigits()
	digits, after, _ := strings.Cut(strings.ToLower(n.Text), "e")
	exponent, err := strconv.Atoi(after)
	switch {
	case err != nil:
		return
	case strings.Contains(digits, "."):
	case exponent > 0:
		digits += ".0"
	default:
		whole, last := digits[:len(digits)-1], digits[len(digits)-1:]
		if whole == "" || whole == "-" {
			whole += "0"
		}
		digits, exponent = whole+"."+last, exponent+1
	}
	n.Text = fmt.Sprintf("%se%+d", digits, exponent)
}

func itemsOf(n *tree.Node, field string) []*tree.Node {
	if n = n.Get(field); n != nil {
		return n.Items
	}
	return nil
}

// hasVariable reports whether steps have a var, which may be a decimal. No released schema has one.
func hasVariable(n *tree.Node) bool {
	return n != nil && (n.Get("var") != nil || slices.ContainsFunc(n.Items, hasVariable))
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
