package lang

import (
	"cmp"
	_ "embed"
	"fmt"
	"slices"
	"strings"
	"sync"
)

// composeTable is part of the language version, like foldTable. A library would follow new versions of
// Unicode, so two releases could store different index entries for one row.
//
//go:embed compose.txt
var composeTable string

// Hangul syllables are not in the table. Unicode numbers them by their leading consonant, their vowel
// and their optional trailing consonant.
const (
	firstSyllable, lastSyllable = 0xAC00, 0xD7A3
	firstLeading, lastLeading   = 0x1100, 0x1112
	firstVowel, lastVowel       = 0x1161, 0x1175
	firstTrailing, lastTrailing = 0x11A8, 0x11C2

	syllablesPerVowel   = 28
	syllablesPerLeading = 21 * syllablesPerVowel
)

// firstMark is the lowest character that can make a text differ from its composed form.
const firstMark = 0x300

// character is a code point with its combining class. The class orders marks, and is 0 for a base.
type character struct {
	code  rune
	class uint8
}

// equivalences is the parsed composeTable.
type equivalences struct {
	classes    map[rune]uint8
	parts      map[rune][2]rune
	composites map[[2]rune]rune
}

var loadEquivalences = sync.OnceValue(func() *equivalences {
	e := &equivalences{classes: map[rune]uint8{}, parts: map[rune][2]rune{}, composites: map[[2]rune]rune{}}
	for line := range strings.Lines(composeTable) {
		var c character
		var composes bool
		var parts [2]rune
		if _, err := fmt.Sscanf(line, "%x %x %t %x %x", &c.code, &c.class, &composes, &parts[0], &parts[1]); err != nil {
			continue // a comment
		}
		e.classes[c.code] = c.class
		if parts[0] != 0 {
			e.parts[c.code] = parts
		}
		if composes {
			e.composites[parts] = c.code
		}
	}
	return e
})

// composed returns a text in Unicode's normalization form C.
func composed(text string) string {
	if !strings.ContainsFunc(text, func(r rune) bool { return r >= firstMark }) {
		return text
	}
	e := loadEquivalences()
	list := make([]character, 0, len(text)/2)
	for _, r := range text {
		list = e.appendParts(list, r)
	}
	sortMarks(list)
	var b strings.Builder
	b.Grow(len(text))
	for _, c := range e.join(list) {
		b.WriteRune(c.code)
	}
	return b.String()
}

// appendParts decomposes a character. Hangul syllables stay whole, because join would only restore them.
func (e *equivalences) appendParts(list []character, r rune) []character {
	parts, ok := e.parts[r]
	if !ok {
		return append(list, character{r, e.classes[r]})
	}
	list = e.appendParts(list, parts[0])
	if parts[1] != 0 {
		list = e.appendParts(list, parts[1])
	}
	return list
}

// sortMarks orders the marks of each base by their classes.
func sortMarks(list []character) {
	for start := 0; start < len(list); {
		end := start
		for end < len(list) && list[end].class != 0 {
			end++
		}
		slices.SortStableFunc(list[start:end], func(a, b character) int { return cmp.Compare(a.class, b.class) })
		start = end + 1
	}
}

// join merges characters into the base before them, in place. They can pass only marks of a lower class.
func (e *equivalences) join(list []character) []character {
	joined, base := list[:0], -1
	for _, c := range list {
		last := len(joined) - 1
		reachesBase := base >= 0 && (base == last || joined[last].class < c.class)
		if reachesBase {
			if both := e.composite(joined[base].code, c.code); both != 0 {
				joined[base].code = both
				continue
			}
		}
		if c.class == 0 {
			base = len(joined)
		}
		joined = append(joined, c)
	}
	return joined
}

// composite returns the character that consists of two others, or 0.
func (e *equivalences) composite(a, b rune) rune {
	within := func(r, first, last rune) bool { return first <= r && r <= last }
	endsInVowel := within(a, firstSyllable, lastSyllable) && (a-firstSyllable)%syllablesPerVowel == 0
	switch {
	case within(a, firstLeading, lastLeading) && within(b, firstVowel, lastVowel):
		return firstSyllable + (a-firstLeading)*syllablesPerLeading + (b-firstVowel)*syllablesPerVowel
	case endsInVowel && within(b, firstTrailing, lastTrailing):
		return a + 1 + b - firstTrailing
	}
	return e.composites[[2]rune{a, b}]
}
