package tree

import (
	"bytes"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"lockstep/engine/prose"
	"lockstep/engine/value"
	"lockstep/txlog/system"
)

// Limits are the limits for parsing a document.
type Limits struct {
	Bytes int // length of the document
	Depth int // nested containers
	Nodes int // values, including containers
}

// Parse parses a document in YAML or JSON. If the node is nil, there is at least one
// problem. Line numbers are those of src.
func Parse(src []byte, lim Limits) (*Node, []Problem) {
	var ps Problems
	if len(src) > lim.Bytes {
		ps.Add(Problem{Fault: Invalid, Detail: fmt.Sprintf("the document has %d bytes; at most %d are taken", len(src), lim.Bytes)})
		return nil, ps.List()
	}
	// JSON has its own errors for a zero byte, and logs may have recorded them.
	if !looksLikeJSON(src) || !utf8.Valid(src) {
		text, problem := decodeText(src)
		if problem != nil {
			return nil, []Problem{*problem}
		}
		src = system.UnixLines(text)
	}
	if looksLikeJSON(src) {
		return ParseJSON(src, lim)
	}
	doc, typed, problem := load(src)
	if doc == nil && problem == nil {
		problem = &Problem{Detail: "the document is empty"}
	}
	if problem != nil {
		ps.Add(*problem)
		return nil, ps.List()
	}
	r := yamlReader{ps: &ps, lim: lim, left: lim.Nodes, typed: typed, lines: strings.Split(string(src), "\n")}
	n := r.node(doc.Content[0], nil, 0)
	if !ps.None() {
		return nil, ps.List()
	}
	return n, nil
}

// looksLikeJSON distinguishes a JSON object from YAML. YAML's flow style also begins with
// a brace, but is rarely followed by a quoted key.
func looksLikeJSON(src []byte) bool {
	const blank = " \t\r\n"
	rest := bytes.TrimLeft(src, blank)
	if len(rest) == 0 || rest[0] != '{' {
		return false
	}
	rest = bytes.TrimLeft(rest[1:], blank)
	return len(rest) > 0 && (rest[0] == '"' || rest[0] == '}')
}

type yamlReader struct {
	ps   *Problems
	lim  Limits
	left int // number of nodes that are still allowed

	lines []string
	typed map[*yaml.Node]typing
}

func (r *yamlReader) fail(fault Fault, y *yaml.Node, at *Path, format string, args ...any) *Node {
	r.ps.Add(Problem{Fault: fault, Pointer: at.String(), JSONPointer: at.Pointer(), Line: y.Line, Column: y.Column, Detail: prose.Sprintf(format, args...)})
	return nil
}

// node converts a node of the YAML library. It returns nil after adding a problem.
func (r *yamlReader) node(y *yaml.Node, at *Path, depth int) *Node {
	r.left--
	switch {
	case r.left == -1:
		return r.fail(Invalid, y, at, "the document has more than %d values", r.lim.Nodes)
	case r.left < 0:
		return nil
	case depth > r.lim.Depth:
		return r.fail(Invalid, y, at, "nested deeper than %d levels", r.lim.Depth)
	case y.Kind == yaml.AliasNode:
		return r.fail(Malformed, y, at, "aliases (*%s) are not taken; write the value out", y.Value)
	case y.Anchor != "":
		return r.fail(Malformed, y, at, "%s", anchorAdvice(y))
	case y.Style&yaml.TaggedStyle != 0:
		return r.fail(Malformed, y, at, "tags (%s) are not taken", y.Tag)
	}
	n := &Node{Line: y.Line, Column: y.Column, Doubt: r.doubtOf(y), yaml: true}
	switch y.Kind {
	case yaml.MappingNode:
		r.mapping(n, y, at, depth)
	case yaml.SequenceNode:
		n.Kind = List
		for i, item := range y.Content {
			n.Items = append(n.Items, r.node(item, at.Index(i), depth+1))
		}
	case yaml.ScalarNode:
		if problem := scalar(n, y); problem != "" {
			return r.fail(Malformed, y, at, "%s", problem)
		}
		if n.Kind != String {
			n.written = y.Value
		}
		n.typed = r.typed[y].lines
		if y.Style == yaml.LiteralStyle {
			n.margin = marginOf(y.Value, r.lines, y.Line)
		}
	default:
		return r.fail(Malformed, y, at, "this kind of YAML node is not taken")
	}
	markCut(n, y, at)
	if n.Kind == Null {
		n.cut = r.typed[y].doubt // the comment is why there is no value
	}
	return n
}

// anchorAdvice tells a real anchor from a text that begins with &, as far as the node shows that.
func anchorAdvice(y *yaml.Node) string {
	const (
		writeOut = "remove it, and write the value out wherever it is used"
		quote    = "put a text that begins with & in quotes"
	)
	refusal := fmt.Sprintf("anchors (&%s) are not supported; ", y.Anchor)
	switch {
	case y.Kind != yaml.ScalarNode || y.Style != 0:
		return refusal + writeOut
	case y.Value == "":
		return refusal + quote
	}
	return refusal + writeOut + ", or " + quote
}

func (r *yamlReader) mapping(n *Node, y *yaml.Node, at *Path, depth int) {
	n.Kind = Map
	first := make(map[string]int, len(y.Content)/2)
	for i := 0; i+1 < len(y.Content); i += 2 {
		k, v := y.Content[i], y.Content[i+1]
		if k.Anchor != "" {
			r.fail(Malformed, k, at, "%s", anchorAdvice(k))
			continue
		}
		if k.Kind != yaml.ScalarNode || k.Style&yaml.TaggedStyle != 0 {
			r.fail(Malformed, k, at, "a key must be plain text")
			continue
		}
		if line, again := first[k.Value]; again {
			if cut := CutByComma(y); cut != nil {
				r.ps.Add(*cut)
				return
			}
			r.fail(Malformed, k, at.Key(k.Value), "the key %q stands here a second time; the first is on line %d", k.Value, line)
			continue
		}
		first[k.Value] = k.Line
		n.Keys = append(n.Keys, k.Value)
		n.KeyLine = append(n.KeyLine, k.Line)
		value := r.node(v, at.Key(k.Value), depth+1)
		if value != nil && value.Doubt == "" {
			value.Doubt = r.doubtOf(k) // a key has no node
		}
		n.Items = append(n.Items, value)
	}
}

func (r *yamlReader) doubtOf(y *yaml.Node) string {
	if p := r.typed[y].doubt; p != nil {
		return p.Detail
	}
	return ""
}

// The plain scalars in the core schema of YAML 1.2.
var (
	coreInt   = regexp.MustCompile(`^[-+]?[0-9]+$`)
	coreOctal = regexp.MustCompile(`^0o[0-7]+$`)
	coreHex   = regexp.MustCompile(`^0x[0-9a-fA-F]+$`)
	coreFloat = regexp.MustCompile(`^[-+]?(\.[0-9]+|[0-9]+(\.[0-9]*)?)([eE][-+]?[0-9]+)?$`)
	coreOther = regexp.MustCompile(`^([-+]?\.(inf|Inf|INF)|\.(nan|NaN|NAN))$`)
)

// scalar interprets a scalar according to the core schema of YAML 1.2. Quoted scalars are
// text.
func scalar(n *Node, y *yaml.Node) (problem string) {
	text := y.Value
	n.Kind, n.Text = String, text
	if y.Style != 0 {
		return ""
	}
	switch {
	case text == "" || text == "~" || text == "null" || text == "Null" || text == "NULL":
		n.Kind, n.Text = Null, ""
	case text == "true" || text == "True" || text == "TRUE":
		n.Kind, n.Bool, n.Text = Bool, true, ""
	case text == "false" || text == "False" || text == "FALSE":
		n.Kind, n.Text = Bool, ""
	case coreInt.MatchString(text):
		n.Kind, n.Text = Int, plainInt(text)
	case coreOctal.MatchString(text), coreHex.MatchString(text):
		u, err := strconv.ParseUint(text, 0, 64)
		if err != nil {
			return fmt.Sprintf("the number %s does not fit 64 bits", text)
		}
		n.Kind, n.Text = Int, strconv.FormatUint(u, 10)
	case coreFloat.MatchString(text):
		f, err := value.ParseFloat(text)
		if err != nil {
			return fmt.Sprintf("the number %s does not fit a double", text)
		}
		n.Kind, n.Text, n.written = Float, FormatFloat(f), text
	case coreOther.MatchString(text):
		return "a number must be finite"
	}
	return ""
}

// plainInt removes a plus and leading zeros, which JSON does not allow.
func plainInt(text string) string {
	sign := ""
	if text[0] == '-' {
		sign = "-"
	}
	digits := strings.TrimLeft(strings.TrimLeft(text, "+-"), "0")
	if digits == "" {
		return "0"
	}
	return sign + digits
}

// FormatFloat formats a finite double as the shortest JSON number that gives the same
// double. It always has a point or an exponent, which distinguishes it from an integer.
// -0 becomes 0.0.
func FormatFloat(f float64) string {
	if f == 0 {
		return "0.0"
	}
	format := byte('f')
	if abs := math.Abs(f); abs < 1e-6 || abs >= 1e21 {
		format = 'e'
	}
	text := strconv.FormatFloat(f, format, -1, 64)
	if !strings.ContainsAny(text, ".e") {
		text += ".0"
	}
	return text
}
