package tabular

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"
	"strings"
)

// The escapes that PostgreSQL's COPY and MySQL's INTO OUTFILE write, and what they stand for. MySQL
// also puts a backslash before a separator, a line end or a quote.
const (
	escapeLetters = `\bfnrtv0` + "\t\n\""
	escapeValues  = "\\\b\f\n\r\t\v\x00" + "\t\n\""
)

// parseEscaped is parse for a dialect with escapes. An empty cell is empty text, and only LF ends a row.
func (s *csvSource) parseEscaped(rec *Record, b []byte, atEOF bool) (int, error) {
	for i := 0; ; i++ {
		from, start := i, len(s.unquoted)
		quoted := s.quotes != unquoted && i < len(b) && b[i] == '"'
		open := quoted
		if quoted {
			i++
		}
		for ; i < len(b) && (open || b[i] != s.separator && !s.endsRow(b[i:])); i++ {
			c := b[i]
			switch {
			case c == '\\':
				if i++; i == len(b) && atEOF {
					return 0, errCutEscape
				} else if i == len(b) {
					return 0, errPartial
				}
				if j := strings.IndexByte(escapeLetters, b[i]); j >= 0 && !s.isOctal(b[i:]) {
					c = escapeValues[j]
				} else if c = b[i]; c != s.separator {
					s.unquoted = append(s.unquoted, '\\')
					if whole := i == from+1 && (i+1 == len(b) || b[i+1] == s.separator || s.endsRow(b[i+1:])); !whole || c != 'N' && c != '.' {
						rec.Err = cmp.Or(rec.Err, fmt.Errorf(`cell %d has the unknown escape %#q; write a backslash as \\, or choose other --escapes`, len(rec.Cells)+1, b[i-1:i+1]))
					}
				}
			case c == '"' && open && s.quotes == doubled && i+1 < len(b) && b[i+1] == '"':
				i++
			case c == '"' && open:
				open = false
				continue
			}
			s.unquoted = append(s.unquoted, c)
		}
		if i == len(b) && !atEOF {
			return 0, errPartial
		} else if open {
			return 0, errUnclosed
		}
		cell := Cell{s.unquoted[start:], Plain}
		if raw := b[from:i]; string(raw) == `\N` || s.isNull(raw) {
			cell, rec.nulled = Cell{Kind: Null}, rec.nulled || len(raw) > 0
		} else if quoted || len(raw) == 0 {
			cell.Kind = Quoted
		}
		rec.add(cell)
		if i == len(b) || b[i] != s.separator {
			if rec.raw = b[:i]; string(rec.raw) == `\.` { // PostgreSQL's end of the data
				rec.raw, rec.Cells = nil, rec.Cells[:0]
			}
			return endOfRecord(b, i), nil
		}
	}
}

func (s *csvSource) endsRow(b []byte) bool {
	return b[0] == '\n' || s.crlf && b[0] == '\r' && len(b) > 1 && b[1] == '\n'
}

// isOctal reports whether an escape is one such as \012, which PostgreSQL reads but never writes.
// MySQL means a zero byte and two digits.
func (s *csvSource) isOctal(b []byte) bool {
	return !s.binary && b[0] == '0' && len(b) > 1 && isDigit(b[1])
}

// backslashes counts the uses of backslashes in tab-separated text.
type backslashes struct {
	nulls   int // \N as a whole cell
	doubled int // \\ where a Windows path wouldn't have it
	others  int // escapes that may as well be text
	drives  int // as in C:\new, which may also be Q: and a line end
	invalid int // no database wrote these
}

var (
	driveLetter = regexp.MustCompile(`(^|[^\w\\])[A-Za-z]:$`)
	hexCell     = regexp.MustCompile(`^x[0-9a-f]*([\t\r\n]|$)`)
)

func countBackslashes(text []byte) (n backslashes) {
	isBorder := func(i int) bool { return i < 0 || i >= len(text) || strings.IndexByte("\t\r\n", text[i]) >= 0 }
	for i := 0; ; i += 2 {
		skip := bytes.IndexByte(text[i:], '\\')
		if i += skip; skip < 0 || i+1 == len(text) {
			return n
		}
		switch c := text[i+1]; {
		case c == 'N' && isBorder(i-1) && isBorder(i+2):
			n.nulls++
		case c == '\\' && (!isBorder(i-1) || hexCell.Match(text[i+2:])):
			n.doubled++
		case c == '.' && isBorder(i-1) && isBorder(i+2):
		case c == '"', strings.IndexByte(escapeLetters, c) < 0:
			n.invalid++
		case driveLetter.Match(text[max(0, i-3):i]):
			n.drives++
		default:
			n.others++
		}
	}
}

// hasEscape reports whether text would change if it were read with escapes.
func hasEscape(text []byte) bool {
	n := countBackslashes(text)
	return n.doubled+n.others+n.drives > 0 || bytes.HasSuffix(text, []byte(`\`))
}
