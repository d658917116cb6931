package tree

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v3"

	"lockstep/engine/prose"
)

var (
	fieldName  = regexp.MustCompile(`^[A-Za-z_]\w*\??$`)
	dottedName = regexp.MustCompile(`^\w+(\.\w+)+$`)
	quotedText = regexp.MustCompile(`'[^']*'|"[^"]*"`)
)

// unfinished reports whether an expression ends inside of parentheses or quotes.
func unfinished(text string) bool {
	text = quotedText.ReplaceAllString(text, "")
	return strings.ContainsAny(text, `'"`) || strings.Count(text, "(") > strings.Count(text, ")")
}

// CutByComma finds the first value of a {…} or […] that a comma has probably cut into pieces, as in
// {n: min(a, 100)}. That is valid YAML and could be meant, so the problem only explains other ones.
func CutByComma(y *yaml.Node) *Problem {
	if y.Style&yaml.FlowStyle == 0 {
		return nil
	}
	plain := func(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.Style == 0 }
	stride, brackets := 1, "[…]"
	if y.Kind == yaml.MappingNode {
		stride, brackets = 2, "{…}"
	}
	for i := stride - 1; i+stride < len(y.Content); i += stride {
		head, next, after := y.Content[i], y.Content[i+1], y.Content[i+stride]
		if stride == 2 && fieldName.MatchString(next.Value) && (!plain(after) || after.Value != "") {
			continue // a whole field follows, as in {message: it's late, code: late}
		}
		stray := stride == 2 && plain(next) && !fieldName.MatchString(next.Value) && plain(after) && after.Value == ""
		if detail := splitNumberAt(y, i); stray && detail != "" {
			return &Problem{Line: head.Line, Column: head.Column, Detail: detail}
		}
		if plain(head) && head.Value != "" && (stray || unfinished(head.Value)) {
			return &Problem{Line: head.Line, Column: head.Column,
				Detail: prose.Sprintf("inside %s a comma ends the value, so this expression or text needs quotes: %q", brackets, fmt.Sprintf("%.60s, …", head.Value))}
		}
	}
	return nil
}

// markCut lets a cut value explain the problems of a collection and of its values.
func markCut(n *Node, y *yaml.Node, at *Path) {
	if y.Kind == yaml.SequenceNode {
		markSplitNumbers(n, y, at)
	}
	n.cut = cmp.Or(CutByComma(y), barePlaceholder(y))
	if n.cut == nil {
		return
	}
	n.cut.Pointer, n.cut.JSONPointer = at.String(), at.Pointer()
	for _, item := range n.Items {
		if item != nil && item.Kind < List {
			item.cut = n.cut
		}
	}
}

// markSplitNumbers lets the 1,000 in a list explain the problems of its 000.
func markSplitNumbers(n *Node, y *yaml.Node, at *Path) {
	for i, head := range y.Content {
		if detail := splitNumberAt(y, i); detail != "" && n.Items[i+1] != nil {
			n.Items[i+1].cut = problemAt(Mark{Line: head.Line, Column: head.Column}, at.Index(i), "%s", detail)
		}
	}
}

// barePlaceholder finds a text like {caller.user}, which YAML reads as a mapping.
func barePlaceholder(y *yaml.Node) *Problem {
	if y.Kind != yaml.MappingNode || y.Style&yaml.FlowStyle == 0 || len(y.Content) != 2 {
		return nil
	}
	key, value := y.Content[0], y.Content[1]
	if value.Kind != yaml.ScalarNode || value.Value != "" || !dottedName.MatchString(key.Value) {
		return nil
	}
	return &Problem{Line: y.Line, Column: y.Column, Detail: needsQuoting("{" + key.Value + "}")}
}

// aliasHint explains the syntax error of a pattern like *_log.
func aliasHint(message string) string {
	if !strings.Contains(message, "unknown anchor") {
		return ""
	}
	return "; put a value that begins with * in quotes"
}

// flowHint explains the syntax errors that an expression without quotes causes inside of {…} or […].
func flowHint(message string) string {
	if !strings.Contains(message, "did not find expected ',' or") {
		return ""
	}
	return `; close the bracket, or put double quotes around an expression that has one of , ? : [ ] { } or begins with '`
}
