package model

import (
	"regexp"
	"slices"
)

var writtenDecimal = regexp.MustCompile(`^-?(0|[1-9][0-9]*)(\.[0-9]+)?$`)

// textOf returns "decimal" or "date" if a value is the text that json holds for one.
func textOf(v any) string {
	s, _ := v.(string)
	if _, ok := parseDate(s); ok {
		return "date"
	} else if writtenDecimal.MatchString(s) && len(s) <= maxDigits+len("-0.") {
		return "decimal"
	}
	return ""
}

// unconverted reports whether a value is the text of a kind, or a double that is meant as a decimal.
func unconverted(v any, kind string) bool {
	return textOf(v) == kind || kind == "decimal" && kindName(v) == "double"
}

// equalOperands is equal, but fails where only a missing conversion would make it false.
func equalOperands(op string, a, b any) bool {
	if unconverted(a, kindName(b)) || unconverted(b, kindName(a)) {
		noOperation(op, a, b)
	}
	return equal(a, b)
}

// remedy returns the end of the message for operands that need a conversion.
func remedy(operands ...any) string {
	for _, v := range operands {
		if kind := textOf(v); kind != "" {
			return ": json holds a " + kind + " as text, so write " + kind + "(x)"
		}
	}
	if slices.ContainsFunc(operands, isDecimal) && slices.ContainsFunc(operands, func(v any) bool { return kindName(v) == "double" }) {
		return ": a double is not exact; convert it with decimal(string(x))"
	}
	return ""
}

// remedyFor does the same for a value that should have a kind.
func remedyFor(v any, kind string) string {
	switch {
	case unconverted(v, kind):
		return remedy(v, Decimal{})
	case isDecimal(v) && kind == "int":
		return ": write decimal(x) around json that is a decimal, or int(x) to cut off its fraction"
	}
	return ""
}
