package sqlitefile

import (
	"regexp"
	"strings"
)

var tokenPattern = regexp.MustCompile(`(?s)--[^\n]*|/\*.*?\*/|'[^']*'|"[^"]*"|\x60[^\x60]*\x60|\[[^\]]*\]|[\w$[:^ascii:]]+|\S`)

type token struct {
	text       string
	start, end int
}

// tokens splits SQL into words, quoted text and punctuation, without comments.
func tokens(sql string) (list []token) {
	for _, at := range tokenPattern.FindAllStringIndex(sql, -1) {
		if text := sql[at[0]:at[1]]; !strings.HasPrefix(text, "--") && !strings.HasPrefix(text, "/*") {
			list = append(list, token{text, at[0], at[1]})
		}
	}
	return list
}

// readClauses finds the parts of CREATE TABLE that no pragma reports.
func (t *Table) readClauses() {
	list := tokens(t.sql)
	is := func(i int, text string) bool { return i < len(list) && strings.EqualFold(list[i].text, text) }
	for i := range list {
		switch {
		case is(i, "on") && is(i+1, "conflict") && (is(i+2, "replace") || is(i+2, "ignore")):
			t.omit("ON CONFLICT %s", list[i+2].text)
		case is(i, "check"):
			for end, depth := i+1, 0; end < len(list); end++ {
				if is(end, "(") {
					depth++
				} else if is(end, ")") {
					depth--
				}
				if depth == 0 {
					t.checks = append(t.checks, t.sql[list[i+1].start:list[end].end])
					break
				}
			}
		}
	}
}
