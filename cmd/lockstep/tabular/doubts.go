package tabular

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
)

// doubt adds a note about the first record of its kind.
func (r *Reader) doubt(kind string, line int64, text string) {
	if !slices.Contains(r.doubts, kind) {
		r.doubts = append(r.doubts, kind)
		r.notes = append(r.notes, fmt.Sprintf("Line %d: %s.", line, text)) // also beyond maxNotes
	}
}

// noteDoubts says where another reading of a record would give other values, and names its flag.
func (s *csvSource) noteDoubts(rec *Record) {
	r := s.r
	isText := func(i int) bool { return i < len(r.columns) && r.columns[i].keepsText() }
	if i := slices.IndexFunc(s.trimmed, isText); i >= 0 && !slices.Contains(r.doubts, "spaces") {
		r.doubt("spaces", rec.Line, fmt.Sprintf("spaces around unquoted text are removed, first in column %q; --keep-spaces keeps them", r.names[s.trimmed[i]]))
	}
	if s.escapes || len(r.columns) == 0 {
		return
	}
	tabs := s.separator == '\t'
	if !tabs && len(r.columns) > 1 || r.quotedHeader { // a dump of one column has no tabs
		return
	}
	for i, c := range rec.Cells {
		switch {
		case tabs && c.Kind == Quoted && r.options.Quotes == "" && isText(i) && !bytes.ContainsAny(c.Text, "\t\r\n\""):
			r.doubt("quotes", rec.Line, "the quotes around a cell are removed; if they belong to the text, use --quotes none")
		case c.Kind == Plain && r.options.Escapes == "" && !r.noEscapes && bytes.IndexByte(c.Text, '\\') >= 0 && hasEscape(c.Text):
			r.doubt("escapes", rec.Line, `backslashes stay as they are; if \n, \t and \\ are escapes, use --escapes postgres or --escapes mysql`)
		}
	}
}

var (
	errCutRow     = errors.New("the input ends without a line end, so the pipe may have broken inside this row; if the row is complete, add --whole-input")
	errJoinedRows = errors.New("quotes join this line and the next, although each has all its cells; " +
		"use --quotes none for separate rows, or --quotes double for one")
)

// checkWhole returns an error if a row may be only a part of one, or may be several.
func (s *csvSource) checkWhole(rec *Record, ended bool) error {
	r := s.r
	mayBreakOff := r.options.Piped && !r.options.WholeInput && !r.compressed
	mayLackQuoting := r.options.Quotes == "" && s.quotes == doubled && !s.escapes && s.separator != ',' && s.separator != ';'
	switch {
	case len(r.columns) == 0: // the header
		return nil
	case !ended && mayBreakOff:
		return errCutRow
	case mayLackQuoting && s.linesLookLikeRows(rec.raw):
		return errJoinedRows
	}
	return nil
}

// linesLookLikeRows reports whether a record has several lines, each with a cell for every column.
func (s *csvSource) linesLookLikeRows(raw []byte) bool {
	line, rest := cutLine(raw)
	if rest == nil {
		return false
	}
	for ; len(line)+len(rest) > 0; line, rest = cutLine(rest) {
		if len(line) > 0 && bytes.Count(line, []byte{s.separator}) != len(s.r.columns)-1 {
			return false
		}
	}
	return true
}
