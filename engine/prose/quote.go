package prose

import (
	_ "embed"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode/utf8"
)

// printableTable lists the characters that quoted text shows without an escape. Replies and stored
// digests contain quoted text, so the table stays at Unicode 15 and never follows Go's.
//
//go:embed printable.txt
var printableTable string

// printableBounds has, in ascending order, the first character of each range and the one after its last.
var printableBounds = sync.OnceValue(func() (bounds []rune) {
	for line := range strings.Lines(printableTable) {
		var first, last rune
		if _, err := fmt.Sscanf(line, "%x %x", &first, &last); err != nil {
			continue // a comment
		}
		bounds = append(bounds, first, last+1)
	}
	return bounds
})

// Printable is strconv.IsPrint with the tables of Unicode 15.
func Printable(r rune) bool {
	passed, _ := slices.BinarySearch(printableBounds(), r+1)
	return passed%2 == 1
}

// Quote is strconv.Quote with the tables of Unicode 15.
func Quote(text string) string { return EscapeNewer(strconv.Quote(text)) }

// EscapeNewer takes text that Go has quoted, and escapes the characters that Unicode 15 can't print.
func EscapeNewer(quoted string) string {
	var b strings.Builder
	b.Grow(len(quoted))
	for _, r := range quoted {
		switch {
		case r < utf8.RuneSelf || Printable(r):
			b.WriteRune(r)
		case r <= 0xFFFF:
			fmt.Fprintf(&b, `\u%04x`, r)
		default:
			fmt.Fprintf(&b, `\U%08x`, r)
		}
	}
	return b.String()
}

// Sprintf is fmt.Sprintf, except that %q quotes as Quote does. A format with the letter q can't have %T or %p.
func Sprintf(format string, args ...any) string {
	if !strings.Contains(format, "q") {
		return fmt.Sprintf(format, args...)
	}
	wrapped := slices.Clone(args)
	for i, arg := range args {
		if _, isInt := arg.(int); !isInt { // fmt takes only a plain int for the width in %*s
			wrapped[i] = operand{arg}
		}
	}
	return fmt.Sprintf(format, wrapped...)
}

// operand is an argument of Sprintf.
type operand struct{ value any }

// Format implements fmt.Formatter.
func (o operand) Format(f fmt.State, verb rune) {
	text := fmt.Sprintf(fmt.FormatString(f, verb), o.value)
	if verb == 'q' {
		text = EscapeNewer(text)
	}
	_, _ = io.WriteString(f, text) // fmt's buffer can't fail
}
