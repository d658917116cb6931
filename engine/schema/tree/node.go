package tree

import (
	"slices"
	"strings"
)

// Kind is the kind of a node.
type Kind uint8

// A number without fraction and exponent is an Int, any other a Float.
const (
	Null Kind = iota
	Bool
	Int
	Float
	String
	List
	Map
)

// String returns the name of the kind for messages.
func (k Kind) String() string {
	switch k {
	case Null:
		return "null"
	case Bool:
		return "a boolean"
	case Int, Float:
		return "a number"
	case String:
		return "text"
	case List:
		return "a list"
	default:
		return "an object"
	}
}

// Node is one value of a document.
type Node struct {
	Kind    Kind
	Bool    bool     // Bool: the value
	Text    string   // String: the text; Int: decimal digits with an optional '-'; Float: a JSON number
	Items   []*Node  // List: the elements; Map: the values, in the order of the document
	Keys    []string // Map: the keys, parallel to Items, without repetition
	Line    int      // line in the document, from 1
	Column  int      // column in characters, from 1
	KeyLine []int    // Map: the line of each key
	File    string   // that has the node; empty if the document has no name

	Excerpt *Excerpt // nil unless it was parsed from a text within the document
	margin  int      // String: its indentation if it is a literal block of YAML, whose lines are the document's
	typed   []Mark   // String: where its lines begin in the document, if it is a block of YAML or has several
	yaml    bool

	Doubt string // why it may mean something else than it shows, or empty

	cut *Problem // replaces the problems of this node: see CutByComma

	written string // Float, and in YAML any scalar but String: the text in the document; see KeepDigits
}

// FromYAML reports whether YAML has read the node, and so may have removed quotes that were meant for an expression.
func (n *Node) FromYAML() bool { return n.yaml }

// Get returns the value of a key in a Map, or nil.
func (n *Node) Get(key string) *Node {
	for i, k := range n.Keys {
		if k == key {
			return n.Items[i]
		}
	}
	return nil
}

// Drop removes a key of a Map with its value.
func (n *Node) Drop(key string) {
	if i := slices.Index(n.Keys, key); i >= 0 {
		n.Items, n.Keys, n.KeyLine = slices.Delete(n.Items, i, i+1), slices.Delete(n.Keys, i, i+1), slices.Delete(n.KeyLine, i, i+1)
	}
}

// Path is a place in a document: a key or an index below another place. The nil path is
// the document itself.
type Path struct {
	up    *Path
	key   string
	index int // -1 for a key
}

// Key returns the place of a key.
func (p *Path) Key(key string) *Path { return &Path{up: p, key: key, index: -1} }

// Index returns the place of an element.
func (p *Path) Index(i int) *Path { return &Path{up: p, index: i} }

// String returns the place in readable form: procedures.transfer.steps[3].require.
func (p *Path) String() string { return string(p.appendDotted(nil)) }

func (p *Path) appendDotted(dst []byte) []byte {
	if p == nil {
		return dst
	}
	dst = p.up.appendDotted(dst)
	if p.index >= 0 {
		dst = append(dst, '[')
		dst = appendInt(dst, p.index)
		return append(dst, ']')
	}
	if len(dst) > 0 {
		dst = append(dst, '.')
	}
	return append(dst, p.key...)
}

// Pointer returns the place as a JSON pointer (RFC 6901): /steps/3/require.
func (p *Path) Pointer() string { return string(p.appendPointer(nil)) }

func (p *Path) appendPointer(dst []byte) []byte {
	if p == nil {
		return dst
	}
	dst = append(p.up.appendPointer(dst), '/')
	if p.index >= 0 {
		return appendInt(dst, p.index)
	}
	for i := range len(p.key) {
		switch c := p.key[i]; c {
		case '~':
			dst = append(dst, "~0"...)
		case '/':
			dst = append(dst, "~1"...)
		default:
			dst = append(dst, c)
		}
	}
	return dst
}

// PointerTo converts a readable place in a schema to a JSON pointer: tables.a.checks[0]
// to /tables/a/checks/0. Names in schemas need no escapes.
func PointerTo(place string) string {
	if place == "" {
		return ""
	}
	return "/" + strings.NewReplacer(".", "/", "[", "/", "]", "").Replace(place)
}
