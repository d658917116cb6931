package sql

import (
	"cmp"
	"fmt"
	"math"

	"github.com/ncruces/go-sqlite3"
	"github.com/sqlc-dev/meyer/ast"

	"lockstep/engine/lang"
	"lockstep/engine/value"
)

// SQLite returns only integers, doubles, text and blobs. The form of an expression tells which of our types they stand for.

// decoder says how to read the values of an expression. The zero decoder takes them as SQLite has them.
type decoder struct {
	kind    lang.Kind   // the type of all values, if the form tells it
	decimal *conversion // for the doubles among decimals
	// isPlainText means that text is never a timestamp or a uint, however it looks.
	isPlainText bool
	mayBePadded bool
	// isWhole means that SQL computes it from ints, so a huge double is an overflow. It is set only for a strict statement.
	isWhole bool

	// These are set only for typed expressions, and serve if types are mixed.
	isTyped           bool
	ofNumbers, ofText lang.Kind
	hasTimestamps     bool
}

// meaning tells values apart that compare alike, but have different types in an answer.
type meaning uint16

const (
	meansDuration  meaning = 1 << iota
	meansCast              // a mere number that was made of a duration, as by a cast
	meansTimestamp         // it isn't only the text of one
	meansJSON              // the text of a document, or of a part of one
	meansPadded            // a parameter that needsPadding
	meansInt               // of an int column, or cast to one
	meansDouble            // likewise
	meansNumber            // any other that SQL computes
	meansItem              // a number or a text that was taken from JSON
)

func (m meaning) includes(some meaning) bool { return m&some != 0 }

// resultDecoders notes how to read each column of the result.
func (a *analysis) resultDecoders(columns []output) {
	s := a.statement
	a.results = make([]decoder, len(columns))
	for i, column := range columns {
		name := fmt.Sprintf("the column %.60s", s.columns[i])
		if a.results[i] = a.decoderOf(column.form, name); a.conn.run.TypedExpressions {
			a.keepTypes(&a.results[i], column.form, name)
		}
		if a.conn.run.derived.writesString(i) && column.mayBePadded() && a.unpadChoices(operand{form: column.form, defined: column.defined}) {
			a.results[i].mayBePadded = false
		}
		if kind := a.results[i].kind; kind != lang.KNull {
			s.kinds[i] = kind
		}
	}
}

func (a *analysis) decoderOf(f form, name string) decoder {
	isString := f.has(fromString) && !f.has(anyTime|fromUint|fromJSON)
	isGivenText := f.has(fromTextLiteral) && f.only(anyGiven)
	d := decoder{
		kind:        f.resultKind(),
		isPlainText: isString || isGivenText,
		mayBePadded: f.mayBePadded(),
		isWhole:     a.conn.run.isStrict && f.only(fromNumber|fromNumberLiteral|fromAmount|fromDuration) && !f.is(floating),
	}
	if f.has(fromDecimal) {
		d.decimal = new(f.toDecimal(name))
		a.detours = a.detours || f.has(fromParam)
	}
	return d
}

// resultKind returns the type of a result's column if SQLite has it as mere text, or else KNull.
func (f form) resultKind() lang.Kind {
	switch {
	case f.has(fromDecimal) && f.only(fromDecimal|fromNumber|fromNumberLiteral|fromParam):
		return lang.KDecimal
	case f.has(fromDay) && f.only(fromDay|fromDate) && f.layout == dayLayout:
		return lang.KDate
	}
	return lang.KNull
}

// keepTypes lets a decoder restore bools, durations and documents. It refuses a mix in which that would be a guess.
func (a *analysis) keepTypes(d *decoder, f form, name string) {
	if first, second := f.lookalikes(); first != "" {
		a.fail(invalid("%s mixes %s and %s, which can't be told apart in SQL: write cast(x as text) for both, or give each its own column", name, first, second))
	}
	if f.has(fromBytes) && !f.only(fromBytes) { // an answer has bytes as base64, which only the column's type tells from text
		a.fail(invalid("%s mixes bytes and other values, which can't be told apart in an answer: "+
			"write x'' for no bytes, cast(x as blob) or bytes(?) for the others, or give each its own column", name))
	}
	isDuration := f.includes(meansDuration)
	switch {
	case f.has(fromBool):
		d.ofNumbers = lang.KBool
	case isDuration:
		d.ofNumbers = lang.KDuration
	}
	switch {
	case f.includes(meansJSON):
		d.ofText = lang.KJSON
	case isDuration && f.only(fromDuration|anyGiven): // as in coalesce(took, '0s')
		d.ofText = lang.KDuration
	case f.includes(meansTimestamp) && f.only(fromTimestamp|anyGiven):
		d.ofText = lang.KTimestamp
	case f.has(fromDay) && f.only(fromDay|anyGiven) && !f.has(fromTimeText):
		d.ofText = lang.KDate
	}
	d.kind = cmp.Or(d.kind, f.onlyKind())
	d.hasTimestamps = f.includes(meansTimestamp)
	d.isTyped, d.isPlainText = true, !d.hasTimestamps && !f.has(fromUint)
}

// onlyKind returns the type that all values are certain to have, or KNull. A stream needs it before its rows.
func (f form) onlyKind() lang.Kind {
	isWhole := !f.is(floating)
	switch {
	case f.origin == fromBool:
		return lang.KBool
	case f.meaning == meansDuration && f.only(fromDuration|fromNumberLiteral):
		return lang.KDuration
	case f.meaning == meansJSON && f.origin == fromJSON:
		return lang.KJSON
	case f.meaning == meansTimestamp && f.origin == fromTimestamp:
		return lang.KTimestamp
	case f.meaning&^meansCast == meansInt && f.only(fromNumber|fromAmount|fromDuration|fromNumberLiteral) && isWhole:
		return lang.KInt
	case f.meaning&^meansCast == meansDouble && f.only(fromNumber|fromAmount|fromDuration):
		return lang.KDouble
	case f.origin == fromUint:
		return lang.KUint
	case f.origin == fromBytes:
		return lang.KBytes
	}
	return lang.KNull
}

// lookalikes names two of the form's types that SQLite stores alike, if it has such.
func (f form) lookalikes() (first, second string) {
	hasItems := f.includes(meansItem)
	hasNumbers := f.has(fromNumber|fromUint|fromDecimal|fromEpoch) || f.includes(meansCast)
	hasStrings := f.has(fromString)
	for _, mix := range []struct {
		first, second string
		isPresent     bool
	}{
		{"bools", "durations", f.has(fromBool) && f.includes(meansDuration)},
		{"bools", "numbers", f.has(fromBool) && (hasNumbers || hasItems)},
		{"durations", "numbers", f.includes(meansDuration) && (hasNumbers || hasItems)},
		{"json", "other text", f.includes(meansJSON) && (hasItems || f.has(fromString|anyTime|fromUint|fromDecimal|fromDigits))},
		{"timestamps", "strings", f.includes(meansTimestamp) && (hasStrings || f.has(fromTimeText))},
		{"uints", "strings", f.has(fromUint) && hasStrings},
	} {
		if mix.isPresent {
			return mix.first, mix.second
		}
	}
	return "", ""
}

// resultDecoder returns the decoder of a column. It is zero if the analysis has found other columns than SQLite.
func (s *statement) resultDecoder(column int) *decoder {
	if column < len(s.results) {
		return &s.results[column]
	}
	return &decoder{}
}

// read returns a value that isn't null, and its type. It tries kind first, unless that is KNull.
// If the value is infinite, the type is KNull.
func (s *statement) read(v sqlite3.Value, kind lang.Kind, d *decoder) (value.Value, lang.Kind, error) {
	stored := storedKinds[v.Type()]
	if kind == lang.KNull {
		kind = s.kindOfValue(v, d)
	}
	switch {
	case stored == lang.KDouble && d.decimal != nil:
		text, err := d.decimal.decimal(valueOf(v))
		exact, _ := fromText(lang.KDecimal, []byte(text.Str()))
		return exact, lang.KDecimal, err
	case stored == lang.KDouble && d.isWhole && math.Abs(v.Float()) >= math.MaxInt64:
		return value.Value{}, lang.KNull, failed("integer overflow: calculate with decimal(x), or %s", asDouble)
	case stored == lang.KDouble && d.ofNumbers == lang.KDuration && math.Abs(v.Float()) < math.MaxInt64: // as in avg(took)
		return value.OfDuration(int64(math.Round(v.Float()))), lang.KDuration, nil
	case stored == lang.KString && d.ofText == lang.KDuration:
		if duration, ok := parseDuration(v.Text()); ok {
			return duration, lang.KDuration, nil
		}
	}
	if result, ok := exactly(kind, v); ok {
		return result, kind, nil
	}
	if result, ok := exactly(stored, v); ok { // an expression, or another type in a union
		return result, stored, nil
	}
	return value.Value{}, lang.KNull, nil
}

// kindOfValue recognizes our types in a column that has no single one.
func (s *statement) kindOfValue(v sqlite3.Value, d *decoder) lang.Kind {
	switch {
	case v.Type() != sqlite3.TEXT:
		return d.ofNumbers
	case d.mayBePadded && withoutPadding(v) != nil:
		return lang.KUint
	case d.ofText != lang.KNull:
		return d.ofText
	case d.isPlainText:
	case (d.hasTimestamps || !d.isTyped && s.readsKind(lang.KTimestamp)) && hasTimestampLayout(v.RawText()):
		return lang.KTimestamp
	case s.readsKind(lang.KUint) && len(v.RawText()) == uintDigits:
		return lang.KUint
	}
	return lang.KString
}

// withTypeFunction puts a value and its type into JSON. The adapted statement calls decodingFunction instead,
// which also takes the number of a decoder.
const (
	withTypeFunction = "with_type"
	decodingFunction = "with type"
)

func (a *analysis) withType(e *ast.FuncCall, in *scope) form {
	outside := a.withinWithType
	a.withinWithType = true
	o := a.operand(e.Args[0], in)
	a.withinWithType = outside

	number, known := a.decoderNumbers[o.form] // ORDER BY finds a column of a union by its text
	if !known {
		name := a.nameOf(o)
		d := a.decoderOf(o.form, name)
		a.keepTypes(&d, o.form, name)
		number = len(a.decoders)
		a.decoderNumbers[o.form], a.decoders = number, append(a.decoders, d)
	}
	a.edits.replace(e.Name, " "+sqlite3.QuoteIdentifier(decodingFunction))
	a.edits.wrap(e.Args[0], "", fmt.Sprintf(", %d", number))
	return formOf(fromString)
}

func (c *conn) withType(ctx sqlite3.Context, args ...sqlite3.Value) {
	if args[0].Type() == sqlite3.NULL {
		return
	}
	s, d := c.run.statement, &decoder{}
	if len(args) > 1 {
		d = &s.decoders[args[1].Int()]
	}
	v, kind, err := s.read(args[0], d.kind, d)
	if err == nil && kind == lang.KNull {
		err = failed("the value for %s is infinite, which JSON can't express", withTypeFunction)
	}
	if c.run.fail(err) != nil {
		ctx.ResultError(sqlite3.INTERRUPT)
		return
	}
	text := fmt.Appendf(nil, `{"type":%q,"value":`, sqlTypes[kind].name)
	text = append(value.AppendJSON(text, v), '}')
	if c.run.charge(uint64(len(text)/copiedPerCost)) != nil {
		ctx.ResultError(sqlite3.INTERRUPT)
		return
	}
	ctx.ResultRawText(text)
	ctx.ResultSubtype(jsonSubtype)
}
