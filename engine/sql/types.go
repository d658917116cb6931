package sql

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ncruces/go-sqlite3"

	"lockstep/engine/lang"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// sqlType says how SQLite sees a column's type.
type sqlType struct {
	name string // as in schemas and answers
	// declared identifies the type in a result. It also gives the column its affinity, the type
	// to which SQLite converts the other side of a comparison.
	declared  string
	collation string
}

const (
	binaryCollation    = "BINARY"
	timestampCollation = "timestamp"
	uintCollation      = "uint"
	decimalCollation   = "decimal"
)

var sqlTypes = [...]sqlType{
	lang.KNull: {"any", "", binaryCollation},
	lang.KBool: {"bool", "BOOL_INT", binaryCollation},
	lang.KInt:  {"int", "INT", binaryCollation},
	// It has no affinity, because that would round the text of a large value.
	lang.KUint:      {"uint", "UNSIGNED_BLOB", uintCollation},
	lang.KDouble:    {"double", "REAL", binaryCollation},
	lang.KString:    {"string", "TEXT", binaryCollation},
	lang.KBytes:     {"bytes", "BLOB", binaryCollation},
	lang.KTimestamp: {"timestamp", "TIMESTAMP_TEXT", timestampCollation},
	lang.KDuration:  {"duration", "DURATION_INT", binaryCollation},
	lang.KDecimal:   {"decimal", "DECIMAL_TEXT", decimalCollation},
	lang.KDate:      {"date", "DATE_TEXT", binaryCollation},
	lang.KJSON:      {"json", "JSON_TEXT", binaryCollation},
}

// kindOf returns the type of a table's column, or of its revision.
func kindOf(t *schema.Table, column int) lang.Kind {
	if column == t.RevisionIndex() {
		return lang.KInt
	}
	return min(t.Columns[column].Type.Kind, lang.KJSON)
}

// declaredKind returns the type of a result's column. It is KNull for an expression.
func declaredKind(declared string) lang.Kind {
	return lang.Kind(max(0, slices.IndexFunc(sqlTypes[:], func(t sqlType) bool { return t.declared == declared })))
}

// timestampLayout has a fixed width, so its texts sort like instants. SQLite's date functions
// can read it.
const timestampLayout = "2006-01-02T15:04:05.000000000Z"

func appendTimestamp(dst []byte, v value.Value) []byte {
	return time.Unix(v.Seconds(), int64(v.Nanos())).UTC().AppendFormat(dst, timestampLayout)
}

func hasTimestampLayout(text []byte) bool {
	return len(text) == len(timestampLayout) && text[10] == 'T' && text[19] == '.' && text[29] == 'Z'
}

// parseTimestamp reads RFC 3339 and the shorter forms of SQL. A time without a zone is UTC.
func parseTimestamp(text string) (value.Value, bool) {
	const date, longest = len(time.DateOnly), 40
	if len(text) < date || len(text) > longest || text[4] != '-' {
		return value.Value{}, false
	}
	clock, zone := "00:00", "Z"
	if len(text) > date {
		if !strings.Contains("Tt ", text[date:date+1]) {
			return value.Value{}, false
		}
		clock = text[date+1:]
	}
	if at := strings.IndexAny(clock, "Zz+-"); at >= 0 {
		clock, zone = strings.TrimSuffix(clock[:at], " "), clock[at:]
	}
	if len(clock) == len("15:04") {
		clock += ":00"
	}
	if len(zone) == len("+01") {
		zone += ":00"
	}
	v, err := value.ParseTimestamp(text[:date] + "T" + clock + zone)
	return v, err == nil
}

// timestampOrder compares timestamps in any form as instants. It remembers the last text that
// it converted, because a scan compares every row with the same constant.
type timestampOrder struct{ text, converted []byte }

func (o *timestampOrder) convert(text []byte) []byte {
	if hasTimestampLayout(text) {
		return text
	}
	if !bytes.Equal(text, o.text) {
		v, ok := parseTimestamp(string(text))
		if !ok {
			return text
		}
		o.text, o.converted = bytes.Clone(text), appendTimestamp(nil, v)
	}
	return o.converted
}

func (o *timestampOrder) compare(a, b []byte) int { return bytes.Compare(o.convert(a), o.convert(b)) }

// uintText is the form of a uint above the largest int. SQLite sorts text after all numbers.
func uintText(u uint64) string { return fmt.Sprintf("%0*d", uintDigits, u) }

const uintDigits = 20

// compareUints compares such texts with or without their leading zero.
func compareUints(a, b []byte) int {
	a, b = bytes.TrimLeft(a, "0"), bytes.TrimLeft(b, "0")
	return cmp.Or(cmp.Compare(len(a), len(b)), bytes.Compare(a, b))
}

// setResult gives SQLite a value of a column or function.
func setResult(ctx sqlite3.Context, kind lang.Kind, v value.Value) {
	var room [64]byte
	switch {
	case v.IsNull():
		ctx.ResultNull()
	case kind == lang.KJSON:
		ctx.ResultRawText(value.AppendRawJSON(nil, v))
	case v.Kind() == value.Int:
		ctx.ResultInt64(v.Int())
	case v.Kind() == value.String:
		ctx.ResultText(v.Str())
	case v.Kind() == value.Double:
		ctx.ResultFloat(v.Double())
	case v.Kind() == value.Bool:
		ctx.ResultBool(v.Bool())
	case v.Kind() == value.Timestamp:
		ctx.ResultRawText(appendTimestamp(room[:0], v))
	case v.Kind() == value.Duration:
		ctx.ResultInt64(v.Duration())
	case v.Kind() == value.Decimal, v.Kind() == value.Date:
		ctx.ResultRawText(value.AppendText(room[:0], v))
	case v.Kind() == value.Bytes:
		ctx.ResultBlob(append(room[:0], v.Str()...))
	case v.Kind() == value.Uint && v.Uint() <= math.MaxInt64:
		ctx.ResultInt64(int64(v.Uint()))
	case v.Kind() == value.Uint:
		ctx.ResultText(uintText(v.Uint()))
	default: // early language versions could store a list or map in a column of another type
		ctx.ResultRawText(value.AppendRawJSON(nil, v))
	}
}

// bind gives SQLite the value of a parameter.
func bind(s *sqlite3.Stmt, number int, v value.Value) error {
	switch v.Kind() {
	case value.Null:
		return s.BindNull(number)
	case value.Bool:
		return s.BindBool(number, v.Bool())
	case value.Int:
		return s.BindInt64(number, v.Int())
	case value.Double:
		return s.BindFloat(number, v.Double())
	case value.Bytes:
		return s.BindBlob(number, append([]byte{}, v.Str()...))
	case value.Uint:
		if v.Uint() > math.MaxInt64 {
			return s.BindText(number, uintText(v.Uint()))
		}
		return s.BindInt64(number, int64(v.Uint()))
	}
	return s.BindText(number, v.Str())
}

// exactly returns the value of a type that SQLite's value stands for, if there is one.
func exactly(kind lang.Kind, v sqlite3.Value) (value.Value, bool) {
	switch v.Type() {
	case sqlite3.INTEGER:
		return fromInt(kind, v.Int64())
	case sqlite3.FLOAT:
		if f := v.Float(); kind == lang.KDouble && !math.IsInf(f, 0) {
			return value.OfDouble(f), true
		} else if f == math.Trunc(f) && math.Abs(f) <= value.MaxSafeInt {
			return fromInt(kind, int64(f))
		}
	case sqlite3.TEXT:
		return fromText(kind, v.RawText())
	case sqlite3.BLOB:
		return value.OfBytes(string(v.RawBlob())), kind == lang.KBytes
	}
	return value.Value{}, false
}

func fromInt(kind lang.Kind, i int64) (value.Value, bool) {
	switch kind {
	case lang.KBool:
		return value.OfBool(i == 1), i == 0 || i == 1
	case lang.KUint:
		return value.OfUint(uint64(i)), i >= 0
	case lang.KDouble:
		return value.OfDouble(float64(i)), -value.MaxSafeInt <= i && i <= value.MaxSafeInt
	case lang.KDuration:
		return value.OfDuration(i), true
	case lang.KDecimal:
		return value.OfDecimal(i, 0), true
	}
	return value.OfInt(i), kind == lang.KInt
}

func fromText(kind lang.Kind, text []byte) (value.Value, bool) {
	switch kind {
	case lang.KString:
		return value.OfString(string(text)), true
	case lang.KTimestamp:
		return parseTimestamp(string(text))
	case lang.KDecimal:
		v, err := value.ParseDecimal(text)
		return v, err == nil
	case lang.KDate:
		v, err := value.ParseDate(text)
		return v, err == nil
	case lang.KUint:
		u, err := strconv.ParseUint(string(text), 10, 64)
		return value.OfUint(u), err == nil && u > math.MaxInt64
	case lang.KJSON:
		v, err := value.FromJSON(text)
		return v, err == nil
	}
	return value.Value{}, false
}

// storedKinds has the type of each of SQLite's own classes of values.
var storedKinds = [...]lang.Kind{
	sqlite3.INTEGER: lang.KInt, sqlite3.FLOAT: lang.KDouble, sqlite3.TEXT: lang.KString, sqlite3.BLOB: lang.KBytes, sqlite3.NULL: lang.KNull,
}
