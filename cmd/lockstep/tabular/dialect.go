package tabular

import (
	"bytes"
	"cmp"
	"regexp"
	"slices"
)

// dialect says how separated values are written.
type dialect struct {
	separator byte
	quotes    quoting
	escapes   bool // a backslash starts an escape, as in PostgreSQL and MySQL
	binary    bool // as in MySQL: bytes are written as they are, and \0 is a zero byte
	crlf      bool // with escapes: a CR before the LF is no part of the last value
	spaces    bool // unquoted cells keep their spaces
	nulls     []string
}

// quoting says how a quote is written inside a quoted cell. Its values are those of --quotes.
type quoting string

const (
	doubled     quoting = "double"
	backslashed quoting = "backslash"
	unquoted    quoting = "none"
)

// dialect returns what the options say, without any detection.
func (o *Options) dialect(separator byte) dialect {
	d := dialect{separator: separator, quotes: doubled, spaces: o.KeepSpaces, nulls: slices.Clip(o.Null)}
	if o.hasEscapes() {
		d.quotes, d.escapes, d.binary, d.crlf = unquoted, true, o.Escapes == "mysql", true
	}
	d.quotes = cmp.Or(quoting(o.Quotes), d.quotes)
	return d
}

func (o *Options) hasEscapes() bool { return o.Escapes != "" && o.Escapes != "none" }

// detects reports whether the input may decide about quotes and escapes.
func (o *Options) detects() bool { return o.Quotes == "" && o.Escapes == "" }

func (d dialect) with(q quoting) dialect {
	d.quotes = q
	return d
}

func (d dialect) withEscapes() dialect {
	d.quotes, d.escapes = unquoted, true
	return d
}

func (d *dialect) isNull(text []byte) bool {
	return slices.ContainsFunc(d.nulls, func(marker string) bool { return marker == string(text) })
}

// sample is the start of the rows.
type sample struct {
	text  []byte
	whole bool // nothing follows it
	rows  int  // how many rows to look at
}

// survey describes a sample in one dialect.
type survey struct {
	rows, width int // width is the most common number of cells
	flaws       int // rows that are malformed or have another width
}

// fits reports whether all rows are well formed and have a width. 0 stands for any width.
func (v survey) fits(width int) bool {
	return v.rows > 0 && v.flaws == 0 && (width == 0 || v.width == width)
}

// survey parses the sample, and visits each row that isn't blank.
func (s sample) survey(d dialect, visit func([]Cell)) (v survey) {
	source, widths := csvSource{dialect: d}, map[int]int{}
	var rec Record
	for rest := s.text; v.rows < s.rows; {
		n, err := source.parse(&rec, rest, s.whole)
		if err != nil {
			if err != errPartial {
				v.rows++
			}
			break
		}
		if rest = rest[n:]; len(rec.raw) == 0 {
			continue
		}
		if v.rows++; rec.Err != nil {
			continue
		}
		if widths[len(rec.Cells)]++; widths[len(rec.Cells)] > widths[v.width] {
			v.width = len(rec.Cells)
		}
		if visit != nil {
			visit(rec.Cells)
		}
	}
	v.flaws = v.rows - widths[v.width]
	return v
}

func isQuoted(c Cell) bool { return c.Kind == Quoted }

func allQuoted(cells []Cell) bool {
	return len(cells) > 0 && !slices.ContainsFunc(cells, func(c Cell) bool { return !isQuoted(c) })
}

// detectDialect leaves the usual reading only if the sample rules it out. The header is nil if there is none.
func (r *Reader) detectDialect(d *dialect, header []Cell, s sample) {
	width := max(len(header), len(r.options.Columns))
	switch {
	case !r.options.detects():
	case allQuoted(header):
		if bytes.Contains(s.text, []byte(`\"`)) && !s.survey(*d, nil).fits(0) && s.survey(d.with(backslashed), nil).fits(0) {
			d.quotes, r.detected = backslashed, true
			r.note(`\" inside quotes is read as a quote, as R writes it. --quotes changes this.`)
		}
	case d.separator == '\t' && !slices.ContainsFunc(header, isQuoted):
		b := countBackslashes(s.text)
		if r.noEscapes = b.invalid > 0 && b.nulls+b.doubled == 0; b.nulls+b.doubled > 0 && s.hasQuotedRows(*d) {
			return
		}
		// Files with a header more often come from other programs, so they need both signs.
		signs := b.nulls > 0 && b.doubled > 0 || header == nil && b.nulls+b.doubled > 0
		if signs && b.invalid+b.drives == 0 && s.survey(d.withEscapes(), nil).fits(width) {
			*d, r.detected = d.withEscapes(), true
			r.note(`The input is read as PostgreSQL and MySQL write text: \N is null, a backslash starts an escape, and quotes are text. --escapes none changes this.`)
			return
		}
		if b.nulls > 0 && b.doubled+b.others+b.drives+b.invalid == 0 && !d.isNull([]byte(`\N`)) {
			d.nulls = append(d.nulls, `\N`)
			r.note(`\N is read as null, like an empty cell. --escapes none keeps it as text, and --escapes postgres reads an empty cell as empty text.`)
		}
		if s.quotesAreText(*d, width) {
			d.quotes, r.detected = unquoted, true
			r.note("Quotes are read as text, because each line is a complete row. --quotes double changes this.")
		}
	}
}

// hasQuotedRows reports whether a row starts with a quoted cell, as the rows of appendSeparated do.
func (s sample) hasQuotedRows(d dialect) (found bool) {
	s.survey(d, func(cells []Cell) {
		i := slices.IndexFunc(cells, func(c Cell) bool { return c.Kind != Null })
		found = found || i >= 0 && isQuoted(cells[i])
	})
	return found
}

var wellQuoted = regexp.MustCompile(`^"([^"]|"")*"$`)

// quotesAreText reports whether each line is a row, and quotes would only break or merge them.
func (s sample) quotesAreText(d dialect, width int) bool {
	if bytes.IndexByte(s.text, '"') < 0 || s.whole && !endsLine(s.text) { // it may be cut inside quotes
		return false
	}
	quoting, hasText := false, map[int]bool{}
	lines := s.survey(d.with(unquoted), func(cells []Cell) {
		for i, c := range cells {
			quoting = quoting || len(c.Text) > 0 && c.Text[0] == '"' && wellQuoted.Match(c.Text)
			if !looksNumeric(c.Text) {
				hasText[i] = true
			}
		}
	})
	if quoting || !lines.fits(width) || lines.width < 2 {
		return false
	}
	// The lines of a real cell may have the right number of tabs, but hardly a number in the right place.
	rows := s.survey(d, nil)
	return !rows.fits(lines.width) || rows.rows < lines.rows && len(hasText) < lines.width
}

func endsLine(b []byte) bool { return len(b) > 0 && (b[len(b)-1] == '\n' || b[len(b)-1] == '\r') }

// R's write.table separates cells by spaces. These match its header, and its header with a row's name.
var (
	rHeader = regexp.MustCompile(`^"[^"\r\n]*"( "[^"\r\n]*")+\r?\n`)
	rTable  = regexp.MustCompile(`^"[^"\r\n]*"( "[^"\r\n]*")*\r?\n"[^"\r\n]*" ("[^"]|[-\w])`)
)

// hasRowNames reports whether the header lacks a cell for R's row names. A header that lacks its last
// name has the same width, so the quotes must be R's too. Other programs end their rows with an extra "".
func (s sample) hasRowNames(d dialect, header []Cell) bool {
	named, filled := allQuoted(header), 0
	if !named {
		return false
	}
	v := s.survey(d, func(cells []Cell) {
		last := cells[len(cells)-1]
		named = named && isQuoted(cells[0]) && last.Kind != Null
		filled += min(len(last.Text), 1)
	})
	return named && v.fits(len(header)+1) && (d.separator == ' ' || 2*filled > v.rows)
}

// findSeparator returns the separator that splits most rows of an input without a header alike.
func (r *Reader) findSeparator(s sample, separators string) byte {
	s.rows = headerLines
	best, most := byte(','), 0.0
	if len(separators) == 1 {
		return separators[0]
	}
	for _, separator := range []byte("\t;,|") { // the earlier ones are rarer inside values
		d := r.options.dialect(separator)
		readings := []dialect{d}
		if separator == '\t' && r.options.detects() {
			readings = append(readings, d.with(unquoted), d.withEscapes())
		}
		for _, d := range readings {
			split := 0 // rows with a stray quote, which suggests that the separator was inside quotes
			v := s.survey(d, func(cells []Cell) {
				if separator != '\t' && slices.ContainsFunc(cells, func(c Cell) bool { return !isQuoted(c) && bytes.ContainsRune(c.Text, '"') }) {
					split++
				}
			})
			if v.width < 2 || len(r.options.Columns) > 0 && v.width != len(r.options.Columns) {
				continue
			}
			if share := (float64(v.rows-v.flaws) - float64(split)/2) / float64(v.rows); share > most {
				best, most = separator, share
			}
		}
	}
	return best
}
