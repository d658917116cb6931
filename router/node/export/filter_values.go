package export

import (
	"slices"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/value"
)

// forFilter returns a row or a key as JSON, except that decimals and dates keep their types. As
// text, new.total > 100 would never match, and new.total > old.total would compare characters.
func forFilter(v value.Value) value.Value {
	typed := func(v value.Value) bool { return v.Kind() == value.Decimal || v.Kind() == value.Date }
	json, _ := value.AsJSON(v)
	if json.IsNull() || !slices.ContainsFunc(v.Elems(), typed) {
		return json
	}
	elems := slices.Clone(json.Elems())
	for i := range elems {
		at := i
		if v.Kind() == value.Object {
			at, _ = v.Shape().Index(json.Keys()[i].Str())
		}
		if typed(v.Elems()[at]) {
			elems[i] = v.Elems()[at]
		}
	}
	if v.Kind() == value.List {
		return value.OfList(elems)
	}
	json, _ = value.OfMap(slices.Clone(json.Keys()), elems)
	return json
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
