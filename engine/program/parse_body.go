package program

import (
	"bytes"
	"encoding/json/jsontext"
	"strconv"
	"strings"

	"lockstep/engine/schema/body"
	"lockstep/engine/schema/tree"
)

// expand turns the body of a document into its steps and its return.
func (d *document) expand() *Refusal {
	switch {
	case d.body == nil:
		return nil
	case d.steps != nil || d.procedure != "":
		return refusal(CodeMalformed, "/body", `a document has only one of "procedure", "body" and "steps"`)
	case len(d.body) > MaxInlineBytes:
		return refusal(CodeInvalid, "/body", "an inline transaction has at most "+itoa(MaxInlineBytes)+" bytes; values belong in params, and long transactions in procedures")
	}
	text, _ := jsontext.AppendUnquote(nil, d.body)
	d.expanded = &tree.Node{Kind: tree.Map, Keys: []string{"body"}, KeyLine: []int{0}, Items: []*tree.Node{{Kind: tree.String, Text: string(text)}}}
	var ps tree.Problems
	if body.Expand(tree.Root(d.expanded, &ps)); !ps.None() {
		return refusalOf(ps.Noted())
	}
	if bytes.Contains(text, []byte("//")) {
		if refused := refuseMisreadComments(d.expanded); refused != nil {
			return refused
		}
	}
	d.expanded.KeepDigits() // parseInline decides whether they count
	d.steps = d.expanded.Get("steps").AppendCanonical(nil)
	switch result := d.expanded.Get("return"); {
	case result != nil && d.result != nil:
		return refusal(CodeMalformed, "/return", "the body ends with a return; remove one of the two")
	case result != nil:
		d.result = result.AppendCanonical(nil)
	}
	return nil
}

// placeInBody rewrites an error in a step that came from the body.
func (d *document) placeInBody(p tree.Problem, e *PointerDetail) {
	n := d.expanded
	if n == nil {
		return
	}
	for key := range strings.SplitSeq(strings.TrimPrefix(p.JSONPointer, "/"), "/") {
		next := n.Get(key)
		if i, err := strconv.Atoi(key); err == nil && n.Kind == tree.List && i >= 0 && i < len(n.Items) {
			next = n.Items[i]
		}
		if next == nil {
			break
		}
		n = next
	}
	if n.Excerpt != nil {
		n.Excerpt.Place(&p, n.Text)
		e.Pointer, e.Detail, e.Snippet = "/body", p.Detail, p.Snippet
	}
}
