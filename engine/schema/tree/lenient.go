package tree

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v3"
)

var thousands = regexp.MustCompile(`^[-+]?[1-9][0-9]{0,2}(_[0-9]{3})+(\.[0-9]+)?$`)

// Scalar interprets a scalar as [Parse] does, and also accepts tags and numbers like 1_000. The
// library's own interpretation follows YAML 1.1, in which 010 is 8.
func Scalar(y *yaml.Node) (*Node, error) {
	plain := yaml.Node{Value: y.Value, Style: y.Style}
	if y.Style&yaml.TaggedStyle != 0 {
		switch y.ShortTag() {
		case "!!null", "!!bool", "!!int", "!!float":
			plain.Style = 0
		}
	}
	if plain.Style == 0 && thousands.MatchString(y.Value) {
		plain.Value = strings.ReplaceAll(y.Value, "_", "")
	}
	n := &Node{Line: y.Line, Column: y.Column}
	if problem := scalar(n, &plain); problem != "" {
		return nil, errors.New(problem)
	}
	return n, nil
}

// YAMLToJSON converts a document that may have aliases and merge keys. The limits apply to the
// expanded document.
func YAMLToJSON(src []byte, lim Limits) ([]byte, *Problem) {
	doc, p := DecodeStrictYAML(src)
	switch {
	case p != nil:
		return nil, p
	case doc == nil:
		return nil, &Problem{Detail: "the document is empty"}
	case !fits(doc, &lim, 0):
		return nil, &Problem{Detail: "the document is too large or too deeply nested; aliases count each time they are used"}
	}
	if p := retag(doc); p != nil {
		return nil, p
	}
	var v any
	if err := doc.Decode(&v); err != nil {
		if list := (*yaml.TypeError)(nil); errors.As(err, &list) {
			err = errors.New("yaml: " + list.Errors[0])
		}
		return nil, syntaxProblem(err)
	}
	out, err := json.Marshal(v)
	if err != nil {
		return nil, &Problem{Detail: "a key must be plain text"}
	}
	return out, nil
}

// fits subtracts the expanded size of y from left, and reports whether that was enough.
func fits(y *yaml.Node, left *Limits, depth int) bool {
	if y.Kind == yaml.AliasNode {
		y = y.Alias
	}
	left.Nodes--
	left.Bytes -= len(y.Value)
	if left.Nodes < 0 || left.Bytes < 0 || depth > left.Depth {
		return false
	}
	for _, child := range y.Content {
		if !fits(child, left, depth+1) {
			return false
		}
	}
	return true
}

// retag rewrites the scalars below parent, so that the library decodes them as [Scalar] does.
func retag(parent *yaml.Node) *Problem {
	for i, y := range parent.Content {
		var p *Problem
		switch {
		case y.Kind != yaml.ScalarNode:
			p = retag(y)
		case parent.Kind != yaml.MappingNode || i%2 == 1:
			p = retagValue(y)
		case y.Tag != "!!merge":
			y.Tag = "!!str"
		}
		if p != nil {
			return p
		}
	}
	return nil
}

func retagValue(y *yaml.Node) *Problem {
	n, err := Scalar(y)
	switch {
	case err != nil:
		return &Problem{Line: y.Line, Detail: err.Error()}
	case n.Kind != String:
		y.Tag, y.Style, y.Value = "", 0, string(n.AppendCanonical(nil))
	case y.Style == 0:
		y.Tag = "!!str"
	}
	if n.Kind == Int && y.ShortTag() != "!!int" { // the library would round it
		return &Problem{Line: y.Line, Detail: fmt.Sprintf("the number %s does not fit 64 bits; put it in quotes", y.Value)}
	}
	return nil
}
