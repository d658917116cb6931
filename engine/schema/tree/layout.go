package tree

import (
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

const (
	blanks       = " \t\n" + oddLineEnds
	quotedStyles = yaml.SingleQuotedStyle | yaml.DoubleQuotedStyle
	blockStyles  = yaml.LiteralStyle | yaml.FoldedStyle
)

// page is a document as it was typed. The library's nodes don't tell what it has dropped or joined.
type page struct {
	text   []rune
	starts []int // of the lines in text, as the library counts them
}

func newPage(src []byte) *page {
	p := &page{text: []rune(string(src)), starts: []int{0}}
	for i, r := range p.text {
		if r == '\n' || strings.ContainsRune(oddLineEnds, r) {
			p.starts = append(p.starts, i+1)
		}
	}
	return p
}

// at returns a character. Outside of the text, that is a line end.
func (p *page) at(i int) rune {
	if i < 0 || i >= len(p.text) {
		return '\n'
	}
	return p.text[i]
}

func (p *page) isBlank(i int) bool { return strings.ContainsRune(blanks, p.at(i)) }

// until returns the next position of one of some characters, or the end of the line.
func (p *page) until(i int, ends string) int {
	for p.at(i) != '\n' && !strings.ContainsRune(ends, p.at(i)) {
		i++
	}
	return i
}

func (p *page) afterSpaces(i int) int {
	for p.at(i) == ' ' || p.at(i) == '\t' {
		i++
	}
	return i
}

func (p *page) restOfLine(i int) string {
	i = min(i, len(p.text))
	return string(p.text[i:p.until(i, "")])
}

func (p *page) mark(i int) Mark {
	line, _ := slices.BinarySearch(p.starts, i+1)
	return Mark{Line: line, Column: i - p.starts[line-1] + 1}
}

// content returns where a node's content begins, after its anchor and its tag. tag is -1 if it has none.
func (p *page) content(y *yaml.Node) (i, tag int) {
	if y.Line < 1 || y.Line > len(p.starts) {
		return len(p.text), -1
	}
	i, tag = p.starts[y.Line-1]+y.Column-1, -1
	for anchored := y.Anchor != ""; ; {
		switch {
		case p.at(i) == '!' && tag < 0:
			tag, i = i, p.until(i, blanks)
		case p.at(i) == '&' && anchored:
			anchored, i = false, i+1+len(y.Anchor)
		default:
			return i, tag
		}
		for i < len(p.text) && (p.isBlank(i) || p.at(i) == '#') {
			if p.at(i) == '#' {
				i = p.until(i, "")
			}
			i++
		}
	}
}

// follow finds the value of a scalar whose content begins at i. It returns where each typed line begins in
// the value, and the position after its last character. YAML changes only white space and escapes, so the
// other characters correspond one to one.
func (p *page) follow(y *yaml.Node, i int) (lines []Mark, end int) {
	if y.Style&blockStyles != 0 {
		i = p.until(i, "")
	} else if y.Style&quotedStyles != 0 {
		i++
	}
	beginsLine := true
	for offset, want := range y.Value {
		for found := strings.ContainsRune(blanks, want); !found && i < len(p.text); {
			r, size := p.character(y.Style, i)
			found = !strings.ContainsRune(blanks, r)
			if found && beginsLine {
				at := p.mark(i)
				lines = append(lines, Mark{offset, at.Line, at.Column})
			}
			beginsLine = p.at(i) == '\n' || beginsLine && !found
			i += size
		}
	}
	return lines, i
}

// character reads a character or an escape. The result tells only whether that is blank.
func (p *page) character(style yaml.Style, i int) (r rune, size int) {
	switch r = p.at(i); {
	case r == '\'' && style&yaml.SingleQuotedStyle != 0:
		return r, 2
	case r != '\\' || style&yaml.DoubleQuotedStyle == 0:
		return r, 1
	case strings.ContainsRune("ntNLP"+blanks, p.at(i+1)):
		return ' ', 2
	case strings.ContainsRune("xuU", p.at(i+1)):
		escape := p.text[i:min(i+len(`\U00000000`), len(p.text))]
		r, _, rest, _ := strconv.UnquoteChar(string(escape), '"') // the library has accepted it
		return r, len(escape) - utf8.RuneCountInString(rest)
	}
	return r, 2
}

// typing is what a scalar's value doesn't tell.
type typing struct {
	lines []Mark // where each typed line begins in the value; nil for one line that is no block
	doubt *Problem
}

// isJoined reports whether YAML has made a typed line the continuation of the one before.
func isJoined(value string, line Mark) bool {
	before := strings.TrimRight(value[:line.Offset], " \t")
	return before != "" && !strings.HasSuffix(before, "\n")
}

// lineAt returns the typed line that has an offset in the value. There must be one line at least.
func lineAt(lines []Mark, offset int) Mark {
	i, _ := slices.BinarySearchFunc(lines, offset+1, func(m Mark, offset int) int { return m.Offset - offset })
	return lines[max(i-1, 0)]
}
