package body

import (
	"strings"

	"lockstep/engine/prose"
	"lockstep/engine/schema/tree"
)

// fail reports the first error of a statement.
func (p *parser) fail(at token, format string, args ...any) {
	if !p.failed {
		p.report(p.cause(at, prose.Sprintf(format, args...)))
	}
	p.failed, p.tokens = true, nil
}

func (p *parser) report(at token, detail string) {
	p.errors++
	place := p.at
	place.Node = p.node(tree.Null, at)
	place.Fail(tree.Malformed, "%s", detail)
}

// cause looks for what has led to an error, because the parser may notice that only some tokens later.
func (p *parser) cause(at token, detail string) (token, string) {
	for i, t := range p.whole {
		if mistake := misread(p.whole, i); mistake != "" {
			return t, mistake
		}
	}
	if p.source.Joined(tree.Mark{Line: at.line, Column: at.column}) {
		return at, `YAML has folded this line into the one before; begin with "body: |", which keeps the lines. As one line: ` + detail
	}
	return at, detail
}

// checkIndent refuses a statement whose block depends on how wide an editor shows a tab.
func (p *parser) checkIndent(first token) {
	if first.indent == "" && first.column > 1 { // it follows a colon
		return
	}
	if !strings.HasPrefix(first.indent, p.indent) && !strings.HasPrefix(p.indent, first.indent) {
		p.fail(first, "this line and the statement before it mix tabs and spaces; indent both with spaces")
	}
	p.indent = first.indent
}

// refuseJoinedFields reports an "and" or a && that stands for the comma before another field. The parser
// has read a value, and between is what follows the name of a field.
func (p *parser) refuseJoinedFields(between string) {
	const detail = "a comma separates this from the next name, not %s"
	used := len(p.whole) - len(p.tokens)
	and := tokenAt(p.whole, used-2) // the value has swallowed a && and the next name
	switch {
	case strings.EqualFold(p.peek().text, "and") && tokenAt(p.tokens, 2).text == between:
		p.fail(p.peek(), detail, prose.Quote(p.peek().text))
	case and.text != "&&" || p.peek().text != between:
	case between == "=":
		p.fail(and, detail+"; within a value, equality is written ==", and.text)
	default:
		p.fail(and, detail, and.text)
	}
}

// wrong reports the next token. wanted may be empty.
func (p *parser) wrong(wanted string) {
	t, keyword := p.peek(), p.whole.keyword()
	found, hint := prose.Sprintf("unexpected %.40q", t.text), habits[t.text]
	if t.text == "" {
		found = "the statement ends too soon"
	}
	if wanted != "" {
		found += "; " + wanted + " is wanted"
	}
	switch used := len(p.whole) - len(p.tokens); {
	case used > 0 && p.whole[used-1].text == "not":
		hint = habits["not"]
	case t.beginsLine() && wanted == `":"`:
		hint = "end the line before with a colon"
	case t.beginsLine() && wanted == "":
		hint = "a line that is indented further continues the one before"
	case hint == "" && usages[keyword] != "":
		hint = "write it like: " + usages[keyword]
	}
	p.fail(t, "%s", strings.TrimSuffix(found+"; "+hint, "; "))
}
