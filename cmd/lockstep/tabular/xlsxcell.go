package tabular

import (
	"bytes"
	"fmt"
	"math"
	"strconv"
	"time"
	"unicode/utf16"
	"unicode/utf8"

	"lockstep/engine/value"
)

func (b *workbook) loadFormats(name string) error {
	if name == "" {
		return nil
	}
	type format struct {
		ID   int    `xml:"numFmtId,attr"`
		Code string `xml:"formatCode,attr"`
	}
	var styles struct {
		Formats []format `xml:"numFmts>numFmt"`
		Cells   []format `xml:"cellXfs>xf"`
	}
	err := b.unmarshal(name, &styles)
	codes := map[int]string{}
	for _, f := range styles.Formats {
		codes[f.ID] = f.Code
	}
	for _, c := range styles.Cells {
		b.formats = append(b.formats, parseFormat(c.ID, codes[c.ID]))
	}
	return err
}

// cell interprets a value with the attributes t and s of its element.
func (s *xlsxSource) cell(rec *Record, text []byte, kind, style string, formula bool) (Cell, error) {
	b := &s.book
	switch {
	case kind == "inlineStr", kind == "str" && len(text) > 0:
		return Cell{text, Quoted}, nil
	case len(text) == 0 && formula && kind != "str":
		return Cell{[]byte("#UNCALCULATED"), Broken}, nil
	case len(text) == 0:
		return Cell{Kind: Null}, nil
	case kind == "e":
		return Cell{text, Broken}, nil
	case kind == "d":
		return Cell{text, Plain}, nil
	case kind == "b":
		return Cell{strconv.AppendBool(nil, isOneOf(text, "1", "true")), Literal}, nil
	case kind == "s":
		i, err := strconv.Atoi(string(text))
		if err != nil || i < 0 || i >= len(b.bounds)-1 {
			return Cell{}, fmt.Errorf("the shared string %.20q is missing", text)
		}
		return Cell{b.texts[b.bounds[i]:b.bounds[i+1]], Quoted}, nil
	}
	var format numberFormat
	if i, _ := strconv.Atoi("0" + style); i < len(b.formats) {
		format = b.formats[i]
	}
	cell := b.number(text, format)
	if format.elapsed {
		s.column().hasElapsed = true
	}
	if cell.Kind == Literal && format.sections != nil {
		cell = s.formatted(rec, cell, &format)
	}
	return cell, nil
}

// column returns that of the present cell, or a blank one if the header has none.
func (s *xlsxSource) column() *column {
	if s.place > len(s.r.columns) {
		return &column{}
	}
	return s.r.columns[s.place-1]
}

// formatted returns a number as its column needs it. Text gets what the sheet shows, and a column of
// numbers gets all digits. A code is text unless its column has another type.
func (s *xlsxSource) formatted(rec *Record, cell Cell, format *numberFormat) Cell {
	n, _ := strconv.ParseFloat(string(cell.Text), 64) // number has checked it
	section, signed := format.sectionFor(n)
	if section == nil {
		return cell
	}
	r, c := s.r, s.column()
	if c.is.Number {
		s.checkUnit(rec, c, format.unitOf(section))
		if section.shift == 2 {
			r.remark(c, "percentages are read as fractions, so 15% is 0.15")
		}
		return cell
	}
	isText := c.kind == "string" || c.name == "" && len(r.columns) > 0 && r.options.Type(PlaceName(s.place-1)) == "string"
	if !section.isCode() && (!isText || section.opaque || r.options.describing) {
		return cell
	}
	shown := section.show(n, signed)
	if shown == "" { // a format that hides the value must not lose it
		return cell
	}
	return Cell{[]byte(shown), Quoted}
}

// checkUnit refuses a second currency or other unit in a column, because none is stored.
func (s *xlsxSource) checkUnit(rec *Record, c *column, unit string) {
	switch {
	case unit == "" || unit == c.currency:
	case c.currency == "":
		c.currency, c.currencyLine = unit, rec.Line
		s.r.remark(c, "the amounts are in "+unit+", which is not stored")
	default:
		rec.Err = fmt.Errorf("the format of column %q shows %s, but %s in line %d; move the units to a column of their own, and format the amounts as numbers",
			c.name, unit, c.currency, c.currencyLine)
	}
}

func (b *workbook) number(text []byte, format numberFormat) Cell {
	const day, maxDays = 86400_000, 3e6 // milliseconds are the precision of spreadsheets
	f, err := strconv.ParseFloat(string(text), 64)
	ms := int64(math.Round(math.Abs(f) * day))
	switch {
	case err != nil || math.IsNaN(f) || math.IsInf(f, 0):
		return Cell{text, Quoted}
	case math.Abs(f) > maxDays:
	case format.elapsed, format.clock && !format.date && f < 1:
		sign := ""
		if f < 0 {
			sign = "-"
		}
		return Cell{time.UnixMilli(ms).UTC().AppendFormat(fmt.Appendf(nil, "%s%02d", sign, ms/3600_000), ":04:05.999"), Plain}
	case format.date || format.clock:
		epoch := time.Date(1899, 12, 30, 0, 0, 0, 0, time.UTC)
		if b.from1904 {
			epoch = time.Date(1904, 1, 1, 0, 0, 0, 0, time.UTC)
		} else if f >= 1 && f < 60 { // Excel counts a 29 February 1900
			epoch = epoch.AddDate(0, 0, 1)
		}
		if f < 0 {
			ms = -ms
		}
		text = time.UnixMilli(epoch.UnixMilli()+ms).UTC().AppendFormat(nil, "2006-01-02 15:04:05.999")
		if !format.clock {
			text = bytes.TrimSuffix(text, []byte(" 00:00:00"))
		}
		return Cell{text, Plain}
	}
	if !allDigits(text) {
		text = value.AppendDouble(nil, f) // 1.1 is stored as 1.1000000000000001
	}
	return Cell{text, Literal}
}

// appendUnescaped replaces escapes such as _x000D_, which stand for characters that XML can't hold.
func appendUnescaped(dst, text []byte) []byte {
	const size = len("_x000D_")
	escape := func() (rune, bool) {
		if len(text) < size || text[0] != '_' || text[1] != 'x' || text[size-1] != '_' {
			return 0, false
		}
		n, err := strconv.ParseUint(string(text[2:size-1]), 16, 16)
		return rune(n), err == nil
	}
	for len(text) > 0 {
		c, ok := escape()
		if !ok {
			dst, text = append(dst, text[0]), text[1:]
			continue
		}
		text = text[size:]
		if low, ok := escape(); ok && utf16.IsSurrogate(c) {
			c, text = utf16.DecodeRune(c, low), text[size:]
		}
		dst = utf8.AppendRune(dst, c)
	}
	return dst
}
