package body

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"lockstep/engine/prose"
	"lockstep/engine/schema/tree"
)

const (
	indent       = "  "
	continuation = "    "
	lineWidth    = 110
)

// Comment is a comment of the YAML around steps. One without text is an empty line.
type Comment struct {
	Line int
	Text string // with its #
}

// Print returns the text of steps and of a return expression, which may be nil. It puts the comments, which
// must be in order, beside the steps that had their lines. It fails for what no compiler accepts.
func Print(steps, result *tree.Node, comments []Comment) (string, error) {
	w := printer{comments: comments}
	if steps != nil {
		w.steps(steps, "")
	}
	if result != nil {
		w.statement("", result, "return "+w.value(result, expression))
	}
	for _, c := range w.comments {
		w.comment("", c.Text)
	}
	return strings.TrimRight(w.out.String(), "\n") + "\n", w.err
}

// Line returns a step in one line, without its nested steps. It is empty if the step is malformed.
func Line(step *tree.Node) string {
	w := printer{oneLine: true}
	if line := strings.Join(w.head(step), " "); w.err == nil {
		return line
	}
	return ""
}

type printer struct {
	out      strings.Builder
	comments []Comment // that are left
	inner    []string  // of the present statement's expressions
	oneLine  bool
	err      error
}

func (w *printer) check(ok bool, n *tree.Node, what string) bool {
	if !ok && w.err == nil {
		if w.err = errors.New(what); n != nil && n.Line > 0 {
			w.err = fmt.Errorf("line %d: %s", n.Line, what)
		}
	}
	return ok
}

// comment writes a line. Empty ones never come first or twice.
func (w *printer) comment(margin, text string) {
	if done := w.out.String(); text != "" {
		w.out.WriteString(margin + text + "\n")
	} else if done != "" && !strings.HasSuffix(done, "\n\n") && !strings.HasSuffix(done, ":\n") {
		w.out.WriteString("\n")
	}
}

// statement writes the pieces of a statement, and begins a line before one that doesn't fit.
func (w *printer) statement(margin string, at *tree.Node, pieces ...string) {
	beside := ""
	for ; len(w.comments) > 0 && w.comments[0].Line <= lastLine(at); w.comments = w.comments[1:] {
		if c := w.comments[0]; c.Line == at.Line && c.Text != "" {
			beside = "  " + c.Text
		} else if c.Line < at.Line || c.Text != "" {
			w.comment(margin, c.Text)
		}
	}
	for _, text := range w.inner {
		w.comment(margin, text)
	}
	line := margin + pieces[0]
	for _, piece := range pieces[1:] {
		if len(line)-strings.LastIndexByte(line, '\n')+len(piece) > lineWidth {
			line += "\n" + margin + continuation + piece
		} else {
			line += " " + piece
		}
	}
	w.out.WriteString(strings.ReplaceAll(line, lineBreak, "\n"+margin+continuation) + beside + "\n")
	w.inner = nil
}

// lineBreak stands for a new line in an expression. Those within quotes stay as they are.
const lineBreak = "\n\xff"

// lastLine returns the last line of a step's own fields.
func lastLine(n *tree.Node) int {
	last := n.Line
	for i, item := range n.Items {
		if n.Kind == tree.Map && item.Kind == tree.List && slices.Contains([]string{"then", "else", "do"}, n.Keys[i]) {
			break // the comments from here on belong to the nested steps
		}
		last = max(last, lastLine(item))
	}
	return last
}

func (w *printer) steps(list *tree.Node, margin string) {
	if !w.check(list != nil && list.Kind == tree.List, list, "a list of steps is wanted") {
		return
	}
	if len(list.Items) == 0 && margin != "" {
		w.out.WriteString(margin + "pass\n")
	}
	for _, step := range list.Items {
		w.step(step, margin, "")
	}
}

func (w *printer) step(step *tree.Node, margin, before string) {
	pieces := w.head(step)
	if w.err != nil {
		return
	}
	pieces[0] = before + pieces[0]
	w.statement(margin, step, pieces...)
	switch fields := step.Items[0]; {
	case step.Keys[0] == "each" && fields.Get("do") != nil:
		w.steps(fields.Get("do"), margin+indent)
	case step.Keys[0] == "if":
		w.steps(fields.Get("then"), margin+indent)
		if other := fields.Get("else"); other != nil && other.Kind == tree.List && len(other.Items) == 1 && other.Items[0].Get("if") != nil {
			w.step(other.Items[0], margin, "else ")
		} else if other != nil {
			w.out.WriteString(margin + "else:\n")
			w.steps(other, margin+indent)
		}
	}
}

// head returns the pieces of a step without its nested steps.
func (w *printer) head(step *tree.Node) (pieces []string) {
	if !w.check(len(step.Keys) == 1 && step.Items[0].Kind == tree.Map, step, "a step is an object with one field") {
		return nil
	}
	kind, fields := step.Keys[0], step.Items[0]
	known := func(names ...string) {
		for _, field := range fields.Keys {
			w.check(slices.Contains(names, field), fields, kind+" has no field "+prose.Quote(field))
		}
	}
	switch form, plain := forms[kind]; {
	case plain:
		known(fieldsOf(form)...)
		return w.parts([]string{kind}, form, fields)
	case kind == "let":
		w.check(len(fields.Keys) > 0, fields, "let names at least one value")
		return join([]string{kind}, " ", w.pieces(fields, assignments))
	case kind == "assign", kind == "var":
		text := w.value(fields.Get("name"), name)
		if known("name", "value", "type", "optional"); fields.Get("type") != nil {
			text += ": " + w.typ(fields.Get("type"))
		}
		if optional := fields.Get("optional"); optional != nil && optional.Bool {
			text += "?"
		}
		return []string{strings.TrimPrefix(kind+" ", "assign ") + text + " = " + w.value(fields.Get("value"), expression)}
	case kind == "if":
		known("expr", "then", "else")
		return []string{"if " + w.value(fields.Get("expr"), expression) + ":"}
	}
	w.check(kind == "each", step, "there is no step "+prose.Quote(kind))
	known("in", "scan", "as", "index", "do", "collect", "into")
	return w.loop(fields)
}

func fieldsOf(form []part) (names []string) {
	for _, part := range form {
		names = append(names, part.field)
	}
	return names
}

func (w *printer) loop(fields *tree.Node) []string {
	pieces := []string{"each " + w.value(fields.Get("as"), name)}
	if index := fields.Get("index"); index != nil {
		pieces[0] += ", " + w.value(index, name)
	}
	if scan := fields.Get("scan"); scan != nil {
		w.check(fields.Get("in") == nil && !slices.ContainsFunc(scan.Keys, func(field string) bool { return !slices.Contains(fieldsOf(rangeForm), field) }), scan, "the range has unknown fields")
		pieces = w.parts([]string{pieces[0] + " in table"}, rangeForm, scan)
	} else if in := w.value(fields.Get("in"), expression); in == "table" && fields.Get("collect") != nil {
		pieces[0] += " in (table)"
	} else {
		pieces[0] += " in " + in
	}
	if pieces = w.parts(pieces, collectForm, fields); fields.Get("do") != nil {
		pieces[len(pieces)-1] += ":"
	}
	return pieces
}

func (w *printer) parts(pieces []string, form []part, fields *tree.Node) []string {
	for _, part := range form {
		switch v := fields.Get(part.field); {
		case v == nil && part.shape == arguments:
			pieces[len(pieces)-1] += "()"
		case v == nil:
			w.check(part.optional, fields, "the field "+part.field+" is missing")
		case part.shape == flag:
			if w.check(v.Kind == tree.Bool, v, "true or false is wanted") && v.Bool {
				pieces = append(pieces, part.keyword)
			}
		case part.keyword != "":
			pieces = join(append(pieces, part.keyword), " ", w.pieces(v, part.shape))
		case part.shape == list || part.shape == arguments:
			pieces = join(pieces, "", w.pieces(v, part.shape))
		default:
			pieces = join(pieces, " ", w.pieces(v, part.shape))
		}
	}
	return pieces
}

// join keeps the first of more pieces in the line of the last one.
func join(pieces []string, between string, more []string) []string {
	if len(more) == 0 {
		return pieces
	}
	pieces[len(pieces)-1] += between + more[0]
	return append(pieces, more[1:]...)
}

// pieces returns a value, cut after its commas.
func (w *printer) pieces(v *tree.Node, s shape) (pieces []string) {
	brackets, several := map[shape][3]string{list: {"[", "", "]"}, record: {"{", ": ", "}"}, arguments: {"(", ": ", ")"}, assignments: {"", " = ", ""}}[s]
	if !several {
		return []string{w.value(v, s)}
	}
	if !w.check(v.Kind == tree.List && s == list || v.Kind == tree.Map && s != list, v, "this can't be "+v.Kind.String()) {
		return nil
	}
	for i, item := range v.Items {
		piece := w.value(item, expression) + ","
		if s != list {
			piece = w.value(&tree.Node{Kind: tree.String, Text: v.Keys[i]}, name) + brackets[1] + piece
		}
		pieces = append(pieces, piece)
	}
	if pieces == nil && s == assignments {
		return nil
	} else if pieces == nil {
		pieces = []string{""}
	}
	last := len(pieces) - 1
	pieces[0] = brackets[0] + pieces[0]
	pieces[last] = strings.TrimSuffix(pieces[last], ",") + brackets[2]
	return pieces
}

var plainWord = regexp.MustCompile(`^[A-Za-z_]\w*$`)

func (w *printer) value(v *tree.Node, s shape) string {
	switch {
	case !w.check(v != nil && v.Kind <= tree.String && (s > label || v.Kind == tree.String), v, "a name or an expression is missing"):
		return ""
	case v.Kind != tree.String:
		return string(v.AppendCanonical(nil))
	case s == label && !plainWord.MatchString(v.Text):
		return prose.Quote(v.Text)
	case s <= label:
		w.check(plainWord.MatchString(v.Text), v, prose.Quote(v.Text)+" is no name")
		return v.Text
	}
	tokens, comments := tokenize(v.Text)
	for _, c := range comments {
		w.check(c.text[0] == '/', v, "# is no part of an expression")
		w.inner = append(w.inner, "#"+c.text[min(2, len(c.text)):])
	}
	end, open := expressionEnd(tokens, expression)
	var n nesting
	var text strings.Builder
	for i, t := range tokens {
		if n.pass(t); i > 0 && t.beginsLine() && !w.oneLine {
			text.WriteString(lineBreak)
		} else if i > 0 {
			text.WriteString(spaceBefore(tokens[i-1], t))
		}
		open = open || t.kind == unclosed
		text.WriteString(t.text)
	}
	whole := end > 0 && end == len(tokens) && !open && n.asked == 0
	w.check(whole && (tokens[end-1].closes() || tokens[end-1].kind != mark && tokens[end-1].text != "in"), v, "this is no expression")
	if short, _ := expressionEnd(tokens, s); short < end {
		return "(" + text.String() + ")"
	}
	return text.String()
}

func (w *printer) typ(n *tree.Node) string {
	var parts []string
	for i, item := range n.Items {
		if parts = append(parts, w.typ(item)); n.Kind == tree.Map {
			parts[i] = n.Keys[i] + ": " + parts[i]
		}
	}
	switch n.Kind {
	case tree.List:
		return "[" + strings.Join(parts, ", ") + "]"
	case tree.Map:
		return "{" + strings.Join(parts, ", ") + "}"
	}
	return w.value(n, name)
}
