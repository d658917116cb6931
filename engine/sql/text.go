package sql

import (
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"lockstep/engine/value"
)

// tokenPattern splits a statement well enough to find words, literals and parameters. SQLite
// does the parsing.
var tokenPattern = regexp.MustCompile(`(?s)--[^\n]*|/\*.*?(?:\*/|$)|'(?:[^']|'')*'|"[^"]*"|` + "`[^`]*`" +
	`|\[[^\]]*\]|->>?|\?\d*|\d[\w.]*|[:@$]?[\w$\x{80}-\x{10FFFF}]+|[<>=!]+|\S`)

type token struct {
	text       string
	start, end int
}

// tokens returns the tokens of a text without comments and semicolons.
func tokens(text string) (list []token) {
	for _, at := range tokenPattern.FindAllStringIndex(text, -1) {
		if t := text[at[0]:at[1]]; t != ";" && !strings.HasPrefix(t, "--") && !strings.HasPrefix(t, "/*") {
			list = append(list, token{t, at[0], at[1]})
		}
	}
	return list
}

// verb returns the word that says what a statement does. After WITH, that is the first word
// behind the definitions.
func verb(list []token) string {
	first := strings.ToLower(list[0].text)
	if first != "with" {
		return first
	}
	depth := 0
	for i, t := range list[:len(list)-1] {
		if t.text == "(" {
			depth++
		} else if t.text == ")" {
			depth--
			if next := strings.ToLower(list[i+1].text); depth == 0 && alternatives[next] != "" {
				return next
			}
		}
	}
	return "select"
}

var comparisons = []string{"=", "==", "!=", "<>", "<", "<=", ">", ">=", "between", "and", "is", "not"}

// compared reports whether a token is next to an operator that compares, and has no collation.
func compared(list []token, i int) bool {
	word := func(at int) string {
		if at < 0 || at >= len(list) {
			return ""
		}
		return strings.ToLower(list[at].text)
	}
	if word(i+1) == "collate" || word(i-1) == "-" {
		return false
	}
	return slices.Contains(comparisons, word(i-1)) || slices.Contains(comparisons, word(i+1)) && word(i+1) != "and"
}

// adapt returns the statement's text with constants that compare correctly with our types.
//
// A timestamp column has a collation that compares instants, but SQLite loses it in expressions
// such as max(column). So a constant that is a timestamp gets a collation too. And SQLite would
// round a literal above the largest int, so it becomes the text that a uint column has.
func (s *statement) adapt(args []value.Value) string {
	if !s.readsTimestamps && !s.readsUints {
		return s.text
	}
	var out strings.Builder
	copied, last := 0, -1
	for i, t := range s.tokens {
		constant, replacement := "", ""
		switch t.text[0] {
		case '\'':
			constant = strings.Trim(t.text, "'")
		case '?', ':', '@', '$':
			at := slices.Index(s.params, t.text)
			if t.text == "?" {
				at = last + 1
			}
			if last = max(last, at); at >= 0 && at < len(args) && args[at].Kind() == value.String {
				constant = args[at].Str()
			}
		case '1', '9':
			if u, err := strconv.ParseUint(t.text, 10, 64); s.readsUints && err == nil && u > math.MaxInt64 {
				replacement = "'" + uintText(u) + "'"
			}
		}
		if _, ok := parseTimestamp(constant); ok && s.readsTimestamps {
			replacement = t.text + " collate " + constantCollation + " "
		}
		if replacement != "" && compared(s.tokens, i) {
			out.WriteString(s.text[copied:t.start] + replacement)
			copied = t.end
		}
	}
	return out.String() + s.text[copied:]
}
