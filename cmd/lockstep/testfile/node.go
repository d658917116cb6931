package testfile

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"lockstep/engine/schema/tree"
)

const (
	// maxNodes limits the values in one part of a file after expanding aliases, which can double
	// the size with each line.
	maxNodes = 200_000
	// maxDepth limits the nesting of values.
	maxDepth = 64
	// maxProblems limits the reported mistakes per file.
	maxProblems = 20
)

// Problem is a mistake in a file.
type Problem struct {
	File   string
	Line   int // 0 if unknown
	Detail string
}

func (p Problem) String() string {
	if p.Line == 0 {
		return p.File + ": " + p.Detail
	}
	return fmt.Sprintf("%s:%d: %s", p.File, p.Line, p.Detail)
}

// BadFile is an error that names the mistakes of a file.
type BadFile struct{ Problems []Problem }

func (e *BadFile) Error() string {
	lines := make([]string, 0, len(e.Problems))
	for _, p := range e.Problems {
		lines = append(lines, p.String())
	}
	return strings.Join(lines, "\n")
}

// Reader collects the mistakes that it finds in one file.
type Reader struct {
	File     string
	Problems []Problem
}

func (r *Reader) Fail(n *yaml.Node, format string, args ...any) {
	if len(r.Problems) < maxProblems {
		r.Problems = append(r.Problems, Problem{r.File, n.Line, fmt.Sprintf(format, args...)})
	}
}

func (r *Reader) Err() error {
	if len(r.Problems) == 0 {
		return nil
	}
	return &BadFile{r.Problems}
}

// Follow resolves an alias.
func Follow(n *yaml.Node) *yaml.Node {
	for n != nil && n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	return n
}

func IsNull(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.ShortTag() == "!!null" }

// Fields returns the values of a mapping by name. Unknown names are mistakes.
func (r *Reader) Fields(n *yaml.Node, what string, known ...string) map[string]*yaml.Node {
	fields := map[string]*yaml.Node{}
	r.Each(n, what, func(key, val *yaml.Node) {
		if !slices.Contains(known, key.Value) {
			if cut := tree.CutByComma(Follow(n)); cut != nil {
				r.Fail(key, "%s", cut.Detail)
				return
			}
			r.Fail(key, "%s has no field %q; its fields are %s", what, key.Value, strings.Join(known, ", "))
			return
		}
		fields[key.Value] = val
	})
	return fields
}

// Each visits the entries of a mapping in order.
func (r *Reader) Each(n *yaml.Node, what string, visit func(key, val *yaml.Node)) {
	m := Follow(n)
	if m.Kind != yaml.MappingNode {
		r.Fail(n, "%s must be a mapping of names to values", what)
		return
	}
	seen := map[string]bool{}
	for i := 0; i+1 < len(m.Content); i += 2 {
		key := m.Content[i]
		switch {
		case key.Kind != yaml.ScalarNode:
			r.Fail(key, "a name of %s must be plain text", what)
		case seen[key.Value]:
			r.Fail(key, "%s has %q twice", what, key.Value)
		default:
			seen[key.Value] = true
			visit(key, m.Content[i+1])
		}
	}
}

// List returns the elements of a list. Null counts as an empty list.
func (r *Reader) List(n *yaml.Node, what string) []*yaml.Node {
	m := Follow(n)
	switch {
	case IsNull(m):
		return nil
	case m.Kind != yaml.SequenceNode:
		r.Fail(n, "%s must be a list", what)
		return nil
	}
	return m.Content
}

// Text returns the text of a scalar. Any other node is a mistake.
func (r *Reader) Text(n *yaml.Node, what string) string {
	m := Follow(n)
	if m.Kind != yaml.ScalarNode || IsNull(m) {
		r.Fail(n, "%s must be text", what)
		return ""
	}
	return m.Value
}

// AppendJSON appends a value as JSON.
func (r *Reader) AppendJSON(dst []byte, n *yaml.Node) []byte {
	w := jsonWriter{left: maxNodes}
	out, err := w.append(dst, n, 0)
	if err != nil {
		r.Fail(n, "%s", err)
		return append(dst, "null"...)
	}
	return out
}

// JSON converts a node to JSON and expands its aliases.
func JSON(n *yaml.Node) ([]byte, error) {
	w := jsonWriter{left: maxNodes}
	return w.append(nil, n, 0)
}

// jsonWriter writes YAML as JSON.
type jsonWriter struct{ left int }

var errTooMany = errors.New("this expands to too many values: use fewer values or aliases")

func (w *jsonWriter) append(dst []byte, n *yaml.Node, depth int) ([]byte, error) {
	if w.left--; w.left < 0 || depth > maxDepth {
		return nil, errTooMany
	}
	switch n = Follow(n); n.Kind {
	case yaml.MappingNode:
		return w.mapping(dst, n, depth)
	case yaml.SequenceNode:
		dst = append(dst, '[')
		for i, c := range n.Content {
			if i > 0 {
				dst = append(dst, ',')
			}
			var err error
			if dst, err = w.append(dst, c, depth+1); err != nil {
				return nil, err
			}
		}
		return append(dst, ']'), nil
	}
	return scalarJSON(dst, n)
}

func (w *jsonWriter) mapping(dst []byte, n *yaml.Node, depth int) ([]byte, error) {
	dst = append(dst, '{')
	seen := map[string]bool{}
	for i := 0; i+1 < len(n.Content); i += 2 {
		if i > 0 {
			dst = append(dst, ',')
		}
		key := Follow(n.Content[i])
		if key.Kind != yaml.ScalarNode {
			return nil, fmt.Errorf("line %d: a key must be plain text", key.Line)
		}
		if seen[key.Value] {
			return nil, fmt.Errorf("line %d: the key %q stands here a second time", key.Line, key.Value)
		}
		seen[key.Value] = true
		dst = append(QuoteJSON(dst, key.Value), ':')
		var err error
		if dst, err = w.append(dst, n.Content[i+1], depth+1); err != nil {
			return nil, err
		}
	}
	return append(dst, '}'), nil
}

// scalarJSON writes a scalar by YAML 1.2's core schema: null, true, false,
// numbers, and everything else text, dates included.
func scalarJSON(dst []byte, n *yaml.Node) ([]byte, error) {
	v, err := tree.Scalar(n)
	switch {
	case err != nil:
		return nil, fmt.Errorf("line %d: %w", n.Line, err)
	case v.Kind == tree.String:
		return QuoteJSON(dst, v.Text), nil
	case v.Kind == tree.Float && json.Valid([]byte(n.Value)):
		return append(dst, n.Value...), nil // differences show it as it was written
	}
	return v.AppendCanonical(dst), nil
}

// QuoteJSON appends text as JSON, as the engine writes it.
func QuoteJSON(dst []byte, s string) []byte { return append(dst, Shown(s)...) }
