package tree

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"lockstep/engine/prose"
	"lockstep/engine/value"
)

// ParseJSON parses a JSON text. If the node is nil, there is at least one problem.
func ParseJSON(src []byte, lim Limits) (*Node, []Problem) {
	r := jsonReader{src: src, dec: jsontext.NewDecoder(bytes.NewBuffer(src)), lim: lim, left: lim.Nodes, line: 1}
	n, problem := r.document()
	if problem != nil {
		return nil, []Problem{*problem}
	}
	return n, nil
}

// jsonReader reads a JSON text and counts its lines.
type jsonReader struct {
	src  []byte
	dec  *jsontext.Decoder
	lim  Limits
	left int // number of nodes that are still allowed

	line    int // line at counted
	counted int // offset up to which lines and characters were counted
	column  int // characters of that line before counted
}

func (r *jsonReader) document() (*Node, *Problem) {
	if len(r.src) > r.lim.Bytes {
		return nil, &Problem{Fault: Invalid, Detail: fmt.Sprintf("the document has %d bytes; at most %d are taken", len(r.src), r.lim.Bytes)}
	}
	n, problem := r.value(nil, 0)
	if problem != nil {
		return nil, problem
	}
	if _, err := r.dec.ReadToken(); !errors.Is(err, io.EOF) {
		if err == nil {
			err = errors.New("something follows after the end of the document")
		}
		return nil, r.syntax(nil, err)
	}
	return n, nil
}

// place returns the line and column of the last token. It continues counting from the
// previous token, because a document of a megabyte may be a single line.
func (r *jsonReader) place(offset int) (line, column int) {
	offset = max(min(offset, len(r.src)), r.counted)
	passed := r.src[r.counted:offset]
	if last := bytes.LastIndexByte(passed, '\n'); last >= 0 {
		r.line += bytes.Count(passed, []byte{'\n'})
		r.column, passed = 0, passed[last+1:]
	}
	r.column += utf8.RuneCount(passed)
	r.counted = offset
	return r.line, r.column + 1
}

// syntax converts the decoder's error to a problem.
func (r *jsonReader) syntax(at *Path, err error) *Problem {
	p := &Problem{Pointer: at.String(), JSONPointer: at.Pointer(), Detail: "not JSON: " + Reason(err)}
	offset := int(r.dec.InputOffset())
	if se := (*jsontext.SyntacticError)(nil); errors.As(err, &se) {
		offset = int(se.ByteOffset)
		if se.JSONPointer != "" {
			p.JSONPointer = string(se.JSONPointer)
		}
	}
	p.Line, p.Column = r.place(offset)
	return p
}

// Reason returns the reason of a JSON decoder's error, without the library's name and
// without the place.
func Reason(err error) string {
	var se *jsontext.SyntacticError
	if errors.As(err, &se) && se.Err != nil {
		err = se.Err
	}
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, io.EOF):
		return "the text ends too early"
	case errors.Is(err, jsontext.ErrDuplicateName):
		return "a name stands twice in one object"
	}
	reason := strings.TrimPrefix(err.Error(), "jsontext: ")
	// The library quotes by Go's version of Unicode. It uses backquotes if all characters are printable.
	if m := backquoted.FindStringSubmatch(reason); m != nil && prose.EscapeNewer(m[2]) != m[2] {
		return m[1] + prose.Quote(m[2]) + m[3]
	}
	return prose.EscapeNewer(reason)
}

var backquoted = regexp.MustCompile("^(invalid [a-z ]+)`(.*)`(.*)$")

func (r *jsonReader) fail(at *Path, line, column int, format string, args ...any) *Problem {
	return &Problem{Pointer: at.String(), JSONPointer: at.Pointer(), Line: line, Column: column, Detail: prose.Sprintf(format, args...)}
}

// tooMuch returns the problem of a document that exceeds a limit.
func (r *jsonReader) tooMuch(at *Path, n *Node, format string, args ...any) *Problem {
	p := r.fail(at, n.Line, n.Column, format, args...)
	p.Fault = Invalid
	return p
}

func (r *jsonReader) value(at *Path, depth int) (*Node, *Problem) {
	kind := r.dec.PeekKind()
	tok, err := r.dec.ReadToken()
	if err != nil {
		return nil, r.syntax(at, err)
	}
	n := &Node{}
	// The decoder is after the token. That is accurate enough for the line. The column of
	// a string is that of its closing quote.
	n.Line, n.Column = r.place(int(r.dec.InputOffset()) - 1)
	r.left--
	if r.left < 0 {
		return nil, r.tooMuch(at, n, "the document has more than %d values", r.lim.Nodes)
	}
	switch kind {
	case 'n':
		n.Kind = Null
	case 't', 'f':
		n.Kind, n.Bool = Bool, kind == 't'
	case '"':
		n.Kind, n.Text = String, tok.String()
	case '0':
		n.written = tok.String()
		if n.Kind, n.Text, err = number(n.written); err != nil {
			return nil, r.fail(at, n.Line, n.Column, "%v", err)
		}
	default:
		if depth >= r.lim.Depth {
			return nil, r.tooMuch(at, n, "nested deeper than %d levels", r.lim.Depth)
		}
		if kind == '[' {
			return n, r.list(n, at, depth)
		}
		return n, r.object(n, at, depth)
	}
	return n, nil
}

func (r *jsonReader) list(n *Node, at *Path, depth int) *Problem {
	n.Kind = List
	for i := 0; r.dec.PeekKind() != ']'; i++ {
		item, problem := r.value(at.Index(i), depth+1)
		if problem != nil {
			return problem
		}
		n.Items = append(n.Items, item)
	}
	if _, err := r.dec.ReadToken(); err != nil {
		return r.syntax(at, err)
	}
	return nil
}

func (r *jsonReader) object(n *Node, at *Path, depth int) *Problem {
	n.Kind = Map
	for r.dec.PeekKind() != '}' {
		tok, err := r.dec.ReadToken()
		if err != nil {
			return r.syntax(at, err)
		}
		key := tok.String()
		line, _ := r.place(int(r.dec.InputOffset()) - 1)
		item, problem := r.value(at.Key(key), depth+1)
		if problem != nil {
			return problem
		}
		n.Keys, n.KeyLine, n.Items = append(n.Keys, key), append(n.KeyLine, line), append(n.Items, item)
	}
	if _, err := r.dec.ReadToken(); err != nil {
		return r.syntax(at, err)
	}
	return nil
}

// number returns the kind of a JSON number and its form in trees.
func number(text string) (Kind, string, error) {
	if !strings.ContainsAny(text, ".eE") {
		return Int, plainInt(text), nil
	}
	f, err := value.ParseFloat(text)
	if err != nil {
		return Float, "", fmt.Errorf("the number %s does not fit a double", text)
	}
	return Float, FormatFloat(f), nil
}

// AppendCanonical appends the tree as JSON without white space and with keys in byte
// order. Equal documents have equal bytes, however they were written.
func (n *Node) AppendCanonical(dst []byte) []byte {
	switch n.Kind {
	case Null:
		return append(dst, "null"...)
	case Bool:
		return strconv.AppendBool(dst, n.Bool)
	case Int, Float:
		return append(dst, n.Text...)
	case String:
		return appendQuoted(dst, n.Text)
	case List:
		dst = append(dst, '[')
		for i, item := range n.Items {
			if i > 0 {
				dst = append(dst, ',')
			}
			dst = item.AppendCanonical(dst)
		}
		return append(dst, ']')
	default:
		return n.appendObject(dst)
	}
}

func (n *Node) appendObject(dst []byte) []byte {
	order := make([]int, len(n.Keys))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int { return strings.Compare(n.Keys[a], n.Keys[b]) })
	dst = append(dst, '{')
	for i, at := range order {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = append(appendQuoted(dst, n.Keys[at]), ':')
		dst = n.Items[at].AppendCanonical(dst)
	}
	return append(dst, '}')
}

// appendQuoted appends text as a JSON string. The encoder can't fail, because trees only
// have valid UTF-8.
func appendQuoted(dst []byte, text string) []byte {
	out, err := jsontext.AppendQuote(dst, text)
	if err != nil {
		return append(dst, `""`...)
	}
	return out
}
