package sql

import (
	"unicode"
	"unicode/utf8"

	"github.com/ncruces/go-sqlite3"
)

const maxPatternBytes = 4096 // of LIKE and GLOB

// patternItem matches one character, or with many any number of them.
type patternItem struct {
	many   bool
	negate bool
	ranges [][2]rune // inclusive
	// lacks has a bit for each ASCII character that doesn't match. anyText has none.
	lacks [2]uint64
}

var anyCharacter, anyText = patternItem{negate: true}, patternItem{many: true}

func (p *patternItem) lacksASCII(c byte) bool { return p.lacks[c/64%2]>>(c%64)&1 != 0 }

func (p *patternItem) has(c rune) bool {
	for _, r := range p.ranges {
		if r[0] <= c && c <= r[1] {
			return !p.negate
		}
	}
	return p.negate
}

// skip passes over the first characters of a text at which some items can't begin to match. It
// judges only ASCII characters, and only up to the next anyText.
func skip(items []patternItem, text []byte) []byte {
	const most, mostItems = 64, 4 // so that a step of match stays short
	first := &items[0]
next:
	for at, c := range text {
		if at == most || c >= utf8.RuneSelf {
			return text[at:]
		}
		if first.lacksASCII(c) {
			continue
		}
		for i, c := range text[at:min(at+len(items), at+mostItems, len(text))] {
			if c >= utf8.RuneSelf || items[i].many {
				break
			}
			if items[i].lacksASCII(c) {
				continue next
			}
		}
		return text[at:]
	}
	return nil
}

// withLacks fills in the lacks of some items.
func withLacks(items []patternItem) []patternItem {
	for i := range items {
		p := &items[i]
		for _, r := range p.ranges {
			for c := r[0]; c <= min(r[1], unicode.MaxASCII); c++ {
				p.lacks[c/64] |= 1 << (c % 64)
			}
		}
		if !p.negate && !p.many {
			p.lacks = [2]uint64{^p.lacks[0], ^p.lacks[1]}
		}
	}
	return items
}

func parseLike(pattern []rune, escape rune) (items []patternItem) {
	for i := 0; i < len(pattern); i++ {
		switch pattern[i] {
		case escape:
			if i++; i == len(pattern) {
				return []patternItem{{}} // matches nothing
			}
		case '%':
			items = append(items, anyText)
			continue
		case '_':
			items = append(items, anyCharacter)
			continue
		}
		lower, upper := pattern[i], pattern[i]
		if lower < utf8.RuneSelf {
			lower, upper = unicode.ToLower(lower), unicode.ToUpper(upper)
		}
		items = append(items, patternItem{ranges: [][2]rune{{lower, lower}, {upper, upper}}})
	}
	return withLacks(items)
}

func parseGlob(pattern []rune, _ rune) (items []patternItem) {
	for len(pattern) > 0 {
		c := pattern[0]
		item := patternItem{ranges: [][2]rune{{c, c}}}
		switch pattern = pattern[1:]; c {
		case '*':
			item = anyText
		case '?':
			item = anyCharacter
		case '[':
			item, pattern = parseSet(pattern)
		}
		items = append(items, item)
	}
	return withLacks(items)
}

// parseSet reads the rest of [a-z] or [^a-z]. A set without its end matches nothing.
func parseSet(pattern []rune) (set patternItem, rest []rune) {
	if set.negate = len(pattern) > 0 && pattern[0] == '^'; set.negate {
		pattern = pattern[1:]
	}
	for i := 0; i < len(pattern); i++ {
		c := pattern[i]
		if c == ']' && i > 0 {
			return set, pattern[i+1:]
		}
		set.ranges = append(set.ranges, [2]rune{c, c})
		if c != ']' && i+2 < len(pattern) && pattern[i+1] == '-' && pattern[i+2] != ']' {
			i += 2
			set.ranges = append(set.ranges, [2]rune{c, pattern[i]})
		}
	}
	return patternItem{}, nil
}

// match reports whether a text matches. Unlike SQLite's own matcher, it stops at the deadline.
func (r *run) match(items []patternItem, text []byte) bool {
	var retryItems []patternItem // those after the last anyText
	var retryText []byte
	for steps := 1; steps%1024 != 0 || r.charge(progressCost) == nil; steps++ {
		c, size := utf8.DecodeRune(text)
		switch {
		case len(items) == 1 && items[0].many:
			return true
		case len(items) > 0 && items[0].many:
			items = items[1:]
			retryItems, retryText = items, text
		case len(text) == 0:
			return len(items) == 0
		case len(items) > 0 && items[0].has(c):
			items, text = items[1:], text[size:]
		case retryItems == nil:
			return false
		default:
			_, size = utf8.DecodeRune(retryText)
			retryText = skip(retryItems, retryText[size:])
			items, text = retryItems, retryText
		}
	}
	return false
}

// matcher returns the function behind LIKE or GLOB: pattern, text, and an optional escape.
func (c *conn) matcher(parse func(pattern []rune, escape rune) []patternItem) sqlite3.ScalarFunction {
	return func(ctx sqlite3.Context, args ...sqlite3.Value) {
		if args[0].Type() == sqlite3.BLOB || args[1].Type() == sqlite3.BLOB {
			ctx.ResultBool(false)
			return
		}
		items, known := ctx.GetAuxData(0).([]patternItem) // SQLite keeps it for a constant pattern
		if !known || len(args) == 3 {
			escape := []rune{-1}
			if len(args) == 3 {
				escape = []rune(args[2].Text())
			}
			switch pattern := args[0].Text(); {
			case len(pattern) > maxPatternBytes:
				_ = c.run.fail(overLimit("a pattern of LIKE or GLOB is longer than %d bytes: use instr()", maxPatternBytes))
			case len(escape) != 1:
				_ = c.run.fail(failed("ESCAPE needs exactly one character"))
			default:
				items = parse([]rune(pattern), escape[0])
				ctx.SetAuxData(0, items)
			}
		}
		ctx.ResultBool(c.run.match(items, args[1].RawText()))
	}
}
