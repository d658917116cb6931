package lang

import (
	"strconv"
	"strings"
	"unicode/utf8"

	"lockstep/engine/value"
)

func formatTable() []function {
	padding := []string{".string, int, string -> string"}
	return []function{
		{"format", inZone("format", 2, buildFormat), []string{
			".date, string -> string", ".timestamp, string, string -> string", ".int, string -> string", ".uint, string -> string", ".decimal, string -> string"}},
		{"padStart", padded("padStart", func(text, fill string) string { return fill + text }), padding},
		{"padEnd", padded("padEnd", func(text, fill string) string { return text + fill }), padding},
	}
}

// buildFormat tries a literal pattern at once, so that a typo doesn't wait for a transaction.
func buildFormat(c *compiler, id int64, args []node, t Type) (node, *Problem) {
	ok, hint, pattern := true, "", args[1].val
	switch kind := args[0].typ.Kind; {
	case !args[1].lit:
	case kind == KInt, kind == KUint, kind == KDecimal:
		_, ok = formatNumber(value.OfInt(0), pattern.Str())
		hint = "write a 0 for each digit that is always shown, as in '000000' or '0.00'"
	case kind == KDate, kind == KTimestamp:
		_, ok = formatTime(value.Civil{}, kind == KTimestamp, pattern.Str())
		hint = "write it like '%d.%m.%Y', with %Y, %y, %m, %d, %j and %%; a timestamp also has %H, %M and %S"
	}
	if !ok {
		return node{}, c.callProblem(id, "format", "format can't take the pattern "+show(pattern), hint)
	}
	return binaryOf(format)(c, id, args, t)
}

func format(f *Frame, a, pattern value.Value) (value.Value, *Fault) {
	if pattern.Kind() != value.String {
		return noOperation("format", a, pattern)
	}
	if ft := f.Meter.Charge(decimalUnits + uint64(len(pattern.Str()))); ft != nil {
		return value.Value{}, ft
	}
	text, ok := "", false
	switch a.Kind() {
	case value.Int, value.Uint, value.Decimal:
		text, ok = formatNumber(a, pattern.Str())
	case value.Date:
		text, ok = formatTime(a.Civil(), false, pattern.Str())
	case value.Timestamp:
		text, ok = formatTime(value.CivilOf(a.Seconds()), true, pattern.Str())
	default:
		return noOperation("format", a, pattern)
	}
	if !ok {
		return value.Value{}, fault(FaultPattern, show(pattern))
	}
	return bounded(value.OfString(text))
}

// zerosFor returns the zeros that digits lack for a width.
func zerosFor(digits string, width int) string { return strings.Repeat("0", max(0, width-len(digits))) }

// formatNumber shows at least the digits of a pattern such as 000.00. It never rounds.
func formatNumber(v value.Value, pattern string) (text string, ok bool) {
	before, after, point := strings.Cut(pattern, ".")
	if before == "" || point && after == "" || strings.Trim(before+after, "0") != "" {
		return "", false
	}
	digits, negative := strings.CutPrefix(string(value.AppendText(nil, v)), "-")
	whole, fraction, _ := strings.Cut(digits, ".")
	fraction = strings.TrimRight(fraction, "0")
	text = strings.TrimSuffix(zerosFor(whole, len(before))+whole+"."+fraction+zerosFor(fraction, len(after)), ".")
	if negative {
		text = "-" + text
	}
	return text, true
}

// formatTime knows the numeric fields of strftime. A pattern without any is a mistake, such as
// YYYY-MM. clock allows the time of day.
func formatTime(c value.Civil, clock bool, pattern string) (text string, ok bool) {
	const letters, ofDate = "YymdjHMS", 5
	fields := [...]struct{ n, width int }{{c.Year, 4}, {c.Year % 100, 2}, {c.Month, 2}, {c.Day, 2}, {c.YearDay + 1, 3}, {c.Hour, 2}, {c.Minute, 2}, {c.Second, 2}}
	var out strings.Builder
	for {
		plain, rest, found := strings.Cut(pattern, "%")
		if out.WriteString(plain); !found {
			return out.String(), ok
		}
		if pattern, found = strings.CutPrefix(rest, "%"); found {
			out.WriteByte('%')
			continue
		}
		rest, short := strings.CutPrefix(rest, "-")
		if rest == "" {
			return "", false
		}
		i := strings.IndexByte(letters, rest[0])
		if i < 0 || i >= ofDate && !clock {
			return "", false
		}
		digits := strconv.Itoa(fields[i].n)
		if !short {
			out.WriteString(zerosFor(digits, fields[i].width))
		}
		out.WriteString(digits)
		pattern, ok = rest[1:], true
	}
}

// padded compiles a method that repeats a character until a text has a length.
func padded(name string, join func(text, fill string) string) builder {
	return variadic(func(f *Frame, args []value.Value) (value.Value, *Fault) {
		if args[0].Kind() != value.String || args[1].Kind() != value.Int || args[2].Kind() != value.String {
			return noOperation(name, args...)
		}
		text, width, fill := args[0].Str(), int(min(max(args[1].Int(), 0), value.MaxBytes+1)), args[2].Str()
		if _, n := utf8.DecodeRuneInString(fill); n == 0 || n < len(fill) {
			return value.Value{}, fault2(FaultArgument, name, show(args[2])+", which is not one character")
		}
		missing := max(0, width-utf8.RuneCountInString(text))
		if ft := f.chargeNewText(len(text) + missing*len(fill)); ft != nil {
			return value.Value{}, ft
		}
		return value.OfString(join(text, strings.Repeat(fill, missing))), nil
	})
}
