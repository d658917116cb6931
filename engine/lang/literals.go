package lang

import (
	"regexp"
	"strconv"
	"strings"

	"lockstep/engine/value"
)

// longLiteralBytes is the length up to which all versions of Go read a double alike.
const longLiteralBytes = 800

// wordOrLiteral matches a number, and everything else of an expression that can contain digits.
var wordOrLiteral = regexp.MustCompile(`//.*` +
	`|(?:[bB]?[rR]|[rR][bB])(?s:""".*?"""|'''.*?'''|"[^"]*"|'[^']*')` +
	`|(?s:"""(?:\\.|[^\\])*?"""|'''(?:\\.|[^\\])*?'''|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*')` +
	`|[A-Za-z_]\w*|0[xX]\w+|\d*\.?\d+(?:[eE][-+]?\d+)?`)

// withReleasedDoubles replaces each double that the parser would read otherwise than value.ParseFloat.
// The replacement is as long as the original, so the places of problems stay.
func withReleasedDoubles(src string) string {
	if len(src) <= longLiteralBytes {
		return src
	}
	return wordOrLiteral.ReplaceAllStringFunc(src, func(token string) string {
		if len(token) <= longLiteralBytes || !strings.ContainsAny(token, ".eE") {
			return token
		}
		released, err := value.ParseFloat(token)
		if parsed, _ := strconv.ParseFloat(token, 64); parsed == released {
			return token
		}
		short := strconv.FormatFloat(released, 'e', -1, 64)
		if err != nil {
			short = "1e999" // too large, like the original
		}
		return strings.Repeat("0", len(token)-len(short)) + short
	})
}
