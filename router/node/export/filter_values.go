package export

import (
	"slices"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/value"
)

// forFilter returns a row or a key as JSON, except that decimals and dates keep their types. As
// text, new.total > 100 would never match, and new.total > old.total would compare characters.
// Each column is converted alone, because a row with the deepest json value is too deep as a whole.
func forFilter(v value.Value) value.Value {
	if v.IsNull() {
		return v
	}
	elems := slices.Clone(v.Elems())
	for i, e := range elems {
		if e.Kind() == value.Decimal || e.Kind() == value.Date {
			continue
		}
		if json, ok := value.AsJSON(e); ok { // a uint above every int stays a uint
			elems[i] = json
		}
	}
	if v.Kind() == value.List {
		return value.OfList(elems)
	}
	shape := v.Shape()
	names := make([]value.Value, 0, len(shape.Fields)+len(shape.Aliases))
	for _, name := range shape.Fields {
		names = append(names, value.OfString(name))
	}
	for _, a := range shape.Aliases {
		names, elems = append(names, value.OfString(a.Name)), append(elems, elems[a.Field])
	}
	row, _ := value.OfMap(names, elems) // the names of a shape differ
	return row
}

// remedy returns the advice for a fault of where that ends the feed, or "". Most faults, such as a column
// that this table lacks, only mean no match. But a calculation with a decimal or date column is meant
// to match. One with only the key may be meant for other tables.
func (f *feedFilter) remedy(fault *lang.Fault) string {
	switch {
	case fault == nil:
	case fault.Terminal():
		return "use a cheaper expression"
	case fault.Kind != lang.FaultNoOperation, !f.outline.Names("old") && !f.outline.Names("new"):
	case strings.Contains(fault.B, "date") && (fault.A == "+" || fault.A == "-" || fault.A == "timestamp" || strings.HasPrefix(fault.A, "get")):
		return "a date has methods such as addDays(1), year() and startOfDay('UTC'), and string(x) is its text"
	case strings.Contains(fault.B, "decimal") && slices.Contains([]string{"+", "-", "*", "/", "%"}, fault.A):
		return "write div(a, b, 2, 'half_up') for a quotient, decimal('0.19') for a fraction, or double(x) around the column"
	}
	return ""
}
