package sql

import (
	"bytes"
	"cmp"
	"encoding/json"
	"encoding/json/jsontext"
	"fmt"
	"math"
	"strconv"
	"unicode/utf8"

	"github.com/ncruces/go-sqlite3"

	"lockstep/engine/lang"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// target is the column that gets a value of a result.
type target struct {
	table  *schema.Table
	column int
	// param means that the value is a parameter, which has bytes as base64.
	param bool
}

var fitHints = map[lang.Kind]string{
	lang.KBool: "write true or false", lang.KInt: "write an integer, or cast(round(x) as integer)",
	lang.KUint: "write an integer from 0 on, in quotes if it has more than 18 digits", lang.KDouble: "write a number, or cast(x as real)",
	lang.KString: "write cast(x as text)", lang.KBytes: "write x'6869' or bytes('aGk=')", lang.KDecimal: "write a number like 19.99",
	lang.KTimestamp: "write it like '2026-03-01T12:00:00Z', or datetime(n, 'unixepoch')", lang.KDate: "write it like '2026-03-01', or date(t)",
	lang.KDuration: "write it like '90s'", lang.KJSON: "write JSON text, or json_quote(x) for a string",
}

// stepInto reads a row as the values of its targets. It notes the first one that doesn't fit.
func (r *Rows) stepInto(into []target) error {
	size := 0
	r.misfit = ""
	for i, to := range into {
		v := r.run.statement.ColumnValue(i)
		var ok bool
		if r.values[i], ok = to.fit(v, r.run.statement.resultDecoder(i)); !ok {
			r.values[i] = value.Value{}
		}
		if !ok && r.misfit == "" {
			c, shown := &to.table.Columns[to.column], "a blob"
			if given := valueOf(v); !given.IsNull() {
				shown = string(value.AppendJSON(nil, given))
			}
			r.misfit = fmt.Sprintf("%s.%s has the type %s, and %.60s doesn't fit: %s", to.table.Name, c.Name, c.Type.Kind, shown, to.hint(v))
		}
		size += memoryOf(r.values[i])
	}
	return r.run.chargeBulk(uint64(size / copiedPerCost))
}

// hint says what to do about a value that doesn't fit.
func (to target) hint(v sqlite3.Value) string {
	kind := kindOf(to.table, to.column)
	isText := v.Type() == sqlite3.TEXT
	isWhole := kind == lang.KInt || kind == lang.KUint || kind == lang.KDuration
	switch {
	case isText && !utf8.Valid(v.RawText()):
		return "it is no UTF-8, so store it in a bytes column"
	case isText && kind == lang.KJSON && json.Valid(v.RawText()):
		return whyNoDocument(v.RawText())
	case isText && kind == lang.KJSON && bytes.IndexAny(v.RawText(), "[{") == 0:
		if _, err := value.FromJSON(v.RawText()); err != nil {
			return fmt.Sprintf("%v; correct that, or let json(x) read JSON5", err)
		}
	case v.Type() == sqlite3.FLOAT && isWhole && math.Abs(v.Float()) > value.MaxSafeInt:
		return "it is a rounded double, as after an overflow: keep the value in the type's range, and calculate with decimal(x), which is exact"
	}
	return fitHints[kind]
}

// whyNoDocument explains why a json column can't hold some valid JSON.
func whyNoDocument(text []byte) string {
	const asString = "store the text in a string column, which SQL's JSON functions read too"
	if _, err := value.FromJSON(text); err != nil {
		return fmt.Sprintf("%v; change that part, or %s", err, asString)
	}
	return fmt.Sprintf("a document has at most %d values and names, and %d MiB of text; split it into rows, or %s", value.MaxNodes, value.MaxBytes>>20, asString)
}

// fit converts a value if that loses nothing. Text may have the form that answers have.
func (to target) fit(v sqlite3.Value, d *decoder) (value.Value, bool) {
	kind := kindOf(to.table, to.column)
	if d.mayBePadded && kind == lang.KString && withoutPadding(v) != nil {
		return value.OfString(string(withoutPadding(v))), true
	}
	switch stored := v.Type(); {
	case stored == sqlite3.NULL:
		return value.Value{}, true
	case stored == sqlite3.TEXT && !utf8.Valid(v.RawText()), stored == sqlite3.BLOB && kind != lang.KBytes:
		return value.Value{}, false
	case kind == lang.KJSON:
		text := v.RawText()
		if stored == sqlite3.FLOAT {
			text = strconv.AppendFloat(nil, v.Float(), 'g', -1, 64)
		}
		return to.fitJSON(text)
	case stored == sqlite3.FLOAT && kind == lang.KDecimal:
		d, err := decimalOf(valueOf(v))
		return d, err == nil
	case stored == sqlite3.INTEGER && kind == lang.KString:
		return value.OfString(v.Text()), true
	case stored == sqlite3.TEXT && kind == lang.KDuration:
		return parseDuration(v.Text())
	case stored == sqlite3.TEXT && kind == lang.KBytes && to.param:
		return parseBytes(v.Text())
	case stored == sqlite3.TEXT && kind == lang.KDouble:
		f, err := value.ParseDouble(v.RawText())
		return f, err == nil
	case stored == sqlite3.TEXT && (kind == lang.KInt || kind == lang.KUint):
		if d, err := value.ParseDecimal(v.RawText()); err == nil {
			if whole, fits := value.DecimalToInt(d); fits && value.Equal(d, value.OfInt(whole)) {
				return fromInt(kind, whole)
			}
		}
	}
	return exactly(kind, v)
}

func (to target) fitJSON(text []byte) (value.Value, bool) {
	dec := jsontext.NewDecoder(bytes.NewReader(text))
	typed, wrong := lang.DecodeJSON(dec, to.table.Columns[to.column].Type)
	return typed, wrong == nil && len(bytes.TrimSpace(text[dec.InputOffset():])) == 0 && !typed.TooLarge()
}

// fill puts the values of a result into a row. It returns why they can't be stored, or "".
func fill(into []target, values, fields []value.Value, given []bool, inserts bool) (misfit string) {
	for i, to := range into {
		c, v := &to.table.Columns[to.column], values[i]
		switch {
		case v.IsNull() && !c.Optional && (c.Sequence || c.Computed != nil) && inserts: // Drizzle sends null for a column that its caller has omitted
		case v.IsNull() && !c.Optional:
			misfit = cmp.Or(misfit, fmt.Sprintf("%s.%s is not optional, and its value is null: give it one, or leave out a column that has a default", to.table.Name, c.Name))
		case given[to.column] && !value.Equal(fields[to.column], v): // only the key comes twice
			misfit = cmp.Or(misfit, fmt.Sprintf("%s.%s is part of the key, which can't change: insert the new row and delete the old one in one transaction", to.table.Name, c.Name))
		default:
			fields[to.column], given[to.column] = v, true
		}
	}
	return misfit
}
