package tree

import (
	"fmt"
	"regexp"
	"strings"
	"unicode"

	"lockstep/engine/prose"
)

const (
	// curlyQuotes are what word processors, chat programs and some keyboards make of ' and ".
	curlyQuotes = "‘’‚‛“”„‟«»‹›′″´ʼ＇＂"
	// oddLineEnds end a line in some editors and in YAML 1.1, but not in YAML 1.2, CEL or SQL.
	oddLineEnds = "\u0085\u2028\u2029"
)

// Lookalike explains a character that looks like syntax or like nothing, and says what to write in code
// instead. It returns "" for other characters.
func Lookalike(r rune) string {
	switch {
	case r <= unicode.MaxASCII:
		return ""
	case strings.ContainsRune(curlyQuotes, r):
		return fmt.Sprintf("%c (%U) is a curly quote; write text in straight quotes, as in 'paid'", r, r)
	case strings.ContainsRune(oddLineEnds, r):
		return fmt.Sprintf("%U is a line end that only some editors show; write an ordinary one", r)
	case unicode.Is(unicode.Zs, r):
		return fmt.Sprintf("%U is a non-breaking or typographic space; write an ordinary space", r)
	case unicode.Is(unicode.Cf, r):
		return fmt.Sprintf("%U is an invisible character; remove it", r)
	case !prose.Printable(r): // replies to logged schemas have these texts, so newer dashes and signs get none
		return ""
	case unicode.Is(unicode.Dash, r):
		return fmt.Sprintf("%c (%U) is a typographic dash; write a minus as -", r, r)
	case unicode.Is(unicode.Sm, r), strings.ContainsRune("！（），：；", r):
		return fmt.Sprintf("%c (%U) is a typographic sign; write it in ASCII, such as <=, >=, != or *", r, r)
	}
	return ""
}

var joinedTexts = regexp.MustCompile(`(?i)^'[^‘]*’` + betweenTexts + `‘[^’]*'$|^"[^“]*”` + betweenTexts + `“[^”]*"$`)

const betweenTexts = `\s*(?:[,+:)]|&&|\|\||(?:and|or|where|then|else)\s).*`

// JoinsTexts reports whether a literal looks like several whose inner quotes are curly, as in 'a’, ‘b'.
func JoinsTexts(literal string) bool {
	return strings.ContainsAny(literal, "’”") && joinedTexts.MatchString(literal)
}

// HiddenLineEnd returns the offset of a character in a comment after which an editor may show code in a new
// line, or -1.
func HiddenLineEnd(comment string) int {
	return strings.IndexAny(strings.TrimSpace(comment), "\r\v\f"+oddLineEnds)
}

var (
	onlyWords = regexp.MustCompile(`^[^'"‘’“”()\[\]{}\\\n=<>&|]{1,60}$`)
	hasField  = regexp.MustCompile(`(?:^|[ !+*-])[a-z_]\w*\.[a-z_]`)
)

// QuotingHint advises on a wrong expression that may be meant as text. It returns "" for others.
func QuotingHint(expr string) string {
	isAddress := strings.Contains(expr, "@") || strings.Contains(expr, "://")
	if !onlyWords.MatchString(expr) || hasField.MatchString(expr) && !isAddress {
		return ""
	}
	return fmt.Sprintf(`; if the whole value is text, it needs two pairs of quotes: "'%s'"`, expr)
}
