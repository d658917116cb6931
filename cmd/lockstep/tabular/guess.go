package tabular

import (
	"bytes"
	"cmp"
	"encoding/json/jsontext"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"unicode/utf8"
)

// guess collects what the cells of a column have in common. It is stricter than the conversions: a
// column gets a type only if that changes none of its values.
type guess struct {
	values, bools, dates, literals, hex, clocks int64

	marks      [2]numbers // for each of decimalMarks
	spacing    spacing
	money      money
	rounded    bool // a double would change a number inside a JSON object or list
	quoted     bool // a number has quotes that it doesn't need
	zeros      bool // as in 007
	shortYears bool
	longHex    bool   // unlike the escape \x1b
	span       bool   // a clock has days or a minus, so it is no time of day
	base64     bool   // a marker such as NULL would be read as bytes
	raw        bool   // MySQL wrote bytes that aren't text
	one, ten   bool   // as in the versions 1.1 and 1.10
	plainText  bool   // the column starts with text
	stray      string // names the first value that ended a series of another type
}

// numbers describes the cells that are numbers with one decimal mark.
type numbers struct {
	count                   int64
	fraction, grouped       bool
	long                    bool // a whole number has more digits than a spreadsheet keeps
	noInt, noUint, noDouble bool
}

// spacing tells whole numbers such as 14 888 from codes and phones such as 612 345 678.
type spacing struct {
	used      bool
	irregular bool // a value has a plus sign, or lacks its spaces
	digits    int  // of the last value
	varied    bool // the values differ in length
}

func (s *spacing) add(text, number []byte, spaced bool) {
	digits := countDigits(bytes.TrimPrefix(number, []byte("-")))
	s.used = s.used || spaced
	s.irregular = s.irregular || text[0] == '+' || !spaced && digits > 3
	s.varied, s.digits = s.varied || s.digits != 0 && s.digits != digits, digits
}

func (s *spacing) mayBeCodes() bool { return s.used && (s.irregular || !s.varied) }

// A plus sign and an exponent need more signs of a number: +4930123 is a phone, and 12E3 a code.
var numberForms = [2]*regexp.Regexp{numberForm(`\.`, groupMarks[0]), numberForm(`,`, groupMarks[1])}

// groupMarks stand between thousands, for each of decimalMarks. groupSpaces do so for both.
var groupMarks = [2]string{",", "."}

const groupSpaces = " \u00a0\u202f\u2009"

var spacedForm = regexp.MustCompile(`^[-−+]?\d{1,3}([` + groupSpaces + `]\d{3})+$`)

func numberForm(mark, group string) *regexp.Regexp {
	whole := `(0|[1-9]\d*|[1-9]\d{0,2}([` + group + groupSpaces + `]\d{3})+)`
	return regexp.MustCompile(`^([-−]?` + whole + `([eE][-+]\d+)?|[-−+]?` + whole + `?` + mark + `\d+([eE][-+]?\d+)?)$`)
}

var (
	isoDate = regexp.MustCompile(`^\d{4}-\d\d-\d\d`)
	hexForm = regexp.MustCompile(`^\\x([0-9a-f]{2})*$`)
	// PostgreSQL's intervals, without months, and the timedeltas of pandas and Python.
	clockForm = regexp.MustCompile(`^(-?\d+ days?|(-?\d+ days?,? \+?)?-?\d+:[0-5]\d:[0-5]\d(\.\d{1,9})?)$`)
	usualYear = regexp.MustCompile(`(^|\D)(1[5-9]|2[01])\d\d(\D|$)`)
)

// typed returns how many values have the most frequent type other than text.
func (g *guess) typed() int64 {
	return max(g.bools, g.dates, g.hex, g.clocks, g.marks[0].count, g.marks[1].count)
}

func (g *guess) add(r *Reader, cell Cell, line int64) {
	text := bytes.TrimSpace(cell.Text)
	switch {
	case cell.Kind == Absent || cell.Kind == Null || cell.Kind == Broken:
		return
	case cell.Kind == String:
	case cell.Kind == Literal:
		g.literals++
	case r.Missing(cell) && string(text) != "none": // that is also an answer
		g.base64 = g.base64 || isOneOf(r.scalarText(cell), "null", "none")
		return
	}
	before := g.values
	g.values++
	g.money.add(r.scalarText(cell), line)
	g.raw = g.raw || r.binary && r.encoding == "utf-8" && !utf8.Valid(cell.Text)
	switch {
	case len(text) == 0:
	case cell.Kind == Literal && (text[0] == '{' || text[0] == '['):
		g.rounded = g.rounded || roundsInside(text)
	case cell.Kind != String && isOneOf(text, "true", "false"):
		g.bools++
	case cell.Kind == Literal:
		g.marks[0].add(text)
		g.marks[1].add(text)
	case cell.Kind != String && max(g.marks[0].count, g.marks[1].count) == before && g.addNumber(r, cell, text):
	case g.hex == before && !r.binary && hexForm.Match(cell.Text):
		g.hex, g.longHex = g.hex+1, g.longHex || len(text) > 4
	case g.clocks == before && clockForm.Match(text):
		g.clocks, g.span = g.clocks+1, g.span || text[0] == '-' || bytes.Contains(text, []byte("day"))
	case g.dates == before && !allDigits(text):
		if m, err := parseMoment(text); err == nil && (m.shortYear || isoDate.Match(text) || usualYear.Match(text)) {
			g.dates, g.shortYears = g.dates+1, g.shortYears || m.shortYear
		}
	}
	if g.stray == "" && g.typed() == before {
		g.stray = fmt.Sprintf("text, because of %.40q in line %d", text, line)
	}
	if before <= 1 { // text needs no explanation, unless only the first value is text
		g.plainText = g.typed() == 0 && (before == 0 || shapeOf(text) == textShape)
	}
}

func (g *guess) addNumber(r *Reader, cell Cell, text []byte) (fits bool) {
	plain := allDigits(text)
	spaced := !plain && spacedForm.Match(text)
	g.zeros = g.zeros || (plain || spaced) && len(text) > 1 && text[0] == '0'
	for i, form := range numberForms {
		if plain && text[0] != '0' || spaced || form.Match(text) {
			var buffer [40]byte
			number, ok := normalize(buffer[:0], text, ".,"[i])
			if ok {
				fits = true
				g.marks[i].add(number)
				g.spacing.add(text, number, spaced)
				g.marks[i].grouped = g.marks[i].grouped || bytes.ContainsAny(text, groupMarks[i])
			}
		}
	}
	g.quoted = g.quoted || fits && cell.Kind == Quoted && (r.format == "xlsx" || bytes.IndexByte(text, ',') < 0)
	g.one, g.ten = g.one || string(text) == "1.1", g.ten || string(text) == "1.10"
	return fits
}

// add takes a JSON number.
func (n *numbers) add(number []byte) {
	n.count++
	digits, negative := bytes.CutPrefix(number, []byte("-"))
	n.noDouble = n.noDouble || !fitsDouble(digits)
	n.long = n.long || countDigits(digits) > 15
	if !allDigits(digits) && !isWholeInR(digits) || string(number) == "-0" {
		n.fraction = true
	} else if n.noUint = n.noUint || negative; len(digits) > 18 {
		_, asInt := strconv.ParseInt(string(number), 10, 64)
		_, asUint := strconv.ParseUint(string(number), 10, 64)
		n.noInt, n.noUint = n.noInt || asInt != nil, n.noUint || asUint != nil
	}
}

// fitsDouble reports whether a double shows a JSON number's digits again. Programs also print doubles
// with more digits than they need, such as 0.10000000000000001.
func fitsDouble(number []byte) bool {
	exponent := bytes.ContainsAny(number, "eE")
	if len(number) <= 15 && !exponent {
		return true
	}
	f, err := strconv.ParseFloat(string(number), 64)
	digits := significant(number)
	if err != nil || len(digits) == 0 {
		return err == nil
	}
	return digits == significant(strconv.AppendFloat(nil, f, 'e', -1, 64)) ||
		(exponent || math.Abs(f) < 1e9) && digits == significant(strconv.AppendFloat(nil, f, 'e', len(digits)-1, 64))
}

func significant(number []byte) string {
	if e := bytes.IndexAny(number, "eE"); e >= 0 {
		number = number[:e]
	}
	return string(bytes.Trim(bytes.ReplaceAll(number, []byte("."), nil), "-0"))
}

// roundsInside reports whether a JSON value has a number that is neither an int nor a double.
func roundsInside(text []byte) bool {
	for d := jsontext.NewDecoder(bytes.NewBuffer(text)); ; {
		t, err := d.ReadToken()
		if err != nil {
			return false
		}
		if t.Kind() == '0' {
			var n numbers
			if n.add([]byte(t.String())); n.roundsInJSON() {
				return true
			}
		}
	}
}

func (n *numbers) roundsInJSON() bool { return n.noDouble && (n.fraction || n.noInt) }

// choose returns the type, and a remark if a reader would expect another. quotesMeanText says that
// the input has cells without quotes.
func (g *guess) choose(r *Reader, quotesMeanText bool) (kind, remark string) {
	const tooLong = "text, because no type of number keeps all digits"
	if g.raw {
		return "bytes", "a value isn't UTF-8; if it is text, name its encoding with --encoding"
	}
	switch g.values {
	case 0:
		return "string", "it has no values"
	case g.bools:
		return "bool", ""
	case g.hex:
		if g.longHex && !g.base64 {
			return "bytes", ""
		}
	case g.clocks:
		if !g.span {
			return "string", "text, because the values may be times of day; for durations, change the type in the output of --print-schema"
		}
		return "duration", ""
	case g.dates:
		if g.shortYears && r.options.FirstYear == 0 {
			return "string", "text, because the years have two digits; --first-year reads dates"
		}
		return "timestamp", ""
	}
	if kind, remark := g.money.choose(g.values); kind == "decimal" || kind != "" && (r.format != "json" || g.literals == 0) {
		return kind, remark
	}
	given := r.options.Decimal
	for i, n := range g.marks {
		mark := decimalMarks.values[i]
		switch {
		case n.count < g.values || given != "" && given != mark:
		case given == "" && (n.grouped && !n.fraction || i == 1 && r.separator == ','):
			if remark == "" { // they may also be lists or addresses
				remark = "text; --decimal point or --decimal comma reads numbers"
			}
		case g.quoted && quotesMeanText:
			return "string", "text, as in the input"
		case !n.fraction && g.spacing.mayBeCodes():
			return "string", "text, because the values may be codes; for numbers, change the type in the output of --print-schema"
		case g.one && g.ten && given == "":
			return "string", "text, because 1.1 and 1.10 may differ; --decimal point reads numbers"
		case r.format == "xlsx" && n.fraction: // the sheet holds doubles
			return "double", ""
		case r.format == "xlsx" && n.long:
			return "string", "text, because numbers of more than 15 digits may be rounded codes; for numbers, change the type to double in the output of --print-schema"
		case !n.fraction && !n.noInt:
			return "int", ""
		case !n.fraction && !n.noUint:
			return "uint", ""
		case n.fraction && !n.noDouble:
			return "double", ""
		default:
			return "string", tooLong
		}
	}
	switch {
	case r.format == "json" && g.literals > 0 && (g.rounded || g.marks[0].roundsInJSON()):
		return "string", tooLong
	case r.format == "json" && g.literals > 0:
		return "json", ""
	case g.zeros:
		return "string", "text, to keep leading zeros"
	}
	if g.plainText {
		return "string", remark
	}
	return "string", cmp.Or(remark, g.stray)
}
