package tabular

import (
	"bytes"
	"fmt"
	"strconv"
	"unicode/utf8"
)

// headerLines is how far down the header may be.
const headerLines = 100

// headerLine returns the line that --header names, or 0.
func (o *Options) headerLine() int64 {
	if n, err := strconv.ParseInt(o.Header, 10, 32); err == nil && n > 0 {
		return n
	}
	return 0
}

// mayBeHeader reports whether the options allow the header in a line.
func (o *Options) mayBeHeader(line int64) bool { return o.headerLine() == 0 || o.headerLine() == line }

func (o *Options) errHeaderLine() error {
	return fmt.Errorf("--header %s: the start of the input has no such line with names; give the number of the header's line, from 1", o.Header)
}

// headerRank says how much a row looks like the header.
type headerRank struct{ known, filled int }

func (r *Reader) rank(cells []Cell) (rank headerRank) {
	seen := map[string]bool{"": true}
	for _, c := range cells {
		if name := r.headerName(c); !seen[name] {
			seen[name] = true
			rank.filled++
			if r.options.Type(name) != "" {
				rank.known++
			}
		}
	}
	return rank
}

// beats compares a row with an earlier one. A single cell is more likely a title.
func (a headerRank) beats(b headerRank) bool {
	return a.known > b.known || a.known == b.known && min(a.filled, 2) > min(b.filled, 2)
}

func (a headerRank) certain() bool { return a.known > 1 && a.known == a.filled }

func (r *Reader) headerName(c Cell) string { return string(bytes.TrimSpace(r.unescape(c.Text))) }

func (r *Reader) setHeader(rec *Record) error {
	if !r.options.mayBeHeader(rec.Line) {
		return r.options.errHeaderLine()
	}
	if rec.Err != nil {
		return fmt.Errorf("line %d: %w. If this line is no header, add --header no", rec.Line, rec.Err)
	}
	if !utf8.Valid(rec.raw) {
		return fmt.Errorf("line %d: the header isn't valid UTF-8; %s", rec.Line, encodingAdvice)
	}
	r.header, r.headerLine = append(r.header, rec.raw...), rec.Line
	for _, c := range rec.Cells {
		r.addColumn(r.headerName(c))
	}
	if rec.Line > 1 {
		r.note("The header is in line %d. The lines above it are skipped.", rec.Line)
	}
	return nil
}
