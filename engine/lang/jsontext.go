package lang

import (
	"strings"

	"lockstep/engine/value"
)

// Json holds decimals and dates as text, and nothing tells them from other text. So a transaction
// must convert them, and a fault says how. A filter has nobody to tell and would skip what it was
// meant to find, so its comparisons convert by themselves.

// reading says what a comparison does with values that differ only in their form.
type reading uint8

const (
	readsNothing reading = iota // it is a fault
	// readsColumns converts only what is beside a decimal or a date.
	readsColumns
	// readsMessages also converts the text of a decimal that is beside another number.
	readsMessages
)

// ForMessages returns the scope of a consumer's filter.
func (s *Scope) ForMessages() *Scope {
	n := *s
	n.reading = readsMessages
	return &n
}

// ForChanges returns the scope of a change feed's filter. It has the newest functions, but such
// filters began in the first version, so values are not converted to the types of expressions.
func (s *Scope) ForChanges() *Scope {
	n := *s
	n.reading = readsColumns
	return &n
}

func (c *compiler) reading() reading {
	if c.env.version < ApplicationsVersion {
		return readsNothing
	}
	return c.scope.reading
}

// align prepares two values of different kinds for a comparison.
func (r reading) align(f *Frame, op string, a, b value.Value) (_, _ value.Value, ft *Fault) {
	if r == readsNothing {
		if standsFor(a, b.Kind()) || standsFor(b, a.Kind()) {
			_, ft = noOperation(op, a, b)
		}
		return a, b, ft
	}
	x := r.beside(a, b)
	y := r.beside(b, x)
	if x = r.beside(x, y); x.Kind() != a.Kind() || y.Kind() != b.Kind() { // a double waits until the text is a decimal
		ft = f.Meter.Charge(2 * decimalUnits)
	}
	return x, y, ft
}

// beside returns a value in the form in which it can be compared with another.
func (r reading) beside(v, other value.Value) value.Value {
	switch {
	case v.Kind() == value.Date && other.Kind() == value.String: // the texts of dates have their order
		return value.OfString(string(value.AppendText(nil, v)))
	case other.Kind() == value.Decimal && v.Kind() == value.Double:
		if d, err := value.ParseDecimal(value.AppendText(nil, v)); err == nil {
			return d
		}
	case (other.Kind() == value.Decimal || r == readsMessages && other.IsNumber()) && isDecimalText(v):
		if d, err := value.ParseDecimal(v.Str()); err == nil {
			return d
		}
	}
	return v
}

// standsFor reports whether json may have a value for a decimal or a date.
func standsFor(v value.Value, kind value.Kind) bool {
	return kind == value.Decimal && (v.Kind() == value.Double || isDecimalText(v)) || kind == value.Date && isDateText(v)
}

// isDecimalText accepts only the form in which decimals are written. So 007 and 1e3 are mere text.
func isDecimalText(v value.Value) bool {
	if v.Kind() != value.String || len(v.Str()) > len("-0.")+value.MaxDigits {
		return false
	}
	digits := func(s string) bool {
		return s != "" && !strings.ContainsFunc(s, func(c rune) bool { return c < '0' || c > '9' })
	}
	whole, fraction, point := strings.Cut(strings.TrimPrefix(v.Str(), "-"), ".")
	return digits(whole) && (whole[0] != '0' || len(whole) == 1) && (!point || digits(fraction))
}

func isDateText(v value.Value) bool {
	if v.Kind() != value.String {
		return false
	}
	_, err := value.ParseDate(v.Str())
	return err == nil
}

// conversionHint returns the remedy for an operation that doesn't take its operands, or "".
func conversionHint(operands ...value.Value) string {
	var decimal, double bool
	for _, v := range operands {
		switch {
		case isDecimalText(v):
			return "json holds a decimal as text, so write decimal(x)"
		case isDateText(v):
			return "json holds a date as text, so write date(x)"
		}
		decimal, double = decimal || v.Kind() == value.Decimal, double || v.Kind() == value.Double
	}
	if decimal && double {
		return "a double is not exact; convert it with decimal(string(x))"
	}
	return ""
}

// unfitting returns the fault of a value that doesn't have a wanted type.
func unfitting(v value.Value, want Type) *Fault {
	ft := fault2(FaultWrongType, kindName(v), want.String())
	switch kind := scalarKind(want.Kind); {
	case standsFor(v, kind):
		ft.hint = conversionHint(v, value.OfDecimal(0, 0))
	case v.Kind() == value.Decimal && kind == value.Int: // json * 2 has the type int
		ft.hint = "write decimal(x) around json that is a decimal, or int(x) to cut off its fraction"
	}
	return ft
}
