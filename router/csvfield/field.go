package csvfield

import (
	"bytes"
	"slices"
)

// Finish turns dst[start:] into a field. With escape, text that looks like a formula gets a ' in front.
func Finish(dst []byte, start int, escape bool) []byte {
	quote := needsQuotes(dst[start:])
	if escape && IsFormula(dst[start:]) {
		dst = slices.Insert(dst, start, '\'')
	}
	if !quote {
		return dst
	}
	field := bytes.ReplaceAll(dst[start:], []byte(`"`), []byte(`""`)) // always a copy
	return append(append(append(dst[:start], '"'), field...), '"')
}

// isSpecial says which bytes are quoted wherever they are.
var isSpecial = func() (table [256]bool) {
	for b := range table {
		table[b] = b < ' ' || b == '"' || b == ',' || b == ';' || b == '|'
	}
	return table
}()

func needsQuotes(text []byte) bool {
	for _, b := range text {
		if isSpecial[b] {
			return true
		}
	}
	return len(text) == 0 || len(bytes.TrimSpace(text)) < len(text) || bytes.HasPrefix(text, []byte("\ufeff")) ||
		string(text) == `\.` // ends the data of PostgreSQL's COPY
}

// IsFormula reports whether Finish escapes the text. It also matches text that looks escaped already,
// so that an import can undo the escape.
func IsFormula(text []byte) bool {
	text = bytes.TrimLeft(text, "'")
	for i, b := range text {
		switch b {
		case '=', '+', '-', '@':
			return true
		case '\t', '\r':
			if i == 0 {
				return true
			}
		case ' ', '\n', '\f':
		default:
			return false
		}
	}
	return false
}
