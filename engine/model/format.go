package model

import (
	"cmp"
	"regexp"
	"strings"
	"time"
	"unicode/utf8"
)

// formats implements formatting and padding.
func (x *evaluator) formats(name string, args []any) (any, bool) {
	switch signature(name, args) {
	case "format(date, string)":
		return formatTime(args[0].(Date).Time, args[1].(string), "Yymdj%"), true
	case "format(timestamp, string, string)":
		return formatTime(x.local(name, args[0], args[2]), args[1].(string), "YymdjHMS%"), true
	case "format(int, string)", "format(uint, string)", "format(decimal, string)":
		return formatNumber(text(args[0]), args[1].(string)), true
	case "padStart(string, int, string)":
		return padding(name, args) + args[0].(string), true
	case "padEnd(string, int, string)":
		return args[0].(string) + padding(name, args), true
	}
	return nil, false
}

var (
	directive     = regexp.MustCompile(`(?s)%-?.?`)
	layouts       = map[string]string{"Y": "2006", "y": "06", "m": "01", "d": "02", "j": "002", "H": "15", "M": "04", "S": "05", "%": "%"}
	numberPattern = regexp.MustCompile(`^0+(\.0+)?$`)
)

func formatTime(at time.Time, pattern, letters string) string {
	if !strings.Contains(pattern, "%") {
		fail("evaluation_error", "not a usable pattern: "+show(pattern))
	}
	return directive.ReplaceAllStringFunc(pattern, func(found string) string {
		letter, bare := strings.CutPrefix(found[1:], "-")
		if letter == "" || !strings.Contains(letters, letter) {
			fail("evaluation_error", "not a usable pattern: "+show(pattern))
		}
		if bare {
			return cmp.Or(strings.TrimLeft(at.Format(layouts[letter]), "0"), "0")
		}
		return at.Format(layouts[letter])
	})
}

// formatNumber shows at least as many digits as the pattern on both sides of the point.
func formatNumber(number, pattern string) string {
	if !numberPattern.MatchString(pattern) {
		fail("evaluation_error", "not a usable pattern: "+show(pattern))
	}
	if positive, ok := strings.CutPrefix(number, "-"); ok {
		return "-" + formatNumber(positive, pattern)
	}
	before, after, _ := strings.Cut(pattern, ".")
	digits, fraction, _ := strings.Cut(number, ".")
	fraction = strings.TrimRight(fraction, "0")
	return strings.TrimSuffix(before[min(len(digits), len(before)):]+digits+"."+fraction+after[min(len(fraction), len(after)):], ".")
}

func padding(op string, args []any) string {
	has, width, with := int64(utf8.RuneCountInString(args[0].(string))), args[1].(int64), args[2].(string)
	if utf8.RuneCountInString(with) != 1 {
		cannotTake(op, show(with)+", which is not one character")
	}
	return sized(strings.Repeat(with, int(min(max(width, has)-has, maxText+1))))
}
