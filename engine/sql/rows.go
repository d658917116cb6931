package sql

import (
	"cmp"
	"errors"
	"regexp"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/ncruces/go-sqlite3"

	"lockstep/engine/lang"
	"lockstep/engine/value"
)

const maxRowBytes = 16 << 20 // of the result

// Column describes a column of a result.
type Column struct {
	Name string `json:"name"`
	// Type is a type of the schema language, or "any".
	Type string `json:"type"`
}

// Rows is the result of a running statement. It is not safe for concurrent use.
type Rows struct {
	pool   *Pool
	conn   *conn // nil after Close
	run    run
	names  []string
	values []value.Value
	seen   []kindSet // by column
	done   bool
	misfit string // why a value of the present row doesn't fit its target

	request *Request // to start again with another plan
	begun   bool
}

func (r *Rows) start(request *Request) error {
	c := r.conn
	if c.db == nil {
		if err := c.open(); err != nil {
			return err
		}
	}
	prefix := ""
	if r.run.explain = request.Explain; r.run.explain {
		prefix = "explain query plan "
	}
	s, err := c.prepare(prefix, strings.TrimPrefix(request.Text, "\ufeff"), request)
	if err != nil {
		return err
	}
	args, err := request.arguments(s.params)
	if err != nil {
		return err
	}
	if request.written != nil {
		written, _ := request.written.arguments(s.params) // it has the same names
		if err := s.keepDigits(args, written); err != nil {
			return err
		}
	}
	if err := cmp.Or(s.adaptArguments(args), c.checkModifiers(s, args)); err != nil {
		return err
	}
	if r.names = s.columns; r.run.explain {
		r.names = []string{"step", "parent", "plan"}
	}
	if d := r.run.derived; d != nil && d.into != nil && len(d.into) != len(r.names) {
		return invalid("the SELECT has %d values for %d columns", len(r.names), len(d.into))
	}
	r.values, r.seen = make([]value.Value, len(r.names)), make([]kindSet, len(r.names))
	r.request, r.run.args = request, args
	for i, v := range args {
		if err := bind(s.Stmt, i+1, v); err != nil {
			return err
		}
	}
	return nil
}

// Next moves to the next row. It returns false at the end and after an error.
func (r *Rows) Next() bool {
	switch {
	case r.done || r.Err() != nil:
	case r.begun:
		r.fail(guard(r.step))
	default:
		r.begun = true
		r.fail(guard(r.firstStep))
	}
	return !r.done && r.Err() == nil
}

// virtualIndex is the part of SQLite's explanations that means nothing to our users.
var virtualIndex = regexp.MustCompile(`^(?:SCAN|SEARCH) (.*) VIRTUAL TABLE INDEX \d+:`)

func (r *Rows) step() error {
	s := r.run.statement
	if r.conn.stepping = true; !s.Step() {
		r.done = true
		return s.Err()
	}
	if r.run.explain {
		plan := virtualIndex.ReplaceAllString(s.ColumnText(3), "READ $1 ")
		r.values = []value.Value{value.OfInt(s.ColumnInt64(0)), value.OfInt(s.ColumnInt64(1)), value.OfString(plan)}
		r.seen = []kindSet{1 << lang.KInt, 1 << lang.KInt, 1 << lang.KString}
		return nil
	}
	if d := r.run.derived; d != nil && d.into != nil {
		return r.stepInto(d.into)
	}
	size := 0
	for i, kind := range s.kinds {
		v := s.ColumnValue(i)
		if v.Type() == sqlite3.NULL {
			r.values[i] = value.Value{}
			continue
		}
		var err error
		if r.values[i], kind, err = s.read(v, kind, s.resultDecoder(i)); err != nil {
			return err
		}
		if kind == lang.KNull {
			return failed("the column %s is infinite, which JSON can't express", r.names[i])
		}
		if kind == lang.KString && s.kinds[i] != lang.KString && r.run.needsUTF8() && !utf8.ValidString(r.values[i].Str()) {
			return failed("the column %s has text that is no UTF-8: cut whole characters with substr() or printf('%%!.3s'), or cast it as blob", r.names[i])
		}
		r.seen[i].add(kind, r.values[i])
		if size += memoryOf(r.values[i]); size > maxRowBytes {
			return overLimit("a row is larger than %d MiB: select fewer or shorter columns", maxRowBytes>>20)
		}
	}
	return r.run.chargeBulk(uint64(size / copiedPerCost))
}

// needsUTF8 is false where an answer may still replace a broken character. The log takes none.
func (r *run) needsUTF8() bool { return r.isStrict || r.inTransaction }

func memoryOf(v value.Value) int {
	const valueBytes = 24
	size := v.Size()
	return size.Bytes + size.Nodes*valueBytes
}

// Values returns the present row. The slice is valid until Next.
func (r *Rows) Values() []value.Value { return r.values }

// Columns describes the result. In SQLite only values have types, so the type of an expression
// is "any" until all rows were read. It stays so if they have several types or only nulls.
func (r *Rows) Columns() []Column {
	columns := make([]Column, len(r.names))
	for i, name := range r.names {
		var kind lang.Kind
		if !r.run.explain {
			kind = r.run.statement.kinds[i]
		}
		switch seen := r.seen[i]; {
		case seen.hasOnly(kind):
		case r.done:
			kind = seen.common()
		default:
			kind = lang.KNull
		}
		columns[i] = Column{name, sqlTypes[kind].name}
	}
	return columns
}

// Err returns the error that ended the result early.
func (r *Rows) Err() error { return r.run.err }

// Cost returns the work done so far, in the units of queries.
func (r *Rows) Cost() uint64 { return r.run.cost }

func (r *Rows) fail(err error) {
	if err != nil {
		_ = r.run.fail(translate(err))
	}
}

// Close ends the statement. A second call does nothing.
func (r *Rows) Close() {
	c, s := r.conn, r.run.statement
	if c == nil {
		return
	}
	r.conn = nil
	reuse := r.Err() == nil && r.run.bulk < maxReuseCost && c.textBytes < maxKeptBytes &&
		len(c.statements) < maxStatements && len(c.plans) < maxPlans && time.Since(c.opened) < maxAge
	if !reuse || guard(func() error { return errors.Join(s.Reset(), s.ClearBindings()) }) != nil {
		c.close()
		return
	}
	c.run = nil
	r.pool.put(c)
}
