package body

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"lockstep/engine/prose"
	"lockstep/engine/schema/tree"
)

// The limits of a text. They are above those of the steps, whose errors say more.
const (
	MaxBytes = 512 << 10
	maxDepth = 18 // of blocks, and of types
)

// Expand replaces the field body of a procedure or a transaction by steps and return. It adds all
// syntax errors to the cursor's problems.
func Expand(at tree.Cursor) {
	text := at.Field("body")
	if !text.Here() {
		return
	}
	before := at.Problems.Len()
	steps, result := Parse(text)
	if at.Field("steps").Here() {
		text.Fail(tree.Malformed, "give either body or steps")
	}
	if result != nil && at.Field("return").Here() {
		at.Field("return").Fail(tree.Malformed, "the body ends with a return; remove one of the two")
	}
	if at.Problems.Len() > before || steps == nil {
		return
	}
	n := at.Node
	i := slices.Index(n.Keys, "body")
	if n.Keys[i], n.Items[i] = "steps", steps; result != nil {
		put(n, "return", result)
	}
}

// ExpandSoundParts is Expand for a schema's procedures, but cuts off each at its first syntax error. It also
// cuts off their callers, which would misjudge the results.
func ExpandSoundParts(procedures []tree.Entry) {
	cut := map[string]bool{}
	keep := func(p tree.Entry, steps []*tree.Node) {
		for _, field := range []string{"body", "steps", "return"} {
			p.Value.Node.Drop(field)
		}
		put(p.Value.Node, "steps", &tree.Node{Kind: tree.List, Items: steps})
		cut[p.Key] = true
	}
	for _, p := range procedures {
		p.Value.Problems = new(tree.Problems) // Expand counts them, and their list has a limit
		if Expand(p.Value); p.Value.Field("body").Here() {
			steps, _ := Parse(p.Value.Field("body"))
			keep(p, cmp.Or(steps, new(tree.Node)).Items)
		}
	}
	var callsCut func(n *tree.Node) bool
	callsCut = func(n *tree.Node) bool {
		called := n.Get("procedure")
		return called != nil && cut[called.Text] || slices.ContainsFunc(n.Items, callsCut)
	}
	for more := true; more; {
		more = false
		for _, p := range procedures {
			if steps := p.Value.Node.Get("steps"); steps != nil && slices.ContainsFunc(steps.Items, callsCut) {
				keep(p, steps.Items[:slices.IndexFunc(steps.Items, callsCut)])
				more = true
			}
		}
	}
}

// Parse returns the steps of a text, and the expression of the return at its end, or nil. After
// a syntax error, it returns the steps before that.
func Parse(at tree.Cursor) (steps, result *tree.Node) {
	text, ok := at.Text()
	if len(text) > MaxBytes {
		at.Fail(tree.Invalid, "a body has at most %d KiB; move parts to other procedures, and call those", MaxBytes>>10)
	}
	if !ok || len(text) > MaxBytes {
		return nil, nil
	}
	source := tree.SourceOf(at)
	tokens, comments := tokenize(source.Text())
	p := parser{at: at, source: source, rest: split(tokens)}
	if i := slices.IndexFunc(comments, func(c token) bool { return tree.HiddenLineEnd(c.text) >= 0 }); i >= 0 {
		p.report(comments[i], hiddenLineEnd)
	}
	steps = p.block(token{line: 1}, 0)
	steps.Doubt = at.Node.Doubt
	if last := len(steps.Items) - 1; last >= 0 && steps.Items[last].Get("return") != nil {
		result, steps.Items = steps.Items[last].Get("return").Get("value"), steps.Items[:last]
	}
	return steps, result
}

type parser struct {
	at     tree.Cursor
	source *tree.Source
	rest   []statement // after the present one
	errors int
	indent string // of the last statement that began a line

	whole, tokens statement // the present one, and what is left of it
	failed        bool      // it has an error, and the later ones would mislead
}

func (p *parser) node(kind tree.Kind, at token) *tree.Node {
	return p.source.Node(kind, tree.Mark{Line: at.line, Column: max(at.column, 1)})
}

func (p *parser) text(at token, text string) *tree.Node {
	n := p.node(tree.String, at)
	n.Text = text
	return n
}

func put(object *tree.Node, field string, v *tree.Node) {
	if v != nil {
		object.Keys, object.KeyLine, object.Items = append(object.Keys, field), append(object.KeyLine, v.Line), append(object.Items, v)
	}
}

// peek returns the next token, or an empty one at the end of the statement.
func (p *parser) peek() token {
	if len(p.tokens) > 0 {
		return p.tokens[0]
	}
	last := p.whole[len(p.whole)-1]
	return token{line: last.line, column: last.column + len([]rune(last.text))}
}

func (p *parser) take() token {
	t := p.peek()
	p.tokens = p.tokens[min(1, len(p.tokens)):]
	return t
}

func (p *parser) accept(text string) bool {
	found := p.peek().text == text
	if found {
		p.take()
	}
	return found
}

func (p *parser) need(text string) {
	if !p.accept(text) {
		p.wrong(prose.Quote(text))
	}
}

// block reads the statements that are indented further than a token.
func (p *parser) block(opener token, depth int) *tree.Node {
	steps, column := p.node(tree.List, opener), 0
	for len(p.rest) > 0 && p.rest[0].column() > opener.column && p.errors < tree.MaxProblems {
		s := p.next()
		if column == 0 {
			column = s.column()
		}
		if s.column() != column {
			p.fail(s[0], "the indentation fits no block: indent the statements of one block equally")
		}
		if step := p.statement(depth); step != nil && p.errors == 0 {
			steps.Items = append(steps.Items, step)
		}
	}
	return steps
}

func (p *parser) next() statement {
	p.whole, p.tokens, p.rest, p.failed = p.rest[0], p.rest[0], p.rest[1:], false
	if i := slices.IndexFunc(p.whole, func(t token) bool { return t.kind == unclosed }); i >= 0 {
		p.fail(p.whole[i], "text without its closing quote")
	}
	p.checkIndent(p.whole[0])
	return p.whole
}

// nested ends a statement that opens a block, and reads that.
func (p *parser) nested(depth int) *tree.Node {
	opener := p.whole[0]
	p.need(":")
	if len(p.rest) == 0 || p.rest[0].column() <= opener.column {
		p.fail(opener, "the block is empty: indent its statements, or write pass")
	}
	if depth >= maxDepth {
		p.fail(opener, "blocks nest too deeply, and each else if counts as a level; move a part to another procedure")
		p.rest = nil
	}
	return p.block(opener, depth+1)
}

// statement returns nil for pass.
func (p *parser) statement(depth int) *tree.Node {
	kind, start := p.whole.keyword(), p.whole[0]
	step, fields := p.node(tree.Map, start), p.node(tree.Map, start)
	if kind != "" {
		p.take()
	}
	switch form, plain := forms[kind]; {
	case plain:
		p.parts(form, fields)
	case kind == "":
		kind = "assign"
		put(fields, "name", p.value(name))
		p.need("=")
		put(fields, "value", p.value(expression))
	case kind == "let":
		fields = p.value(assignments)
	case kind == "var":
		p.variable(fields)
	case kind == "if":
		p.branches(fields, depth)
	case kind == "each":
		p.loop(fields, depth)
	case kind == "pass":
		step = nil
	case kind == "else":
		p.fail(start, "else has no if: indent the two equally")
		p.block(start, depth+1)
	case strings.HasSuffix(p.peek().text, "=") && habits[p.peek().text] != "":
		p.wrong("")
	case habits[kind] != "":
		p.fail(start, "%s is no statement; %s", kind, habits[kind])
	default:
		p.fail(start, "%.40s is no statement; there are %s", kind, statementNames)
	}
	if len(p.tokens) > 0 {
		p.wrong("")
	}
	if step != nil {
		put(step, kind, fields)
	}
	return step
}

func (p *parser) branches(fields *tree.Node, depth int) {
	column := p.whole.column()
	put(fields, "expr", p.value(expression))
	put(fields, "then", p.nested(depth))
	if len(p.rest) == 0 || p.rest[0].keyword() != "else" || p.rest[0].column() != column {
		return
	}
	p.next()
	if p.take(); p.peek().text != "if" {
		put(fields, "else", p.nested(depth))
		return
	}
	at := p.take()
	steps, step, inner := p.node(tree.List, at), p.node(tree.Map, at), p.node(tree.Map, at)
	p.branches(inner, depth+1)
	put(step, "if", inner)
	steps.Items = append(steps.Items, step)
	put(fields, "else", steps)
}

func (p *parser) loop(fields *tree.Node, depth int) {
	if put(fields, "as", p.value(name)); p.accept(",") {
		put(fields, "index", p.value(name))
	}
	if p.need("in"); overTable(p.tokens) {
		scan := p.node(tree.Map, p.take())
		p.parts(rangeForm, scan)
		put(fields, "scan", scan)
	} else {
		put(fields, "in", p.value(expression))
	}
	if p.parts(collectForm, fields); len(p.tokens) > 0 || fields.Get("collect") == nil {
		put(fields, "do", p.nested(depth))
	}
}

// overTable tells "table lots" from an expression that begins with a name table.
func overTable(tokens []token) bool {
	return len(tokens) > 1 && tokens[0].text == "table" && tokens[1].kind == word && tokens[1].text != "in"
}

func (p *parser) variable(fields *tree.Node) {
	if put(fields, "name", p.value(name)); p.accept(":") {
		if put(fields, "type", p.typ(0)); p.peek().text == "?" {
			put(fields, "optional", p.yes(p.take()))
		}
	}
	p.need("=")
	put(fields, "value", p.value(expression))
}

func (p *parser) typ(depth int) *tree.Node {
	switch t := p.peek(); {
	case depth > maxDepth:
		p.fail(t, "the type nests too deeply; use json")
	case p.accept("["):
		n := p.node(tree.List, t)
		n.Items = append(n.Items, p.typ(depth+1))
		p.need("]")
		return n
	case p.accept("{"):
		return p.fields(t, ":", "}", func() *tree.Node { return p.typ(depth + 1) })
	}
	return p.value(name)
}

func (p *parser) yes(at token) *tree.Node {
	n := p.node(tree.Bool, at)
	n.Bool = true
	return n
}

// parts reads the fields of a form.
func (p *parser) parts(form []part, fields *tree.Node) {
	for _, part := range form {
		begins := map[shape]string{list: "[", record: "{"}[part.shape]
		if part.keyword != "" || part.optional && (len(p.tokens) == 0 || begins != "" && p.peek().text != begins) {
			continue
		}
		if v := p.value(part.shape); part.shape != arguments || len(v.Items) > 0 {
			put(fields, part.field, v)
		}
	}
	for {
		i := slices.IndexFunc(form, func(part part) bool { return part.keyword != "" && part.keyword == p.peek().text })
		if i < 0 {
			break
		}
		switch part, keyword := form[i], p.take(); {
		case fields.Get(part.field) != nil:
			p.fail(keyword, "%s stands here a second time", part.keyword)
		case part.shape == flag:
			put(fields, part.field, p.yes(keyword))
		default:
			put(fields, part.field, p.value(part.shape))
		}
	}
	for _, part := range form {
		if part.keyword != "" && !part.optional && fields.Get(part.field) == nil {
			p.wrong(prose.Quote(part.keyword))
		}
	}
}

// value never returns nil.
func (p *parser) value(s shape) *tree.Node {
	t := p.peek()
	item := func() *tree.Node { return p.value(expression) }
	switch s {
	case name, label:
		if s == label && t.kind == constant {
			return p.text(t, p.unquoted())
		}
		if t.kind != word {
			p.wrong("a name")
		}
		return p.text(t, p.take().text)
	case list:
		n := p.node(tree.List, t)
		for p.need("["); len(p.tokens) > 0 && p.peek().text != "]"; {
			if n.Items = append(n.Items, item()); !p.accept(",") {
				break
			}
		}
		p.need("]")
		return n
	case record:
		p.need("{")
		return p.fields(t, ":", "}", item)
	case arguments:
		p.need("(")
		return p.fields(t, ":", ")", item)
	case assignments:
		return p.fields(t, "=", "", item)
	}
	return p.expression(s)
}

func (p *parser) unquoted() string {
	t := p.take()
	if text, err := strconv.Unquote(t.text); err == nil && t.text[0] == '"' {
		return text
	}
	if t.text[0] != '\'' || strings.Contains(t.text, `\`) {
		p.fail(t, `a name is wanted; put one with special characters in double quotes`)
	}
	return strings.Trim(t.text, "'")
}

// fields reads names and values up to a closing bracket, if there is one.
func (p *parser) fields(at token, between, end string, item func() *tree.Node) *tree.Node {
	n, seen := p.node(tree.Map, at), map[string]bool{}
	if end == "" && p.whole.keyword() != "let" && (len(p.tokens) == 0 || len(p.tokens) == 2 && p.peek().text == "as") {
		return n // an update may set nothing
	}
	for end == "" || len(p.tokens) > 0 && p.peek().text != end {
		t, field := p.peek(), p.value(label).Text
		if p.whole.keyword() == "var" && p.accept("?") {
			field += "?"
		}
		if seen[field] {
			p.fail(t, "%s stands here a second time", field)
		}
		seen[field] = true
		p.need(between)
		if put(n, field, item()); !p.accept(",") {
			p.refuseJoinedFields(between)
			break
		}
	}
	if end != "" {
		p.need(end)
	}
	return n
}

// expression joins its lines, so that the layout of a text never changes a schema.
func (p *parser) expression(s shape) *tree.Node {
	n := p.node(tree.String, p.peek())
	end, open := expressionEnd(p.tokens, s)
	if end == 0 {
		p.wrong("an expression")
	} else if open {
		p.fail(p.peek(), "a bracket of this expression isn't closed; lines that continue a statement are indented further")
	}
	if p.failed {
		return n
	}
	var text strings.Builder
	for i, t := range p.tokens[:end] {
		if i > 0 {
			text.WriteString(spaceBefore(p.tokens[i-1], t))
		}
		if i > 0 && t.beginsLine() {
			n.Excerpt.Marks = append(n.Excerpt.Marks, tree.Mark{Offset: text.Len(), Line: t.line, Column: t.column})
		}
		if t.seemsDivided() {
			n.Doubt = noDivision
		}
		text.WriteString(t.text)
	}
	n.Text, p.tokens = text.String(), p.tokens[end:]
	if s == condition || end > 2 {
		return n
	}
	// As in YAML, a number may then stand for a double or a decimal.
	if literal, _ := tree.ParseJSON([]byte(n.Text), tree.Limits{Bytes: MaxBytes, Depth: 1, Nodes: 1}); literal != nil && literal.Kind < tree.String {
		literal.Line, literal.Column, literal.File, literal.Excerpt = n.Line, n.Column, n.File, n.Excerpt
		literal.Doubt = n.Doubt
		return literal
	}
	return n
}
