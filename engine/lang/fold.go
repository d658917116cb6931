package lang

import (
	_ "embed"
	"strings"
	"sync"
	"unicode/utf8"

	"lockstep/engine/value"
)

// foldTable has a line for each character that Fold changes: the character, and what it becomes. Indexes
// store folded text, so the table is part of the language version and never follows Go's.
//
//go:embed fold.txt
var foldTable string

var foldedRunes = sync.OnceValue(func() map[rune]string {
	folded := map[rune]string{}
	for line := range strings.Lines(foldTable) {
		if r, n := utf8.DecodeRuneInString(line); r != '#' {
			folded[r] = strings.TrimSuffix(line[n:], "\n")
		}
	}
	return folded
})

// Fold returns a text without case and accents. It may be up to three times as long.
func Fold(text string) string {
	var b strings.Builder
	b.Grow(len(text))
	for _, r := range text {
		if r < utf8.RuneSelf {
			if 'A' <= r && r <= 'Z' {
				r += 'a' - 'A'
			}
			b.WriteByte(byte(r))
		} else if to, ok := foldedRunes()[r]; ok {
			b.WriteString(to)
		} else {
			b.WriteRune(r)
		}
	}
	return b.String()
}

func fold(f *Frame, a value.Value) (value.Value, *Fault) {
	if a.Kind() != value.String {
		return noOperation("fold", a)
	}
	if ft := f.Meter.Charge(uint64(len(a.Str()))); ft != nil {
		return value.Value{}, ft
	}
	return bounded(value.OfString(Fold(a.Str())))
}
