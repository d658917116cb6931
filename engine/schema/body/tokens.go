package body

import (
	"strings"
	"unicode/utf8"
)

type tokenKind uint8

const (
	mark tokenKind = iota
	word
	constant // a number, a duration or quoted text
	unclosed // text without its closing quote
	comment
)

type token struct {
	kind         tokenKind
	text         string
	gap          string // the white space before it
	indent       string // the white space that begins its line, if it is the first token
	comment      string // that follows it in its line
	line, column int    // from 1, in characters
}

func (t token) opens() bool      { return t.kind == mark && strings.Contains("([{", t.text) }
func (t token) closes() bool     { return t.kind == mark && strings.Contains(")]}", t.text) }
func (t token) beginsLine() bool { return strings.Contains(t.gap, "\n") }

func isDigit(c byte) bool    { return '0' <= c && c <= '9' }
func isWordByte(c byte) bool { return c == '_' || isDigit(c) || 'a' <= c|0x20 && c|0x20 <= 'z' }

// scan returns the kind and the length of the token that a text begins with.
func scan(text string) (kind tokenKind, n int) {
	before := func(test func(byte) bool) bool { return n+1 < len(text) && test(text[n+1]) }
	for n < len(text) && (isWordByte(text[n]) || n > 0 && isDigit(text[0]) && before(isDigit) &&
		(text[n] == '.' || (text[n] == '-' || text[n] == '+') && text[n-1]|0x20 == 'e')) {
		n++
	}
	switch prefix := strings.ToLower(text[:n]); {
	case n < len(text) && (text[n] == '"' || text[n] == '\'') && (prefix == "" || prefix == "r" || prefix == "b" || prefix == "br"):
		return scanQuoted(text, n, strings.HasSuffix(prefix, "r"))
	case n > 0 && isDigit(text[0]):
		return constant, n
	case n > 0:
		return word, n
	case text[0] == '#' || strings.HasPrefix(text, "//"):
		line, _, _ := strings.Cut(text, "\n")
		return comment, len(line)
	case len(text) > 1 && (text[1] == '=' && strings.Contains("=!<>+-*/:", text[:1]) || text[:2] == "&&" || text[:2] == "||"):
		return mark, 2
	}
	_, n = utf8.DecodeRuneInString(text)
	return mark, n
}

// scanQuoted finds the end of a text that is quoted as in CEL.
func scanQuoted(text string, at int, raw bool) (tokenKind, int) {
	quote := text[at : at+1]
	if three := quote + quote + quote; strings.HasPrefix(text[at:], three) {
		quote = three
	}
	for at += len(quote); at < len(text) && (text[at] != '\n' || len(quote) == 3); at++ {
		if strings.HasPrefix(text[at:], quote) {
			return constant, at + len(quote)
		}
		if text[at] == '\\' && !raw && at+1 < len(text) && text[at+1] != '\n' {
			at++
		}
	}
	return unclosed, at
}

// tokenize returns the comments apart from the other tokens.
func tokenize(text string) (tokens, comments []token) {
	line, column, gap := 1, 1, ""
	pass := func(n int) (passed string) {
		passed, text = text[:n], text[n:]
		if last := strings.LastIndexByte(passed, '\n'); last >= 0 {
			line, column = line+strings.Count(passed, "\n"), utf8.RuneCountInString(passed[last:])
		} else {
			column += utf8.RuneCountInString(passed)
		}
		return passed
	}
	for {
		space := pass(len(text) - len(strings.TrimLeft(text, " \t\r\n")))
		if !strings.Contains(gap, "\n") {
			gap = space
		}
		if text == "" {
			return tokens, comments
		}
		kind, n := scan(text)
		t := token{kind: kind, line: line, column: column, gap: gap}
		t.text = pass(n)
		if t.beginsLine() || len(tokens) == 0 {
			t.indent = space[strings.LastIndexByte(space, '\n')+1:]
		} else if kind == comment {
			tokens[len(tokens)-1].comment = t.text
		}
		if kind == comment {
			comments = append(comments, t)
		} else {
			tokens, gap = append(tokens, t), ""
		}
	}
}

// statement is a line with the more indented ones that continue it. One that opens a block ends with its colon.
type statement []token

func (s statement) column() int { return s[0].column }

// keyword returns the word that says what the statement is, or "" for an assignment.
func (s statement) keyword() string {
	if len(s) > 1 && s[1].text == "=" {
		return ""
	}
	return s[0].text
}

func split(tokens []token) (all []statement) {
	for len(tokens) > 0 {
		keyword := statement(tokens).keyword()
		opensBlock := keyword == "if" || keyword == "else" || keyword == "each"
		var n nesting
		end := 1
		for ; end < len(tokens); end++ {
			t := tokens[end]
			if t.beginsLine() && t.column <= tokens[0].column && !(t.closes() && n.depth > 0) {
				break
			}
			if opensBlock && t.text == ":" && n == (nesting{}) {
				end++
				break
			}
			n.pass(t)
		}
		all, tokens = append(all, tokens[:end]), tokens[end:]
	}
	return all
}

// nesting counts the open brackets, and the ? outside of them that wait for their colon.
type nesting struct{ depth, asked int }

func (n *nesting) pass(t token) {
	switch {
	case t.opens():
		n.depth++
	case t.closes():
		n.depth--
	case n.depth == 0 && t.text == "?":
		n.asked++
	case n.depth == 0 && t.text == ":" && n.asked > 0:
		n.asked--
	}
}

// expressionEnd returns the number of tokens that an expression has.
func expressionEnd(tokens []token, s shape) (end int, open bool) {
	var n nesting
	afterOperand := false
	for ; end < len(tokens); end++ {
		t := tokens[end]
		isIn := t.text == "in"
		if n.depth == 0 && (t.closes() || t.text == ":" && n.asked == 0 || t.kind == mark && strings.Contains(" , ; = += -= *= /= := ", " "+t.text+" ") ||
			afterOperand && (t.kind != mark && (!isIn || s == beforeIn) || t.text == "{")) {
			break
		}
		n.pass(t)
		afterOperand = t.kind != mark && !isIn || t.closes()
	}
	return end, n.depth > 0
}

// spaceBefore returns the space before a token in an expression of one line.
func spaceBefore(previous, t token) string {
	switch {
	case !t.beginsLine():
		return t.gap
	case previous.opens() || t.closes() || t.text == ".":
		return ""
	}
	return " "
}
