package sql

import (
	"regexp"
	"strings"
)

// tokenPattern splits a statement well enough to find words, literals and parameters. SQLite
// does the parsing.
var tokenPattern = regexp.MustCompile(`(?s)--[^\n]*|/\*.*?(?:\*/|$)|'(?:[^']|'')*'|"[^"]*"|` + "`[^`]*`" +
	`|\[[^\]]*\]|->>?|\|\||\?\d*|\d[\w.]*|[:@$]?[\w$\x{80}-\x{10FFFF}]+|[<>=!]+|\S`)

type token struct {
	text       string
	start, end int
	open       int // the position of the parenthesis around it, or -1
}

// tokens returns the tokens of a text without comments and semicolons.
func tokens(text string) (list []token) {
	open := -1
	for _, at := range tokenPattern.FindAllStringIndex(text, -1) {
		if t := text[at[0]:at[1]]; t != ";" && !strings.HasPrefix(t, "--") && !strings.HasPrefix(t, "/*") {
			if list = append(list, token{t, at[0], at[1], open}); t == "(" {
				open = len(list) - 1
			} else if t == ")" && open >= 0 {
				open = list[open].open
			}
		}
	}
	return list
}

// verb returns the word that says what a statement does. After WITH, that is the first word
// behind the definitions. VALUES counts as a SELECT.
func verb(list []token) string {
	if word := firstWord(list); word != "values" {
		return word
	}
	return "select"
}

func firstWord(list []token) string {
	first := strings.ToLower(list[0].text)
	if first != "with" {
		return first
	}
	for i, t := range list[1:] {
		if word := strings.ToLower(t.text); t.open < 0 && list[i].text == ")" && word != "as" && word != "," {
			return word
		}
	}
	return "select"
}

// unquoted returns a name in lower case and without its quotes.
func unquoted(name string) string { return strings.ToLower(strings.Trim(name, "\"'`[]")) }
