package exporter

import (
	"bytes"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode/utf16"
	"unicode/utf8"
)

// The styles of cells are positions in cellXfs.
const (
	headerStyle  = ` s="1"`
	textStyle    = ` s="2"` // stays text even if somebody edits the cell
	integerStyle = ` s="3"` // shows all digits
	dateStyle    = 4        // it is followed by a style for each scale of decimals
)

// firstSheetDay follows the 29 February 1900 that only Excel counts.
const firstSheetDay = "1900-03-01"

func styles() string {
	const firstOwnFormat = 164
	codes := []string{`yyyy\-mm\-dd`, "0"}
	for scale := 1; scale < maxDigits; scale++ {
		codes = append(codes, "0."+strings.Repeat("0", scale))
	}
	var formats, cells string
	for i, code := range codes {
		formats += fmt.Sprintf(`<numFmt numFmtId="%d" formatCode="%s"/>`, firstOwnFormat+i, code)
		cells += fmt.Sprintf(`<xf numFmtId="%d" xfId="0" applyNumberFormat="1"/>`, firstOwnFormat+i)
	}
	return `<styleSheet ` + sheetSpace + `><numFmts count="` + strconv.Itoa(len(codes)) + `">` + formats + `</numFmts>` +
		`<fonts count="2"><font><sz val="11"/><name val="Calibri"/></font>` +
		`<font><b/><sz val="11"/><name val="Calibri"/></font></fonts>` +
		`<fills count="2"><fill><patternFill patternType="none"/></fill><fill><patternFill patternType="gray125"/></fill></fills>` +
		`<borders count="1"><border/></borders><cellStyleXfs count="1"><xf/></cellStyleXfs>` +
		`<cellXfs count="` + strconv.Itoa(dateStyle+len(codes)) + `"><xf numFmtId="0" xfId="0"/><xf numFmtId="0" xfId="0" fontId="1" applyFont="1"/>` +
		`<xf numFmtId="0" xfId="0" quotePrefix="1"/><xf numFmtId="1" xfId="0" applyNumberFormat="1"/>` + cells + `</cellXfs>` +
		`<cellStyles count="1"><cellStyle name="Normal" xfId="0" builtinId="0"/></cellStyles></styleSheet>`
}

// startCell opens a cell's tag. Two letters are enough for the 500 columns that a table may have.
func startCell(b []byte, column, row int) []byte {
	if b = append(b, `<c r="`...); column >= 26 {
		b = append(b, byte('A'+column/26-1))
	}
	return append(strconv.AppendInt(append(b, byte('A'+column%26)), int64(row), 10), '"')
}

// finishCell writes a number, a date or a boolean if spreadsheets keep it exactly, and otherwise text.
func finishCell(b []byte, kind string, text []byte) ([]byte, error) {
	switch {
	case kind == "bool" && string(text) == "true":
		return append(b, ` t="b"><v>1</v></c>`...), nil
	case kind == "bool":
		return append(b, ` t="b"><v>0</v></c>`...), nil
	case (kind == "int" || kind == "uint") && len(bytes.TrimLeft(text, "-")) <= maxDigits:
		return append(append(append(b, integerStyle+"><v>"...), text...), "</v></c>"...), nil
	case kind == "double" && isExact(text):
		return append(append(append(b, "><v>"...), text...), "</v></c>"...), nil
	case kind == "decimal":
		if whole, fraction, _ := bytes.Cut(bytes.TrimLeft(text, "-"), []byte(".")); len(whole)+len(fraction) <= maxDigits {
			return fmt.Appendf(b, ` s="%d"><v>%s</v></c>`, dateStyle+1+len(fraction), text), nil
		}
	case kind == "date" && string(text) >= firstSheetDay:
		const dayOf1970 = 25569
		day, err := time.Parse(time.DateOnly, string(text))
		return fmt.Appendf(b, ` s="%d"><v>%d</v></c>`, dateStyle, dayOf1970+day.Unix()/(24*3600)), err
	case len(text) > maxCellChars:
		if n := len(utf16.Encode(bytes.Runes(text))); n > maxCellChars {
			return b, fmt.Errorf("the value has %d characters, but a spreadsheet's cell holds at most %d: use --format csv or jsonl", n, maxCellChars)
		}
	}
	b = append(b, textStyle+` t="inlineStr"><is><t xml:space="preserve">`...)
	return append(appendXMLText(b, text), "</t></is></c>"...), nil
}

// isExact reports whether a double is within the precision and range of spreadsheets.
func isExact(text []byte) bool {
	mantissa, _, _ := bytes.Cut(text, []byte("e"))
	digits := bytes.Trim(mantissa, "-0.")
	f, _ := strconv.ParseFloat(string(text), 64)
	return len(digits)-bytes.Count(digits, []byte(".")) <= maxDigits && (f == 0 || math.Abs(f) >= 1e-307 && math.Abs(f) < 1e308)
}

var escapeStart = regexp.MustCompile(`^_x[[:xdigit:]]{4}`)

// appendXMLText escapes text. XLSX has the notation _x0000_ for characters that XML forbids.
func appendXMLText(b, text []byte) []byte {
	for i, r := range string(text) {
		switch {
		case r == '<', r == '>', r == '&', r == '\r':
			b = fmt.Appendf(b, "&#%d;", r)
		case r < ' ' && r != '\n' && r != '\t', r == 0xfffe, r == 0xffff, r == '_' && escapeStart.Match(text[i:min(i+6, len(text))]):
			b = fmt.Appendf(b, "_x%04X_", r)
		default:
			b = utf8.AppendRune(b, r)
		}
	}
	return b
}
