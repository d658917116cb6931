package sqlitefile

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/ncruces/go-sqlite3"

	"lockstep/engine/value"
)

// cell is a value as SQLite stores it.
type cell struct {
	class   sqlite3.Datatype
	integer int64
	real    float64
	data    []byte // of a text or a blob
}

func (v *cell) read(s *sqlite3.Stmt, i int) {
	switch *v = (cell{class: s.ColumnType(i), data: v.data[:0]}); v.class {
	case sqlite3.INTEGER:
		v.integer = s.ColumnInt64(i)
	case sqlite3.FLOAT:
		v.real = s.ColumnFloat(i)
	case sqlite3.TEXT:
		v.data = append(v.data, s.ColumnRawText(i)...)
	case sqlite3.BLOB:
		v.data = s.ColumnBlob(i, v.data)
	}
}

func (v *cell) isNumber() bool { return v.class == sqlite3.INTEGER || v.class == sqlite3.FLOAT }

// text returns the value's bytes. A number has all its digits.
func (v *cell) text() []byte {
	switch {
	case v.class == sqlite3.INTEGER:
		v.data = strconv.AppendInt(v.data[:0], v.integer, 10)
	case math.Abs(v.real) > value.MaxSafeInt:
		// Without an exponent, the shortest digits would read as a different integer.
		v.data = strconv.AppendFloat(v.data[:0], v.real, 'e', -1, 64)
	case v.class == sqlite3.FLOAT:
		v.data = value.AppendDouble(v.data[:0], v.real)
	}
	return v.data
}

func (v *cell) bool() (b, ok bool) {
	text := v.text()
	if len(text) > len("false") {
		return false, false
	}
	b, err := strconv.ParseBool(string(text))
	return b, err == nil
}

// timestamp parses the formats of SQLite's date functions. As there, the default zone is UTC.
func (v *cell) timestamp() (t value.Value, offset, ok bool) {
	const date, midnight = len("2006-01-02"), "T00:00:00"
	if v.class != sqlite3.TEXT || len(v.data) < date || len(v.data) > 40 {
		return t, false, false
	}
	clock, zone := string(v.data[date:]), "Z"
	if i := strings.IndexAny(clock, "Zz+-"); i > 0 {
		clock, zone = strings.TrimSuffix(clock[:i], " "), clock[i:]
	}
	if rest, ok := strings.CutPrefix(clock, " "); ok {
		clock = "T" + rest
	}
	if clock == "" || len(clock) == len("T00:00") {
		clock += midnight[len(clock):]
	}
	t, err := value.ParseTimestamp(string(v.data[:date]) + clock + zone)
	return t, strings.ContainsAny(zone, "123456789"), err == nil && len(clock) <= len("T00:00:00.123456789")
}

// appendJSON converts a value to a type, if that is possible without loss.
func (c *Column) appendJSON(dst []byte, v *cell, typ string) ([]byte, error) {
	if v.class == sqlite3.NULL {
		return append(dst, "null"...), nil
	}
	text := v.text()
	if typ == "bytes" {
		return append(base64.StdEncoding.AppendEncode(append(dst, '"'), text), '"'), nil
	}
	if !utf8.Valid(text) {
		return dst, errors.New("the value is not UTF-8 text: use a bytes column")
	}
	switch typ {
	case "bool":
		if b, ok := v.bool(); ok {
			return strconv.AppendBool(dst, b), nil
		}
	case "int":
		if n, err := strconv.ParseInt(string(text), 10, 64); err == nil {
			return value.AppendJSON(dst, value.OfInt(n)), nil
		}
	case "uint":
		if n, err := strconv.ParseUint(string(text), 10, 64); err == nil {
			return value.AppendJSON(dst, value.OfUint(n)), nil
		}
	case "double":
		f, err := strconv.ParseFloat(string(text), 64)
		if err == nil && !math.IsInf(f, 0) && (math.Abs(f) <= value.MaxSafeInt || bytes.ContainsAny(text, "eE")) {
			return strconv.AppendFloat(dst, f, 'g', -1, 64), nil
		}
	case "decimal": // the shortest digits of a REAL are those that were written
		if d, err := value.ParseDecimal(text); err == nil {
			return value.AppendJSON(dst, d), nil
		}
	case "date":
		if _, _, ok := v.timestamp(); ok && len(bytes.Trim(text[len(time.DateOnly):], " T0:.Z+")) == 0 {
			return value.AppendJSONString(dst, text[:len(time.DateOnly)]), nil
		}
		return dst, errors.New("the value is not a date like 2026-03-04: convert it with SQLite's date function")
	case "timestamp":
		if t, _, ok := v.timestamp(); ok {
			return value.AppendJSON(dst, t), nil
		}
		return dst, errors.New("the value is not a time like 2026-03-04 15:30:00: convert it with SQLite's datetime function")
	case "json":
		// Text is a JSON document, unless json was proposed to keep numbers and text apart.
		if !v.isNumber() && c.Type == "json" && !c.declares("JSON") {
			return value.AppendJSONString(dst, text), nil
		}
		if doc, err := value.FromJSON(text); err == nil {
			return value.AppendRawJSON(dst, doc), nil
		}
	default:
		return value.AppendJSONString(dst, text), nil
	}
	return dst, fmt.Errorf("the type %s can't hold this value: use the type %s", typ, c.Type)
}
