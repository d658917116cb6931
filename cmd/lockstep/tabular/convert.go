package tabular

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"lockstep/engine/value"
)

// AppendJSON appends cell i as the API's JSON for its column's type; null if it is Absent or Null.
// The error is an *AmbiguousError, or only the reason, without line, column and value.
func (r *Reader) AppendJSON(dst []byte, rec *Record, i int) ([]byte, error) {
	if rec.Err != nil {
		return dst, rec.Err
	}
	out, err := r.convert(dst, r.columns[i], rec.Cells[i])
	if err == nil {
		return out, nil
	}
	if a, ok := errors.AsType[*AmbiguousError](err); ok {
		a.Line, a.Value = rec.Line, string(rec.Cells[i].Text)
	}
	return dst, err
}

func (r *Reader) convert(dst []byte, c *column, cell Cell) ([]byte, error) {
	switch {
	case cell.Kind == Absent || cell.Kind == Null:
		return append(dst, "null"...), nil
	case cell.Kind == Broken:
		return nil, errors.New("the cell's formula has no valid result; fix it in a spreadsheet program and save the file")
	case c.kind == "bytes" && r.binary && r.encoding == "utf-8":
		return appendBytes(dst, cell.Text), nil
	case c.kind == "bytes" && r.binary:
		return nil, errors.New("--encoding would change these bytes; let MySQL write the file in utf8mb4")
	case !utf8.Valid(cell.Text) && c.kind == "bytes":
		return nil, errBytes
	case !utf8.Valid(cell.Text), r.encoding != "utf-8" && bytes.ContainsRune(cell.Text, utf8.RuneError):
		return nil, fmt.Errorf("the text isn't valid %s; %s", strings.ToUpper(r.encoding), encodingAdvice)
	case c.kind == "json" && cell.Kind == String:
		return value.AppendJSONString(dst, cell.Text), nil
	case c.kind == "string" || c.kind == "":
		return r.appendString(dst, c, cell), nil
	}
	text := r.scalarText(cell)
	if len(text) == 0 && c.kind != "bytes" {
		return append(dst, "null"...), nil
	}
	out, err := r.appendTyped(dst, c, cell, text)
	if err != nil && isMarker(text) {
		r.remark(c, string(text)+" is read as an empty cell")
		return append(dst, "null"...), nil
	} else if err != nil && cell.isNaN() {
		return nil, fmt.Errorf("the type %s has no such value; --null %s reads it as null", c.kind, text)
	}
	return out, err
}

// Missing reports whether a cell is null in a column of any type but text: it is empty, or has a marker
// such as NA, NULL or \N.
func (r *Reader) Missing(cell Cell) bool {
	text := r.scalarText(cell)
	return len(text) == 0 || isMarker(text)
}

// isNaN reports whether a cell is NaN without quotes. That is no marker: PostgreSQL and R also have null.
func (c Cell) isNaN() bool { return c.Kind == Plain && isOneOf(c.Text, "NaN") }

func isMarker(text []byte) bool { return isOneOf(text, "null", `\N`, "N/A", "NA", "none") }

func (r *Reader) appendString(dst []byte, c *column, cell Cell) []byte {
	text := r.unwrap(cell)
	switch {
	case len(text) == len(cell.Text)-1:
		r.remark(c, "the ' that protects text from running as a formula is removed; --raw keeps it")
	case len(text) < len(cell.Text):
		r.remark(c, `="text" is read as text; --raw keeps it as it is`)
	case cell.Kind == Plain && string(text) == "NULL":
		r.remark(c, "NULL stays text; --null NULL reads it as null")
	case cell.Kind == Plain && string(text) == "NA":
		r.remark(c, "NA stays text; --null NA reads it as null")
	case cell.Kind == Plain && string(text) == `\N` && !r.escapes:
		r.remark(c, `\N stays text; --null '\N' reads it as null`)
	case cell.isNaN():
		r.remark(c, fmt.Sprintf("%s stays text; --null %[1]s reads it as null", text))
	case cell.Kind == Literal && looksNumeric(text):
		r.remark(c, "numbers are stored as text, and SQL compares them as text; to keep them as numbers, give the column a type such as double in the schema")
	case cell.Kind == Literal:
		r.remark(c, "booleans, lists and objects are stored as text")
	}
	return value.AppendJSONString(dst, text)
}

// unwrap removes what protects a CSV cell from a spreadsheet: the ' of '=1, or the formula of ="007".
func (r *Reader) unwrap(cell Cell) []byte {
	t := cell.Text
	if len(t) > 2 && t[0] == '=' && t[1] == '"' && r.format == "csv" && r.unwraps() && bytes.IndexByte(t[2:], '"') == len(t)-3 {
		return t[2 : len(t)-1]
	}
	return r.unescape(t)
}

// scalarText returns a cell's text for a type in which spaces and a leading ' mean nothing.
func (r *Reader) scalarText(cell Cell) []byte {
	text := r.unwrap(cell)
	if len(text) > 1 && text[0] == '\'' {
		text = text[1:]
	}
	return bytes.TrimSpace(text)
}

func (r *Reader) appendTyped(dst []byte, c *column, cell Cell, text []byte) ([]byte, error) {
	if c.is.Number {
		return r.appendNumber(dst, c, cell, text)
	}
	switch c.kind {
	case "date":
		return r.appendDate(dst, c, text)
	case "timestamp":
		return r.appendTimestamp(dst, c, text)
	case "duration":
		return appendDuration(dst, text)
	case "bool":
		if isOneOf(text, "true", "1", "t", "yes", "y", "on", "1.0", "wahr", "ja", "vrai", "oui", "verdadero", "sí") {
			return append(dst, "true"...), nil
		}
		if isOneOf(text, "false", "0", "f", "no", "n", "off", "0.0", "falsch", "nein", "faux", "non", "falso") {
			return append(dst, "false"...), nil
		}
		return nil, errors.New("expected true or false, yes or no, 1 or 0")
	case "bytes":
		if digits, ok := bytes.CutPrefix(text, []byte(`\x`)); ok {
			b, err := hex.AppendDecode(nil, digits)
			if err != nil {
				return nil, errors.New(`expected pairs of hexadecimal digits after \x`)
			}
			return appendBytes(dst, b), nil
		}
		if _, err := value.ParseBytes(text); err != nil {
			return nil, errBytes
		}
		if r.escapes && len(text) > 0 {
			r.remark(c, "bytes are read as base64; --escapes mysql takes them as they are")
		}
		return value.AppendJSONString(dst, text), nil
	}
	if !jsontext.Value(text).IsValid() {
		return nil, errors.New(`expected JSON, such as {"a": 1} or "text" with its quotes`)
	}
	return append(dst, text...), nil
}

var errBytes = errors.New(`expected base64 with padding, such as aGk=, or \x6869; --escapes mysql reads MySQL's raw bytes`)

func appendBytes(dst, b []byte) []byte {
	return append(base64.StdEncoding.AppendEncode(append(dst, '"'), b), '"')
}

func isOneOf(text []byte, words ...string) bool {
	for _, word := range words {
		if len(word) == len(text) && strings.EqualFold(word, string(text)) {
			return true
		}
	}
	return false
}
