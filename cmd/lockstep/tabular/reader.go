package tabular

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

// The look-ahead ends at the first of these limits.
const (
	aheadRecords = 10000
	aheadBytes   = 16 << 20
)

const maxNotes = 1000

// source reads the records of one format.
type source interface{ next(*Record) error }

// Reader streams records. Only BytesRead may be called concurrently.
type Reader struct {
	options Options
	zone    *time.Location
	file    *window // the input
	text    *window // after decompression and decoding
	release func()
	source  source

	format     string // csv, json or xlsx
	compressed bool
	encoding   string
	marked     bool // AppendHeader writes a byte order mark
	lineEnd    string
	header     []byte
	padded     bool // most records have more cells than the header
	names      []string
	columns    []*column

	dialect
	detected     bool // the quotes or escapes aren't those of the options
	noEscapes    bool // the input has backslashes that can't be escapes, and no sign of a dump
	quotedHeader bool
	fromR        bool // the header is written as R does
	headerLine   int64
	skipped      []Record // the lines above the header, without cells
	rowRole      rowRole  // of the first row, if no option says what it is
	doubts       []string // the kinds that have a note
	totals       totals

	ahead     []Record
	streaming bool // the look-ahead is over
	record    Record
	err       error // follows the records in ahead
	notes     []string
	noted     map[string]bool
	position  atomic.Int64
}

// Open reads the header and looks ahead at the first records. XLSX is held in memory, unless the input
// is an io.ReaderAt and io.Seeker.
func Open(in io.Reader, o Options) (*Reader, error) {
	w := &window{in: in}
	r := &Reader{options: o, file: w, text: w, release: func() {}, rowRole: isHeader, lineEnd: "\n", encoding: "utf-8", noted: map[string]bool{}}
	if err := r.checkOptions(); err != nil {
		return nil, err
	}
	if err := r.open(); err != nil {
		r.release()
		return nil, err
	}
	r.lookAhead()
	return r, nil
}

func (r *Reader) checkOptions() (err error) {
	o := &r.options
	for _, f := range [][3]string{
		{"--format", o.Format, "csv, tsv, jsonl, ndjson, json, xlsx"},
		{"--date-order", o.DateOrder, "dmy, mdy, ymd"},
		{"--decimal", o.Decimal, "point, comma"},
		{"--quotes", o.Quotes, "double, backslash, none"},
		{"--escapes", o.Escapes, "postgres, mysql, none"},
		{"--totals", o.Totals, "skip, keep"},
		{"--hidden", o.Hidden, "skip, keep"},
		{"--merged", o.Merged, "fill, first"},
	} {
		if f[1] != "" && !slices.Contains(strings.Split(f[2], ", "), f[1]) {
			return fmt.Errorf("unknown %s %q; use one of %s", f[0], f[1], f[2])
		}
	}
	if !slices.Contains([]string{"", "yes", "no", "short"}, o.Header) && o.headerLine() == 0 {
		return fmt.Errorf("unknown --header %q; use one of yes, no, short, or the number of its line, from 1", o.Header)
	}
	if len(o.Columns) > 0 && o.Header != "no" {
		return errors.New("--columns names the columns of an input without a header: add --header no, or rename columns with --map")
	} else if len(o.Columns) > MaxColumns {
		return errTooWide
	}
	if o.FirstYear != 0 && (o.FirstYear < 100 || o.FirstYear > 9900) {
		return fmt.Errorf("--first-year %d must be a full year, such as 1950", o.FirstYear)
	}
	if o.Escapes == "mysql" { // raw bytes may be zero
		o.Encoding = cmp.Or(o.Encoding, "utf-8")
	}
	if o.Separator == "tab" || o.Separator == `\t` || o.Separator == "" && (o.Format == "tsv" || o.hasEscapes()) {
		o.Separator = "\t"
	}
	if len(o.Separator) > 1 || strings.ContainsAny(o.Separator, "\"\r\n") {
		return fmt.Errorf("--separator %q must be tab, or one ASCII character other than a quote", o.Separator)
	}
	r.zone, err = loadZone(o.TimeZone)
	return err
}

func (r *Reader) open() error {
	if err := r.decompress(); err != nil {
		return err
	}
	format := r.options.Format
	r.compressed = r.text != r.file
	if r.text.hasPrefix("PK\x03\x04") || format == "xlsx" {
		if cmp.Or(format, "xlsx") != "xlsx" {
			return fmt.Errorf("the input is XLSX or another ZIP archive; remove --format %s", format)
		}
		r.noteUnused("XLSX", r.options.Header == "short")
		return r.openXLSX()
	}
	if r.options.Hidden != "" || r.options.Merged != "" {
		r.note("--hidden and --merged have no effect, because the input is no spreadsheet.")
	}
	if err := r.decode(); err != nil {
		return err
	}
	sample := r.text.peek(sampleBytes)
	if len(sample) < sampleBytes && !r.text.atEOF() { // a partial sample could lead to other decisions
		r.text.take(len(sample))
		return r.text.locate(r.text.err)
	}
	name := strings.TrimSuffix(strings.TrimSuffix(strings.ToLower(r.options.Name), ".gz"), ".zst")
	hint := cmp.Or(format, strings.TrimPrefix(filepath.Ext(name), "."))
	lines := hint == "jsonl" || hint == "ndjson"
	switch {
	case len(bytes.TrimSpace(sample)) == 0 && !lines:
		return errors.New("the input is empty")
	case lines, hint == "json", format == "" && r.options.Header != "no" && startsLikeJSON(sample):
		r.noteUnused("JSON", r.options.Header != "")
		return r.openJSON(sample, lines)
	case format == "" && startsLikeSQL(sample):
		return errSQL
	}
	return r.openCSV(sample)
}

// noteUnused names the given options that only separated values have.
func (r *Reader) noteUnused(format string, header bool) {
	o := &r.options
	for _, f := range []struct {
		name  string
		given bool
	}{{"--header", header}, {"--quotes", o.Quotes != ""}, {"--escapes", o.Escapes != ""}, {"--null", len(o.Null) > 0}, {"--keep-spaces", o.KeepSpaces}} {
		if f.given {
			r.note("%s has no effect, because the input is %s.", f.name, format)
		}
	}
}

// lookAhead lets the first records decide how each column is read.
func (r *Reader) lookAhead() {
	wide, short := 0, 0
	for size := 0; len(r.ahead) < aheadRecords && size < aheadBytes && r.read(); {
		r.ahead = append(r.ahead, r.record.clone())
		size += r.record.size()
		if cells := r.record.Cells; len(cells) > len(r.names) {
			if wide++; len(cells) == len(r.names)+1 && len(cells[len(r.names)].Text) > 0 {
				short++
			}
		}
	}
	// If most extra cells have values, a row with an empty one is probably shifted like the others.
	shifted := r.format == "csv" && 2*short > len(r.ahead)
	if r.padded = 2*wide > len(r.ahead) && !shifted; r.padded {
		r.note("Most rows have more cells than the header. The extra cells are ignored if they are empty.")
	}
	if r.format != "json" {
		if r.options.Header == "" {
			r.rowRole = judge(r.names, r.ahead)
		}
		if r.rowRole == isData {
			r.note("The header looks like a row of data, and isn't imported. If the input has no header, use --header no.")
		} else if r.options.Header == "" && (shifted || r.padded && r.quotedHeader) {
			r.note("If the header has no cell for the first column, as R writes it, use --header short.")
		}
		r.nameColumns()
	}
	r.streaming = true
	for i := range r.ahead {
		r.fit(&r.ahead[i])
		r.observe(&r.ahead[i])
	}
	for _, c := range r.columns {
		c.decide()
	}
	// A trial conversion makes the notes available before the first row is written.
	var scratch []byte
	for i := range r.ahead {
		if rec := &r.ahead[i]; rec.Err == nil {
			for j, c := range r.columns {
				if c.kind != "" {
					scratch, _ = r.AppendJSON(scratch[:0], rec, j)
				}
			}
		}
	}
}

// size estimates the memory of a clone.
func (rec *Record) size() int { return 2*len(rec.raw) + 32*len(rec.Cells) }

func (rec *Record) clone() Record {
	c := *rec
	c.raw, c.Cells = bytes.Clone(rec.raw), slices.Clone(rec.Cells)
	for i := range c.Cells {
		c.Cells[i].Text = bytes.Clone(c.Cells[i].Text)
	}
	return c
}

// read fills r.record with the next record that isn't empty, or sets r.err.
func (r *Reader) read() bool {
	for r.err == nil {
		r.record = Record{Cells: r.record.Cells[:0]}
		r.err = r.source.next(&r.record)
		if r.err == nil && !r.isEmpty(&r.record) && r.admits(&r.record) {
			return true
		}
	}
	return false
}

// isEmpty reports whether a record has no values. "" is a value, unless it is also in a column that
// isn't text: then the file just quotes every cell.
func (r *Reader) isEmpty(rec *Record) bool {
	if rec.Err != nil || rec.nulled || r.format == "json" {
		return false
	}
	quoted, needless := false, false
	for i, c := range rec.Cells {
		if len(c.Text) > 0 {
			return false
		}
		if c.Kind == Quoted {
			quoted = true
			needless = needless || i >= len(r.columns) || !r.columns[i].isText()
		}
	}
	return !quoted || needless
}

// fit gives a record one cell for each column, or an error.
func (r *Reader) fit(rec *Record) {
	have, want := len(rec.Cells), len(r.names)
	if rec.Err != nil {
		return
	}
	missing := Cell{Kind: Absent}
	if r.format != "json" {
		missing.Kind = Null
		// An extra cell is suspect even if it is empty: a separator in a value shifts the later cells.
		ragged := r.format == "csv" && (have > want && !r.padded || have < want && r.names[have] != "")
		for i, c := range rec.Cells {
			if rec.Err = r.checkNamed(i, c.Text); rec.Err != nil {
				break
			}
		}
		if ragged && r.options.Header == "no" {
			rec.Err = fmt.Errorf("there are %d columns, but this row has %d cells; check its separators and quotes", want, have)
		} else if ragged {
			rec.Err = fmt.Errorf("the header has %d cells, but this row has %d; check its separators and quotes", want, have)
		}
		if rec.Err != nil {
			return
		}
	}
	for len(rec.Cells) < want {
		rec.Cells = append(rec.Cells, missing)
	}
	rec.Cells = rec.Cells[:want]
}

// Columns returns the names in the header. A column without a name gets its PlaceName if it has values
// and Options.Type knows that name. Otherwise it may stay "", and is left out. In JSON, Next appends names when it first sees them.
func (r *Reader) Columns() []string { return r.names }

// Next returns the next record that isn't empty, or io.EOF. Any other error is final and names the line.
func (r *Reader) Next() (*Record, error) {
	rec := &r.record
	if len(r.ahead) > 0 {
		rec, r.ahead = &r.ahead[0], r.ahead[1:]
	} else {
		r.ahead = nil
		if !r.read() {
			return nil, r.err
		}
		r.fit(rec)
		r.observe(rec)
	}
	at := rec.end
	if r.text != r.file {
		at = int64(float64(at) / float64(r.text.read) * float64(r.file.offset()))
	}
	r.position.Store(max(at, r.position.Load()))
	return rec, nil
}

// Notes returns what was inferred since the last call. Open, Next and AppendJSON add notes.
func (r *Reader) Notes() []string {
	notes := r.notes
	r.notes = nil
	return notes
}

func (r *Reader) note(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !r.noted[text] && len(r.noted) < maxNotes {
		r.noted[text] = true
		if r.notes = append(r.notes, text); len(r.noted) == maxNotes {
			r.notes = append(r.notes, "There are too many notes, so further ones about columns are left out.")
		}
	}
}

// BytesRead estimates how many bytes of the input the returned records took, before decompression.
func (r *Reader) BytesRead() int64 { return r.position.Load() }

// AppendHeader appends the start of a file for AppendRecord.
func (r *Reader) AppendHeader(dst []byte) []byte {
	if r.marked {
		dst = append(dst, byteOrderMark...)
	}
	if r.format == "json" {
		return dst
	}
	if dst = append(dst, r.header...); r.options.Header == "no" {
		return dst
	}
	return append(dst, r.lineEnd...)
}

// Complete reports whether Columns has all names already.
func (r *Reader) Complete() bool { return r.format != "json" }

// AppendRecord appends a record in the input's dialect, with a line end, so that it can be fixed and
// read again. It writes UTF-8. JSON becomes JSON Lines, and XLSX becomes CSV. It is cheap.
func (r *Reader) AppendRecord(dst []byte, rec *Record) []byte {
	if r.format != "json" {
		return append(r.appendSeparated(dst, rec), r.lineEnd...)
	}
	for rest := rec.raw; len(rest) > 0; {
		var line []byte
		line, rest = cutLine(rest)
		if dst = append(dst, bytes.TrimSpace(line)...); len(rest) > 0 {
			dst = append(dst, ' ')
		}
	}
	return append(dst, '\n')
}

// AppendOriginal is like AppendRecord, but never changes quotes or escapes.
func (r *Reader) AppendOriginal(dst []byte, rec *Record) []byte {
	if r.format == "json" {
		return r.AppendRecord(dst, rec)
	}
	return append(append(dst, rec.raw...), r.lineEnd...)
}

// Close releases the reader's resources. It doesn't close the input.
func (r *Reader) Close() error {
	r.release()
	return nil
}
