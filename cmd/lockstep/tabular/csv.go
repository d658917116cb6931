package tabular

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"

	"lockstep/router/csvfield"
)

var (
	errPartial  = errors.New("the record continues")
	errUnclosed = errors.New(`a quote in this row is never closed properly; write a quote inside a quoted cell as ""`)
	errTooWide  = fmt.Errorf("there are more than %d columns", MaxColumns)
)

// csvSource reads separated values. encoding/csv doesn't fit: it changes CR LF inside quotes, and it
// doesn't say whether a cell was quoted.
type csvSource struct {
	w         *window
	separator byte
	unquoted  []byte // holds the cells that had doubled quotes
}

func (r *Reader) openCSV(sample []byte) error {
	if r.options.Sheet != "" {
		r.note("--sheet has no effect, because the input is CSV.")
	}
	given := r.options.Separator
	first, rest := cutLine(sample)
	if s := bytes.Trim(first, `" `); len(s) >= 5 && bytes.EqualFold(s[:4], []byte("sep=")) && len(bytes.Trim(s[4:], string(s[4:5]))) == 0 {
		given = cmp.Or(given, string(s[4:5]))
		r.header = bytes.Clone(r.text.take(len(sample) - len(rest)))
		sample = rest
	}
	at, separator := r.findHeader(sample, cmp.Or(given, ",;\t|"))
	r.text.take(at)
	if separator != ',' && given == "" {
		r.note("Cells are separated by %s.", strings.Replace(fmt.Sprintf("%q", string(separator)), `"\t"`, "tabs", 1))
	}
	if line, rest := cutLine(sample[at:]); rest != nil {
		r.lineEnd = string(sample[at+len(line) : len(sample)-len(rest)])
	}
	r.format, r.separator, r.source = "csv", separator, &csvSource{w: r.text, separator: separator}
	var header Record
	if err := r.source.next(&header); err == io.EOF {
		return errors.New("the input has no header")
	} else if err != nil {
		return err
	}
	return r.setHeader(&header)
}

// findHeader tries every separator at the start of every line, because a title needn't be valid CSV.
func (r *Reader) findHeader(sample []byte, separators string) (at int, separator byte) {
	var best headerRank
	separator = separators[0]
	for n, rest := 0, sample; n < headerLines && len(rest) > 0 && !best.certain(); n++ {
		here := len(sample) - len(rest)
		for _, candidate := range []byte(separators) {
			var rec Record
			if _, err := (&csvSource{separator: candidate}).parse(&rec, rest, true); err != nil {
				continue
			}
			if rank := r.rank(rec.Cells); rank.beats(best) || here == at && rank.known == best.known && rank.filled > best.filled {
				best, at, separator = rank, here, candidate
			}
		}
		_, rest = cutLine(rest)
	}
	return at, separator
}

func (s *csvSource) next(rec *Record) error {
	for {
		n, err := s.parse(rec, s.w.data, s.w.atEOF())
		if err == nil {
			rec.Line = s.w.lines + 1
			s.w.take(n)
			rec.end = s.w.offset()
			return nil
		}
		if err == errPartial {
			err = s.w.more()
		}
		if err != nil {
			return s.w.locate(err)
		}
	}
}

// parse reads the record at the start of b, and returns its length with the line end.
func (s *csvSource) parse(rec *Record, b []byte, atEOF bool) (int, error) {
	if len(b) == 0 || string(b) == "\x1a" { // DOS programs end a file with Ctrl-Z
		return 0, errPartial
	}
	rec.Cells, rec.Err, s.unquoted = rec.Cells[:0], nil, s.unquoted[:0]
	for i, sep := 0, s.separator; ; i++ {
		for i < len(b) && (b[i] == ' ' || b[i] == '\t') && b[i] != sep {
			i++
		}
		cell := Cell{Kind: Null}
		if i < len(b) && b[i] == '"' {
			text, n := s.unquote(b[i:])
			if n == 0 && atEOF {
				return 0, errUnclosed
			} else if n == 0 {
				return 0, errPartial
			}
			cell, i = Cell{text, Quoted}, i+n
		}
		from := i
		for i < len(b) && b[i] != sep && b[i] != '\n' && b[i] != '\r' {
			i++
		}
		if !atEOF && (i == len(b) || i == len(b)-1 && b[i] == '\r') {
			return 0, errPartial
		}
		switch text := bytes.TrimSpace(b[from:i]); {
		case len(text) == 0:
		case cell.Kind == Null:
			cell = Cell{text, Plain}
		case countLines(cell.Text) > 0: // the cell may have swallowed rows
			return 0, errUnclosed
		default:
			rec.Err = fmt.Errorf(`cell %d continues after its closing quote; write a quote inside a quoted cell as ""`, len(rec.Cells)+1)
		}
		if len(rec.Cells) < MaxColumns {
			rec.Cells = append(rec.Cells, cell)
		} else {
			rec.Err = errTooWide
		}
		if i == len(b) || b[i] != sep {
			rec.raw = b[:i]
			if i+1 < len(b) && b[i] == '\r' && b[i+1] == '\n' {
				i++
			}
			return min(i+1, len(b)), nil
		}
	}
}

// unquote returns the quoted text at the start of b and its length in b, or 0 if it isn't closed.
func (s *csvSource) unquote(b []byte) ([]byte, int) {
	start := len(s.unquoted)
	for from := 1; ; {
		i := from + bytes.IndexByte(b[from:], '"')
		switch {
		case i < from:
			return nil, 0
		case i+1 < len(b) && b[i+1] == '"':
			s.unquoted, from = append(s.unquoted, b[from:i+1]...), i+2
		case from == 1:
			return b[1:i], i + 1
		default:
			s.unquoted = append(s.unquoted, b[from:i]...)
			return s.unquoted[start:], i + 1
		}
	}
}

// unescape removes the ' that keeps a spreadsheet from running a CSV cell as a formula.
func (r *Reader) unescape(text []byte) []byte {
	if len(text) > 1 && text[0] == '\'' && !r.options.Raw && r.format != "json" && r.format != "xlsx" && csvfield.IsFormula(text) {
		return text[1:]
	}
	return text
}

// appendCSV writes a spreadsheet's row as CSV that is read as the same values.
func (r *Reader) appendCSV(dst []byte, cells []Cell) []byte {
	for i := range max(len(cells), len(r.names)) {
		if i > 0 {
			dst = append(dst, ',')
		}
		if i >= len(cells) {
			continue
		}
		if cells[i].Kind != Quoted {
			dst = append(dst, cells[i].Text...)
			continue
		}
		if dst = append(dst, '"'); !r.options.Raw && csvfield.IsFormula(cells[i].Text) {
			dst = append(dst, '\'')
		}
		dst = append(append(dst, bytes.ReplaceAll(cells[i].Text, []byte(`"`), []byte(`""`))...), '"')
	}
	return dst
}
