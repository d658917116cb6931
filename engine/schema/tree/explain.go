package tree

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"sort"
	"strings"
	"unicode"
)

// maxSearchedBytes limits the search for an error's line, which parses the document about 15 times.
const maxSearchedBytes = 1 << 20

var (
	// valueInLine matches a line, and in its group what follows the dashes and the key.
	valueInLine = regexp.MustCompile(`^ *(?:- +)*(?:(?:[\w.?-]+|"[^"]*"): +)?(.*)`)
	// unquotedValue matches the values that are a syntax error without quotes.
	unquotedValue = regexp.MustCompile(`^(?:[!@%\x60].|\*(?:\W|$)|(?:'[^']*'|"[^"]*"|\[[^\]]*\]) *(?:[-+.=!<>]|in )|\{[\w.]+\} *[^\s,#\]}]|[\w(][^#]*: )`)
	// unquotedInFlow matches […] or {…}, and in its group such a value within.
	unquotedInFlow = regexp.MustCompile(`^[\[{](?:(?:[^'"#]|'[^']*'|"[^"]*")*[:,\[])? *((?:[!@%\x60]|\*[^\w,\]}])[^,\]}]*|\*\B)`)
	continuation   = regexp.MustCompile(`^(?:&&|\|\|)`)
)

// explain gives a syntax error the line that causes it, and its cause if that is a common one.
func explain(src []byte, p *Problem) *Problem {
	if known := cause(src, p); known != nil {
		return known
	}
	if p.Detail == secondDocument || len(src) > maxSearchedBytes {
		return p
	}
	// The library often names the line in which the surrounding mapping begins, or none.
	lines := slices.Collect(bytes.Lines(src))
	i := sort.Search(len(lines)-1, func(last int) bool {
		_, early := decode(slices.Concat(lines[:last+1]...))
		return early != nil && *early == *p
	})
	if broken := brokenBlock(lines, i); broken != nil {
		return broken
	}
	if detail := causeInLine(string(lines[i])); detail != "" {
		return &Problem{Line: i + 1, Detail: "not YAML: " + detail}
	}
	return &Problem{Line: i + 1, Detail: p.Detail}
}

func causeInLine(line string) string {
	for _, r := range line {
		if strings.ContainsRune(oddLineEnds, r) {
			return Lookalike(r)
		}
		if unicode.IsControl(r) && r != '\t' && r != '\n' {
			return fmt.Sprintf("this line has the control character %U; remove it", r)
		}
	}
	value := valueInLine.FindStringSubmatch(line)[1]
	_, alone := decode([]byte(line))
	switch {
	case strings.HasPrefix(value, "//") || strings.HasPrefix(value, "-- "):
		return "a comment of YAML begins with #"
	case alone == nil:
		return ""
	case continuation.MatchString(value) && strings.TrimSpace(line) != strings.TrimSpace(value):
		return fmt.Sprintf("an expression can't begin with %.2s; remove it, or write a condition before it", value)
	case continuation.MatchString(value):
		return "the value has ended before this line; write an expression of several lines as a block that begins with |, and its comments with //"
	case strings.ContainsAny(quotedText.ReplaceAllString(value, ""), "‘’“”"):
		return `this line has curly quotes; write ' or "`
	case unquotedInFlow.MatchString(value):
		return needsQuoting(unquotedInFlow.FindStringSubmatch(value)[1])
	case unquotedValue.MatchString(value):
		return needsQuoting(value)
	}
	return ""
}
