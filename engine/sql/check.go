package sql

import (
	"cmp"
	"slices"

	"github.com/ncruces/go-sqlite3"

	"lockstep/engine"
	"lockstep/engine/value"
)

// check compares a column with a literal of the statement. The planner tries it on a sample, and
// a cursor skips the rows that fail it, which is cheaper than giving them to SQLite. Like a range,
// a check may allow too much but never too little.
type check struct {
	term
	with    value.Value
	pattern []patternItem
}

// maxChecks limits the work of a plan on its sample.
const maxChecks = 16

// literal returns the check for a term, if its other side is a literal of the column's type.
func (t *table) literal(term term, info *sqlite3.IndexInfo) (c check, ok bool) {
	if c.term = term; term.op == isNull {
		return c, true
	}
	v, err := info.RHSValue(term.constraint)
	if err != nil || term.op == in || v.Type() == sqlite3.NULL {
		return c, false
	}
	if c.with, ok = bound(t.kinds[term.column], v); !ok {
		return c, false
	}
	return term.check(c.with)
}

// check returns the check of a term with a value, unless that is a long pattern.
func (t term) check(with value.Value) (c check, ok bool) {
	c = check{term: t, with: with}
	switch text := c.with.Str(); {
	case t.op != like && t.op != glob:
	case len(text) > sampledText:
		return c, false
	case t.op == like:
		c.pattern = parseLike([]rune(text), -1)
	default:
		c.pattern = parseGlob([]rune(text), -1)
	}
	return c, true
}

// allows tries a value. A pattern may be slow, so it is charged to a run.
func (c *check) allows(r *run, v value.Value) bool {
	switch {
	case c.op == isNull || v.IsNull():
		return c.op == isNull && v.IsNull()
	case c.op == like || c.op == glob:
		return v.Kind() != value.String || r.match(c.pattern, []byte(v.Str()))
	}
	order, comparable := value.Compare(v, c.with)
	return !comparable || order == 0 || c.op == atLeast && order > 0 || c.op == atMost && order < 0
}

// allowsText uses operators, because only they compare bytes with a string without a copy.
func (c *check) allowsText(r *run, text []byte) bool {
	switch with := c.with.Str(); c.op {
	case like, glob:
		return r.match(c.pattern, text)
	case atLeast:
		return string(text) >= with
	case atMost:
		return string(text) <= with
	default:
		return string(text) == with
	}
}

// sieve returns the Sieve for the column that some checks probably narrow most, or nil. It leaves out
// patterns, because they are charged to a run, which may block.
func (t *table) sieve(checks []check) *engine.Sieve {
	var best []check
	for _, first := range checks {
		ofColumn := slices.DeleteFunc(slices.Clone(checks), func(c check) bool {
			return c.column != first.column || c.column == t.RevisionIndex() || c.op == like || c.op == glob
		})
		if narrowing(ofColumn) > narrowing(best) {
			best = ofColumn
		}
	}
	if len(best) == 0 {
		return nil
	}
	return engine.NewSieve(t.Table, best[0].column, func(encoded []byte) bool {
		text, isText := value.ShortText(encoded)
		for i := range best {
			if c := &best[i]; isText && c.with.Kind() == value.String {
				if !c.allowsText(nil, text) {
					return true
				}
			} else if v, _, err := value.DecodeBinary(encoded); err == nil && !c.allows(nil, v) {
				return true
			}
		}
		return false
	})
}

// narrowing counts an equality as two limits.
func narrowing(checks []check) (limits int) {
	for _, c := range checks {
		if limits++; c.op == equal || c.op == same {
			limits++
		}
	}
	return limits
}

// passes reports whether the present row meets some checks.
func (r *run) passes(rows *engine.Cursor, checks []check) (bool, error) {
	for i := range checks {
		c := &checks[i]
		if c.with.Kind() == value.String {
			if text, ok := value.ShortText(rows.Encoded(c.column)); ok { // saves a copy
				if !c.allowsText(r, text) {
					return false, r.err
				}
				continue
			}
		}
		if v, err := rows.Value(c.column); err != nil || !c.allows(r, v) {
			return false, cmp.Or(err, r.err)
		}
	}
	return true, nil
}
