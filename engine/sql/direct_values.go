package sql

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/sqlc-dev/meyer/ast"

	"lockstep/engine/keyspace"
	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/value"
)

// A larger transaction is evaluated on a snapshot, where the limits of queries apply to its compilation.
const (
	maxDirectTextBytes  = 16 << 10
	maxDirectParamBytes = 64 << 10
)

// Direct is a transaction in the form that the log evaluates by itself.
type Direct struct {
	program.Typed
	statements []boundStatement
	values     []value.Value // of all constants
}

type boundStatement struct {
	*write
	first int // of its values
}

// Direct returns nil unless all statements have a direct form, and all values surely mean the same there. It checks no
// rights, and leaves all errors to Evaluate. The group must have format 9. If the log declines the transaction,
// it has no outcome yet, and must be evaluated.
func (p *Pool) Direct(compiled *program.Compiled, group string, tx *Transaction) *Direct {
	if tx.Batches != nil || len(tx.Statements) > program.MaxDirectStatements {
		return nil
	}
	const usualSourceBytes, usualConstants = 48, 4 // of a statement
	count := len(tx.Statements)
	d := &Direct{statements: make([]boundStatement, 0, count), values: make([]value.Value, 0, usualConstants*count)}
	d.Proc, d.Keyed, d.Source = -1, tx.ID, make([]byte, 0, usualSourceBytes*count)
	textBytes := 0
	for _, s := range tx.Statements {
		if textBytes += len(s.Text); textBytes > maxDirectTextBytes {
			return nil
		}
		w, err := p.compileWrite(compiled, Options{Group: group}, s.Text, false)
		if err != nil || w.direct == nil || !d.bind(w, s.Request) {
			return nil
		}
		d.Source = program.AppendDirect(d.Source, w.direct.encoded, s.Expect)
	}
	d.Params = make([]byte, 0, 16*len(d.values))
	for _, v := range d.values {
		d.Params = value.AppendBinary(d.Params, v)
	}
	if len(d.values) > program.MaxParams || len(d.Params) > maxDirectParamBytes {
		return nil
	}
	return d
}

func (d *Direct) bind(w *write, r *Request) bool {
	args := r.inOrder(w.params)
	if args.values == nil {
		numbered, err := r.numbered(w.params)
		if err != nil {
			return false
		}
		args = *numbered
	}
	d.statements = append(d.statements, boundStatement{w, len(d.values)})
	for _, c := range w.direct.constants {
		if c.param > 0 {
			c.given, c.written = args.values[c.param-1], args.marks[c.param-1]
		}
		v, ok := c.value()
		if !ok {
			return false
		}
		d.values = append(d.values, v)
	}
	return true
}

// inOrder returns the arguments without a copy if each parameter is a ?, as is usual. Otherwise it returns none.
func (r *Request) inOrder(names []string) arguments {
	isNamed := func(name string) bool { return name != "" }
	if r.written == nil || len(r.Positional) != len(names) || slices.ContainsFunc(names, isNamed) {
		return arguments{}
	}
	return arguments{values: r.Positional, marks: r.written.Positional}
}

// Keys returns the store's keys of the rows that the transaction updates or deletes, as Draft.Contested would.
func (d *Direct) Keys() (keys []string) {
	for _, s := range d.statements {
		if s.kind != program.Insert {
			keys = append(keys, string(keyspace.AppendRowKey(nil, s.table, d.values[s.first:s.first+len(s.table.Key)])))
		}
	}
	return keys
}

// Usages yields what each statement uses, as far as a node knows.
func (d *Direct) Usages(yield func(StatementUsage) bool) {
	for _, s := range d.statements {
		usage := StatementUsage{Shape: s.shape}
		if s.kind != program.Insert {
			usage.Used.Rows = 1
		}
		if !yield(usage) {
			return
		}
	}
}

// constant is a literal or a parameter of a direct statement.
type constant struct {
	param          int         // its number, or 0
	given, written value.Value // as in arguments

	like     target // has its type
	isStored bool   // it is all of a column's new value
	isKey    bool
}

func boolConstant(v bool) constant { return constant{given: value.OfBool(v)} }

func literalConstant(l *ast.Literal, sign string) (c constant, ok bool) {
	switch l.Kind {
	case ast.LitNull:
		return c, true
	case ast.LitString:
		return constant{given: value.OfString(l.Value)}, true
	case ast.LitInteger:
		i, err := strconv.ParseInt(l.Value, 10, 64)
		if sign == "-" {
			i = -i
		}
		return constant{given: value.OfInt(i)}, err == nil
	case ast.LitFloat:
		return constant{written: value.OfString(sign + l.Value)}, true // only SQLite knows which double it would read
	}
	return c, false
}

// value converts the constant. It reports false unless SQLite would surely get the same.
func (c *constant) value() (value.Value, bool) {
	kind := kindOf(c.like.table, c.like.column)
	isMarked := c.written.Kind() == value.Bool
	switch v := c.given; {
	case isMarked && kind != lang.KDecimal: // the comparison would be one of decimals
		return v, false
	case c.written.Kind() == value.String:
		return c.fraction(kind)
	case v.IsNull():
		return v, !c.isKey
	case v.Kind() == value.Bool:
		return v, kind == lang.KBool
	case v.Kind() == value.Int:
		return fromInt(kind, v.Int())
	case v.Kind() == value.Uint && v.Uint() <= math.MaxInt64:
		return fromInt(kind, int64(v.Uint()))
	case v.Kind() == value.Uint:
		return v, kind == lang.KUint
	case v.Kind() == value.String:
		return c.text(kind, v.Str())
	}
	return value.Value{}, false
}

// fraction converts a number with a point or an exponent.
func (c *constant) fraction(kind lang.Kind) (value.Value, bool) {
	if kind != lang.KDecimal {
		return c.given, kind == lang.KDouble && c.param > 0
	}
	exact, err := value.ParseDecimal(c.written.Str())
	if err != nil || c.param == 0 {
		return exact, err == nil
	}
	// Depending on its other uses, a parameter may become a double first.
	rounded, err := decimalOf(c.given)
	return exact, err == nil && value.Equal(exact, rounded) && survivesDouble(c.written.Str())
}

func (c *constant) text(kind lang.Kind, text string) (value.Value, bool) {
	switch kind {
	case lang.KString:
		return value.OfString(text), !strings.Contains(text, "\x00")
	case lang.KInt: // clients send large ones like that
		i, err := strconv.ParseInt(text, 10, 64)
		return value.OfInt(i), err == nil && strconv.FormatInt(i, 10) == text
	case lang.KDecimal, lang.KTimestamp, lang.KDate:
		return fromText(kind, []byte(text))
	case lang.KDuration:
		return parseDuration(text)
	case lang.KBytes:
		v, ok := parseBytes(text)
		return v, ok && c.like.param
	case lang.KJSON:
		v, ok := c.like.fitJSON([]byte(text))
		return v, ok && c.isStored
	}
	return value.Value{}, false
}
