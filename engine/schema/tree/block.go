package tree

import (
	"fmt"
	"regexp"
	"strings"
)

var (
	// blockHeader matches a line that begins a block of text. Its groups have what precedes the key, or the dash.
	blockHeader = regexp.MustCompile(`^(?:( *(?:- +)*)[^\s#][^#]*: +|( *(?:- +)*)- +)[|>][-+]?\s*(?:#.*\s*)?$`)
	// bareStatement matches several words that are no key and no item.
	bareStatement = regexp.MustCompile(`^ *\w+ +[^\s:][^:]*$`)
)

func indentOf(line []byte) int { return len(line) - len(strings.TrimLeft(string(line), " ")) }

func isBlankLine(line []byte) bool { return strings.TrimSpace(string(line)) == "" }

func isCommentLine(line []byte) bool {
	text := strings.TrimSpace(string(line))
	return strings.HasPrefix(text, "#") || strings.HasPrefix(text, "//")
}

// skipLines returns the index of the next line that isn't blank and fails a test, or the number of lines.
func skipLines(lines [][]byte, i int, test func([]byte) bool) int {
	for i < len(lines) && (isBlankLine(lines[i]) || test(lines[i])) {
		i++
	}
	return i
}

// brokenBlock finds a block of text that ends before its last line, up to the line of a syntax error.
func brokenBlock(lines [][]byte, failed int) *Problem {
	for header := 0; header < failed; header++ {
		m := blockHeader.FindSubmatch(lines[header])
		if m == nil {
			continue
		}
		outer := len(m[1]) + len(m[2])
		first := skipLines(lines, header+1, isBlankLine)
		if first > failed {
			return nil
		}
		margin := max(indentOf(lines[first]), outer+1)
		end := skipLines(lines, first, func(line []byte) bool { return indentOf(line) >= margin })
		if end > failed {
			return nil
		}
		next := skipLines(lines, end, isCommentLine)
		goesOn := next < len(lines) && indentOf(lines[next]) > outer
		const unindented = "not YAML: this %s ends the block that begins in line %d; indent it like the block's other lines"
		switch {
		case goesOn && indentOf(lines[next]) < margin:
			return &Problem{Line: next + 1, Detail: fmt.Sprintf("not YAML: this line is indented less than line %d, the first of its block, "+
				"so the block ends here; indent the two equally, or indent a key like the one in line %d", first+1, header+1)}
		case goesOn:
			return &Problem{Line: end + 1, Detail: fmt.Sprintf(unindented, "comment", header+1)}
		case bareStatement.Match(lines[end]):
			return &Problem{Line: end + 1, Detail: fmt.Sprintf(unindented, "line", header+1)}
		}
		header = end - 1 // the lines of a block begin no other one
	}
	return nil
}
