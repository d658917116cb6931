package sql

import (
	"cmp"
	"slices"

	"github.com/ncruces/go-sqlite3"

	"lockstep/engine"
	"lockstep/engine/value"
)

// condition is a term with its values in one execution.
type condition struct {
	check
	list []value.Value // of an IN, ascending
}

func (c *condition) allows(r *run, v value.Value) bool {
	if c.op != in {
		return c.check.allows(r, v)
	}
	if v.IsNull() {
		return false
	}
	_, found := slices.BinarySearchFunc(c.list, v, byValue)
	return found
}

// conditions gives the terms of a contest their values. It returns none, and false, for an equality with
// another type, which a rival that promises an order might have to refuse.
func (t *table) conditions(k *contest, args []sqlite3.Value) (list []condition, ok bool, err error) {
	for _, term := range k.terms {
		values, exact, err := term.values(t.kinds[term.column], args[k.arguments[term.constraint]])
		switch {
		case err != nil, !exact && (term.op == equal || term.op == same):
			return nil, false, err
		case !exact:
		case term.op == in || len(values) == 0:
			term.op = in
			list = append(list, condition{check: check{term: term}, list: values})
		case values[0].IsNull():
			term.op = isNull
			list = append(list, condition{check: check{term: term}})
		default:
			if c, ok := term.check(values[0]); ok {
				list = append(list, condition{check: c})
			}
		}
	}
	return list, true, nil
}

// stages has conditions by the point at which a plan can apply them.
type stages struct {
	ofRange []condition
	ofEntry []condition // an entry that fails them saves fetching its row
	ofRow   []condition
}

func (p *plan) stagesOf(conditions []condition) (s stages) {
	for _, c := range conditions {
		narrows := slices.ContainsFunc(p.terms, func(own term) bool { return own.constraint == c.constraint })
		switch {
		case narrows || slices.Contains(p.implied, c.constraint):
			s.ofRange = append(s.ofRange, c)
		case slices.Contains(p.beforeFetch, c.column):
			s.ofEntry = append(s.ofEntry, c)
		default:
			s.ofRow = append(s.ofRow, c)
		}
	}
	return s
}

// screens reports whether a term that doesn't narrow the plan's ranges can still save fetching rows.
func (p *plan) screens(t term) bool {
	return slices.Contains(p.beforeFetch, t.column) && !slices.Contains(p.terms, t)
}

// entryConditions returns what a cursor should try before it fetches a row. SQLite might ask for another column first.
func (t *table) entryConditions(p *plan, args []sqlite3.Value) ([]condition, error) {
	if p.contest == nil || !slices.ContainsFunc(p.contest.terms, p.screens) {
		return nil, nil
	}
	all, _, err := t.conditions(p.contest, args)
	return p.stagesOf(all).ofEntry, err
}

// meets reports whether the present row meets some conditions.
func (r *run) meets(rows *engine.Cursor, conditions []condition) (bool, error) {
	for i := range conditions {
		v, err := rows.Value(conditions[i].column)
		if err != nil || !conditions[i].allows(r, v) {
			return false, cmp.Or(err, r.err)
		}
	}
	return true, nil
}
