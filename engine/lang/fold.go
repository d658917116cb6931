package lang

import (
	_ "embed"
	"maps"
	"slices"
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

// Fold returns a text without case and accents, as UpkeepVersion does. It may be up to three times as long.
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

// FoldIn is the function fold of a language version. From TenantsVersion on, the composed and the
// decomposed form of a text have the same result.
func FoldIn(version uint32, text string) string {
	if version < TenantsVersion {
		return Fold(text)
	}
	text = composed(text)
	if folded := Fold(text); folded != text {
		return composed(folded) // a removed accent may have kept two characters apart
	}
	return text
}

// FoldsAlike reports whether fold has the same results in two language versions.
func FoldsAlike(a, b uint32) bool { return (a < TenantsVersion) == (b < TenantsVersion) }

func buildFold(c *compiler, id int64, args []node, t Type) (node, *Problem) {
	version := c.env.version
	c.foldVersion = version
	return unaryOf(func(f *Frame, a value.Value) (value.Value, *Fault) {
		if a.Kind() != value.String {
			return noOperation("fold", a)
		}
		if ft := f.Meter.Charge(uint64(len(a.Str()))); ft != nil {
			return value.Value{}, ft
		}
		return bounded(value.OfString(FoldIn(version, a.Str())))
	})(c, id, args, t)
}

// Folds reports whether the expression calls fold, itself or through functions of the schema.
func (x *Expr) Folds() bool { return x != nil && x.foldVersion != 0 }

// Basis returns a text that changes if a function that the expression calls gets other results. Unlike
// Functions, it covers the built-in ones.
func (x *Expr) Basis() string {
	if x.Folds() && x.foldVersion >= TenantsVersion {
		return x.Functions() + "composing fold"
	}
	return x.Functions()
}

// Folding returns the names of the functions through which an expression can reach the built-in fold.
func (e *Env) Folding() []string {
	names := []string{".fold"}
	if e.defined["fold"] == nil {
		names = append(names, "fold")
	}
	for _, name := range slices.Sorted(maps.Keys(e.defined)) {
		if e.defined[name].body.Folds() {
			names = append(names, name)
		}
	}
	return names
}
