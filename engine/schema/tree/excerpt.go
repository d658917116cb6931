package tree

import (
	"fmt"
	"strings"
	"unicode/utf8"
)

// Source is a text within a document that is parsed to nodes of its own, such as the body of a procedure.
type Source struct {
	node  *Node
	path  *Path
	lines []string
}

// SourceOf returns the source of a String.
func SourceOf(at Cursor) *Source {
	return &Source{node: at.Node, path: at.Path, lines: strings.Split(at.Node.Text, "\n")}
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

// find returns the place in the source of one in a node's text.
func (x *Excerpt) find(text string, in Within) Mark {
	offset := 0
	for line := 1; line < in.Line; line++ {
		offset += strings.IndexByte(text[offset:], '\n') + 1
	}
	for column := 1; column < in.Column; column++ {
		_, n := utf8.DecodeRuneInString(text[offset:])
		offset += n
	}
	var at Mark
	for _, m := range x.Marks {
		if m.Offset <= offset {
			at = m
		}
	}
	for _, r := range text[at.Offset:offset] {
		if at.Column++; r == '\n' {
			at.Line, at.Column = at.Line+1, 1
		}
	}
	return at
}

// maxSnippet is how many characters a snippet shows on each side of its place.
const maxSnippet = 100

// Place gives a problem its place in the source instead of that in the node, which has a text.
func (x *Excerpt) Place(p *Problem, text string) {
	s, at := x.source, x.find(text, p.Within)
	intro := fmt.Sprintf("line %d, column %d of the body: ", at.Line, at.Column)
	if p.Line, p.Column = s.inFile(at); s.node.margin > 0 {
		intro = fmt.Sprintf("column %d: ", p.Column)
	}
	p.Pointer, p.Detail, p.Within = s.path.String(), intro+p.Detail[p.Within.Intro:], Within{}
	line := []rune(strings.ReplaceAll(strings.TrimRight(s.lines[at.Line-1], "\r"), "\t", " "))
	caret := min(at.Column-1, len(line))
	before := strings.TrimLeft(string(line[max(0, caret-maxSnippet):caret]), " ")
	p.Snippet = fmt.Sprintf("%s%.*s\n%*s", before, maxSnippet, string(line[caret:]), utf8.RuneCountInString(before)+1, "^")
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
