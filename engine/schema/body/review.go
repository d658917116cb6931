package body

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"lockstep/engine/schema/tree"
)

// Review finds expressions that CEL reads in another way than people do. It is for text on its way to a log.
// What a log already has keeps its meaning, so no compiler and no outcome may depend on a review.
type Review struct {
	Mistakes tree.Problems // reasons to refuse the text; each names a spelling for what may be intended
	Kept     tree.Problems // the mistakes that Stored has too

	// Stored is the JSON of the document that the text replaces. Its mistakes hold up no other change.
	Stored []byte

	stored map[string]bool // the texts in Stored
}

// Document reviews a document. Its expressions are at and below some places, in which * means every key or index.
func (r *Review) Document(root *tree.Node, places ...string) {
	top := tree.Root(root, &r.Mistakes)
	walk(top, "", func(at tree.Cursor, _ string) {
		if at.Node.Doubt != "" { // it is about comments and spelling, which Stored has lost
			at.Fail(tree.Invalid, "%s", at.Node.Doubt)
		}
	})
	for _, place := range places {
		r.below(top, strings.Split(place, "."))
	}
}

// ReviewText reviews an expression that stands alone.
func ReviewText(text string) *Review {
	r := new(Review)
	r.text(text)
	return r
}

// leadingComments are no part of a filter's meaning. lockstep apply adds one while it pauses a consumer.
var leadingComments = regexp.MustCompile(`^(//[ -~]*\n)*`)

// ReviewFilter reviews the filter of a consumer. stored is the one that it replaces, or empty.
func ReviewFilter(text, stored string) *Review {
	same := leadingComments.ReplaceAllString(text, "") == leadingComments.ReplaceAllString(stored, "")
	r := &Review{stored: map[string]bool{text: same}}
	r.text(text)
	return r
}

func (r *Review) text(text string) {
	r.expression(tree.Root(&tree.Node{Kind: tree.String, Text: text}, nil), "")
}

// Warnings returns all findings as text, for a caller that refuses none or has found no mistake.
func (r *Review) Warnings() (texts []string) {
	for _, p := range slices.Concat(r.Mistakes.List(), r.Kept.List()) {
		texts = append(texts, p.String())
	}
	return texts
}

func children(at tree.Cursor) []tree.Entry {
	all := at.Entries()
	for _, e := range at.Elements() {
		all = append(all, tree.Entry{Value: e})
	}
	return all
}

func walk(at tree.Cursor, key string, visit func(at tree.Cursor, key string)) {
	if at.Here() {
		visit(at, key)
	}
	for _, child := range children(at) {
		walk(child.Value, child.Key, visit)
	}
}

func (r *Review) below(at tree.Cursor, keys []string) {
	switch {
	case len(keys) == 0:
		walk(at, "", r.expression)
	case keys[0] != "*":
		r.below(at.Field(keys[0]), keys[1:])
	default:
		for _, child := range children(at) {
			r.below(child.Value, keys[1:])
		}
	}
}

func (r *Review) isStored(text string) bool {
	if r.stored == nil {
		r.stored = map[string]bool{}
		size := len(r.Stored)
		root, _ := tree.ParseJSON(r.Stored, tree.Limits{Bytes: size, Depth: size, Nodes: size})
		walk(tree.Root(root, nil), "", func(at tree.Cursor, _ string) { r.stored[at.Node.Text] = true })
	}
	return r.stored[text]
}

func (r *Review) expression(at tree.Cursor, key string) {
	text := at.Node.Text
	isNamed := key == "topic" || key == "consumer" || key == "task"
	isLabel := isNamed && !strings.Contains(text, " ")
	if at.Node.Kind != tree.String || isLabel {
		return
	}
	tokens, comments := tokenize(text)
	for _, c := range comments {
		switch {
		case tree.HiddenLineEnd(c.text) >= 0:
			r.report(at, c, hiddenLineEnd)
		case c.text[0] != '#' || isNamed:
		case len(tokens) == 0:
			r.report(at, c, "this is an expression, which can't begin with #"+tree.QuotingHint(text))
		default:
			r.report(at, c, "# begins a comment only in a body; write // in an expression"+tree.QuotingHint(text))
		}
	}
	var open []string // the brackets around a token
	for i, t := range tokens {
		mistake := misread(tokens, i)
		if len(open) > 0 && open[len(open)-1] == "{" && isBareKey(tokens, i) {
			mistake = fmt.Sprintf("this key is the value of %s, not its name; write '%[1]s' for the name, or (%[1]s) for the value", t.text)
		}
		switch {
		case mistake != "":
			r.report(at, t, mistake)
			return // the rest may be a comment or a text
		case t.opens():
			open = append(open, t.text)
		case t.closes() && len(open) > 0:
			open = open[:len(open)-1]
		}
	}
}

// Add adds a mistake that somebody else has found in the expression at a place.
func (r *Review) Add(at tree.Cursor, detail string) {
	at.Problems = r.listFor(at.Node.Text)
	at.Fail(tree.Invalid, "%s", detail)
}

func (r *Review) listFor(text string) *tree.Problems {
	if r.isStored(text) {
		return &r.Kept
	}
	return &r.Mistakes
}

func (r *Review) report(at tree.Cursor, t token, detail string) {
	at.Problems = r.listFor(at.Node.Text)
	if at.Problems.Len() < tree.MaxProblems {
		snippet := tree.Snippet(strings.Split(at.Node.Text, "\n")[t.line-1], t.column)
		at.Report(tree.Problem{Fault: tree.Invalid, Detail: detail, Snippet: snippet, Within: tree.Within{Line: t.line, Column: t.column}})
	}
}

const (
	hiddenLineEnd = "this comment goes on after a character that some editors show as a line end; write an ordinary line end"
	twoMinuses    = "-- begins no comment here, but is two minus signs; write a comment with //, or a - (-b) to subtract a negative value"
	noDivision    = "// begins a comment, and doesn't divide; write / to divide, or add a word to the comment"

	// unseen lacks the joiners and direction marks that emoji and some scripts need.
	unseen = "\u00ad\u200b\u2060\ufeff\u202a\u202b\u202d\u202e\u2066\u2067\u2068"
)

var (
	bareDate = regexp.MustCompile(`^[12]\d{3}-[01]\d-[0-3]\d$`)
	divisor  = regexp.MustCompile(`^//\s*\(?(\d+(\.\d+)?|[a-z_]\w*\.[a-z_]\w*|size\([\w.]+\))\s*($|[-+*/%)<>#]|==|,\s*\w+\s*[=:])`)

	// remark matches comments that only begin like a divisor: 19% VAT, 1) debit, 1-based, and a date.
	remark     = regexp.MustCompile(`^// +(?:[\d.]+%(?:\W|$)|\d+\) *\pL|\d+-\pL+(?: |$)|\d{4}-\d\d-\d\d)`)
	python     = regexp.MustCompile(`^(?:if\b.*\belse|for\b.*\bin)\b`)
	secondWord = regexp.MustCompile(`^[^#'"]*?\w +((\pL+).*)`)
)

// isProse reports whether a comment can't be the rest of a statement.
func isProse(comment string) bool {
	if remark.MatchString(comment) {
		return true
	}
	m := secondWord.FindStringSubmatch(comment)
	if m == nil {
		return false
	}
	fromWord, word := m[1], m[2]
	return !continuesCode(word) && !python.MatchString(fromWord)
}

// continuesCode reports whether a word can follow an expression in a statement.
func continuesCode(word string) bool {
	for _, parts := range forms {
		if slices.ContainsFunc(parts, func(p part) bool { return p.keyword == word }) {
			return true
		}
	}
	return slices.Contains([]string{"collect", "into", "and", "or"}, word)
}

// tokenAt returns an empty token beyond the ends.
func tokenAt(tokens []token, i int) token {
	if i < 0 || i >= len(tokens) {
		return token{}
	}
	return tokens[i]
}

func (t token) endsOperand() bool { return t.kind != mark || t.text != "" && t.closes() }

// seemsDivided reports whether the comment after a token looks like Python's division.
func (t token) seemsDivided() bool {
	if t.comment == "" || !t.endsOperand() || strings.ContainsAny(t.text, `'"}`) {
		return false
	}
	return divisor.MatchString(t.comment) && !isProse(t.comment)
}

// misread says what a token was probably not meant to say, going by its neighbours. It returns "" for a sound one.
func misread(tokens []token, i int) string {
	t, next := tokens[i], tokenAt(tokens, i+1)
	first, _ := utf8.DecodeRuneInString(t.text)
	switch {
	case tree.Lookalike(first) != "":
		return tree.Lookalike(first)
	case t.kind == unclosed && strings.ContainsAny(t.text, "‘’“”"):
		return "a curly quote doesn't close a text; write straight quotes, as in 'paid'"
	case t.text == "-" && next.text == "-" && next.gap == "":
		return twoMinuses
	case t.text == "/" && next.text == "*":
		return "/* begins no comment here; write a comment with //"
	case t.isText() && next.isText() && next.gap == "" && next.text[0] == t.lastByte():
		return "a doubled quote ends the text and begins another; " + quoteSpelling(t)
	case t.isText() && next.kind == word && next.gap == "" && tokens[len(tokens)-1].kind == unclosed && !continuesCode(next.text):
		return "a quote within the text ends it; " + quoteSpelling(t)
	case t.seemsDivided():
		return noDivision
	case t.kind == constant:
		return misreadConstant(tokens[i:])
	}
	return ""
}

func (t token) lastByte() byte { return t.text[len(t.text)-1] }

// isText reports whether a token is a text with both of its quotes.
func (t token) isText() bool {
	return t.kind == constant && (t.lastByte() == '\'' || t.lastByte() == '"')
}

// quoteSpelling shows how a text contains the quote that it stands in.
func quoteSpelling(text token) string {
	if text.lastByte() == '"' {
		return `write it like 'a "b"' or "a \"b\""`
	}
	return `write it like "it's" or 'it\'s'`
}

func misreadConstant(tokens []token) string {
	text := tokens[0].text
	if tree.JoinsTexts(text) {
		return `curly quotes don't end a text, so this is only one; write straight quotes, or escapes such as \u2019 if they are intended`
	}
	if i := strings.IndexAny(text, unseen); i >= 0 {
		r, _ := utf8.DecodeRuneInString(text[i:])
		return fmt.Sprintf(`%s, or write \u%04x if the text needs it`, tree.Lookalike(r), r)
	}
	for _, t := range tokens[1:min(5, len(tokens))] {
		text += t.gap + t.text
	}
	if detail := tree.SplitNumber(text); detail != "" {
		return detail
	}
	if bareDate.MatchString(text) {
		return fmt.Sprintf("%s is a subtraction; write date('%[1]s')", text)
	}
	return ""
}

// isBareKey reports whether a token in a map is a whole key, and a name.
func isBareKey(tokens []token, i int) bool {
	t, before := tokens[i], tokens[i-1].text
	isName := t.kind == word && t.text != "true" && t.text != "false"
	return isName && (before == "{" || before == ",") && tokenAt(tokens, i+1).text == ":"
}
