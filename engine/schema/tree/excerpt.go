package tree

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"lockstep/txlog/system"
)

// Source is a text within a document that is parsed to nodes of its own, such as the body of a procedure.
type Source struct {
	node  *Node
	path  *Path
	text  string
	lines []string
	typed []Mark // the places in text of node.typed; nil if the margin tells them
}

// SourceOf returns the source of a String.
func SourceOf(at Cursor) *Source {
	text := string(system.UnixLines([]byte(strings.TrimPrefix(at.Node.Text, "\ufeff"))))
	s := &Source{node: at.Node, path: at.Path, text: text, lines: strings.Split(text, "\n")}
	if at.Node.margin > 0 || text != at.Node.Text {
		return s
	}
	place, passed := Mark{Line: 1, Column: 1}, 0
	for _, line := range at.Node.typed {
		place, passed = place.after(text[passed:line.Offset]), line.Offset
		s.typed = append(s.typed, place)
	}
	return s
}

// Text returns the text with LF for every line end.
func (s *Source) Text() string { return s.text }

// typedLine returns the index in s.typed of the line that has a place.
func (s *Source) typedLine(at Mark) int {
	i, found := slices.BinarySearchFunc(s.typed, at, func(a, b Mark) int { return cmp.Or(a.Line-b.Line, a.Column-b.Column) })
	if found {
		return i
	}
	return max(i-1, 0)
}

// Joined reports whether a place is in a line of the document that YAML has joined to the one before.
func (s *Source) Joined(at Mark) bool {
	return len(s.typed) > 0 && isJoined(s.text, s.node.typed[s.typedLine(at)])
}

// after returns the place that follows a text.
func (at Mark) after(text string) Mark {
	for _, r := range text {
		at.Column++
		if r == '\n' {
			at.Line, at.Column = at.Line+1, 1
		}
	}
	return at
}

// inDocument returns the place of an offset in a text that has typed lines.
func (n *Node) inDocument(offset int) (line, column int) {
	at := lineAt(n.typed, offset)
	return at.Line, at.Column + utf8.RuneCountInString(n.Text[min(at.Offset, offset):offset])
}

// Excerpt says where a node stands in a Source.
type Excerpt struct {
	source *Source
	Marks  []Mark // the node's beginning, and the lines that its text joins
}

// Mark is the place in a Source, from 1, at which a node's text continues from an offset on.
type Mark struct{ Offset, Line, Column int }

// Node returns a node that begins at a place in the source.
func (s *Source) Node(kind Kind, at Mark) *Node {
	n := &Node{Kind: kind, File: s.node.File, Excerpt: &Excerpt{s, []Mark{at}}}
	n.Line, n.Column = s.inFile(at)
	return n
}

// inFile returns the place of the whole text if its lines aren't those of the document.
func (s *Source) inFile(at Mark) (line, column int) {
	if len(s.typed) > 0 {
		i := s.typedLine(at)
		return s.node.typed[i].Line, s.node.typed[i].Column + max(at.Column-s.typed[i].Column, 0)
	}
	if s.node.margin == 0 {
		return s.node.Line, s.node.Column
	}
	return s.node.Line + at.Line, s.node.margin + at.Column
}

// Within is a place in an expression, from 1.
type Within struct {
	Line, Column int
	Intro        int // the bytes at the beginning of a problem's Detail that name the place
}

func offsetOf(text string, in Within) (offset int) {
	for line := 1; line < in.Line; line++ {
		offset += strings.IndexByte(text[offset:], '\n') + 1
	}
	for column := 1; column < in.Column; column++ {
		_, n := utf8.DecodeRuneInString(text[offset:])
		offset += n
	}
	return offset
}

// find returns the place in the source of one in a node's text.
func (x *Excerpt) find(text string, in Within) Mark {
	offset := offsetOf(text, in)
	var at Mark
	for _, m := range x.Marks {
		if m.Offset <= offset {
			at = m
		}
	}
	return at.after(text[at.Offset:offset])
}

// maxSnippet is how many characters a snippet shows on each side of its place.
const maxSnippet = 100

// Place gives a problem its place in the source instead of that in the node, which has a text.
func (x *Excerpt) Place(p *Problem, text string) {
	s, at := x.source, x.find(text, p.Within)
	intro := fmt.Sprintf("line %d, column %d of the body: ", at.Line, at.Column)
	p.Line, p.Column = s.inFile(at)
	if s.node.margin > 0 || len(s.typed) > 0 {
		intro = fmt.Sprintf("column %d: ", p.Column)
	}
	p.Pointer, p.Detail, p.Within = s.path.String(), intro+p.Detail[p.Within.Intro:], Within{}
	p.Snippet = Snippet(s.lines[at.Line-1], at.Column)
}

// Snippet returns a line with a caret below a column.
func Snippet(text string, column int) string {
	line := []rune(strings.ReplaceAll(strings.TrimRight(text, "\r"), "\t", " "))
	caret := min(column-1, len(line))
	before := strings.TrimLeft(string(line[max(0, caret-maxSnippet):caret]), " ")
	return fmt.Sprintf("%s%.*s\n%*s", before, maxSnippet, string(line[caret:]), utf8.RuneCountInString(before)+1, "^")
}

// marginOf returns the indentation of a literal block, whose first line follows a line of a document.
func marginOf(block string, lines []string, after int) int {
	for i, line := range strings.Split(block, "\n") {
		if strings.TrimSpace(line) != "" && after+i < len(lines) {
			if written := strings.TrimSuffix(lines[after+i], "\r"); strings.HasSuffix(written, line) {
				return len(written) - len(line)
			}
			break
		}
	}
	return 0
}
