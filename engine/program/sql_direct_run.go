package program

import (
	"cmp"

	"lockstep/engine/lang"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// errDeclined ends a direct transaction whose result could differ from that of SQLite. A node then evaluates it.
var errDeclined = &StaleError{Why: "the log has left the statements to a node"}

// usualCount is the number of statements, or of returned columns, that cause no garbage. Every replica would make it.
const usualCount = 8

// RunDirect executes a direct transaction on a state. It forgets earlier ones, but uses their memory again.
// The error may be a *StaleError. denied returns the abort that an error of the state stands for, or nil.
func (r *SQLRun) RunDirect(p *Program, st State, denied func(error) *Abort) (value.Value, *Abort, error) {
	*r = SQLRun{run: run{f: r.f, st: st, lim: r.lim, fields: r.fields}, given: r.given}
	var few [usualCount]value.Value
	results := few[:0]
	for i, s := range p.direct {
		r.Begin(s.table, i)
		var fewRows [1]value.Value
		changes, rows, abort, err := r.direct(s, fewRows[:0], denied)
		if abort == nil && err == nil {
			abort, err = r.endExpecting(s.expect, changes)
		}
		// It costs a bit more than the writes of an evaluation, so only those can tell where a limit is.
		if a := cmp.Or(abort, denied(err)); a != nil && (a.Code == CodeCostExceeded || a.Code == CodeLimitExceeded) {
			return value.Value{}, nil, errDeclined
		}
		if abort != nil || err != nil {
			return value.Value{}, abort, err
		}
		results = append(results, statementResult(r.f.Arena, changes, s.columns, rows))
	}
	result := r.f.Arena.List(results)
	if result.TooLarge() {
		return value.Value{}, nil, errDeclined
	}
	return result, nil, nil
}

// direct makes the writes of a statement, and appends the rows of its result.
func (r *SQLRun) direct(s *directStatement, rows []value.Value, denied func(error) *Abort) (changes int, _ []value.Value, abort *Abort, err error) {
	var old value.Value
	if s.Kind != Insert {
		if old, err = r.matchingRow(s, denied); old.IsNull() || err != nil {
			return 0, nil, nil, err
		}
	}
	// Nodes find all values before they write the first row, so a wrong one comes before any other abort.
	for i := 1; i < s.Rows; i++ {
		if !r.fill(s, i, old) {
			return 0, nil, nil, errDeclined
		}
	}
	for i := range s.Rows {
		if !r.fill(s, i, old) {
			return 0, nil, nil, errDeclined
		}
		row, abort, err := r.writeFields(s.Kind)
		if abort != nil || err != nil {
			return 0, nil, abort, err
		}
		if len(s.places) > 0 {
			var few [usualCount]value.Value
			fields := few[:0]
			for _, place := range s.places {
				fields = append(fields, row.Field(place))
			}
			rows = append(rows, r.f.Arena.List(fields))
		}
		if r.cells += len(s.places); r.cells > value.MaxNodes {
			return 0, nil, nil, errDeclined
		}
	}
	return s.Rows, rows, nil, nil
}

// matchingRow returns the row of an UPDATE or DELETE, or null. A hidden row is like a missing one.
func (r *SQLRun) matchingRow(s *directStatement, denied func(error) *Abort) (value.Value, error) {
	t := s.table.Table
	row, err := r.st.Get(t, r.constants()[s.key:s.key+len(t.Key)])
	if abort := denied(err); abort != nil && abort.Code == CodeForbidden {
		return value.Value{}, nil
	}
	if row.IsNull() || err != nil {
		return value.Value{}, err
	}
	if fault := r.f.Meter.Charge(readCost + uint64(len(s.Where)*rowBytes(row))/bytesPerUnit); fault != nil {
		return value.Value{}, errDeclined
	}
	matches := true
	for i := range s.Where { // SQLite may try them in any order, so each could be the one that fails
		holds, ok := r.holds(&s.Where[i], row)
		if !ok {
			return value.Value{}, errDeclined
		}
		matches = matches && holds
	}
	if !matches {
		return value.Value{}, nil
	}
	return row, nil
}

func (r *SQLRun) constants() []value.Value { return r.f.Slots[schema.ParamsSlot].Elems() }

// holds evaluates a comparison. ok is false if it leaves that to SQLite.
func (r *SQLRun) holds(w *Comparison, row value.Value) (holds, ok bool) {
	left, leftOK := r.sum(w.Left, row, 0)
	right, rightOK := r.sum(w.Right, row, 0)
	switch {
	case !leftOK || !rightOK:
		return false, false
	case len(w.Right) == 0 && left.IsNull():
		return w.Accepts&Null != 0, true
	case len(w.Right) == 0:
		return w.Accepts&NotNull != 0, true
	case left.IsNull() || right.IsNull():
		return false, true
	}
	order, ok := value.Compare(left, right)
	return w.Accepts&[]Order{Less, Equal, Greater}[cmp.Compare(order, 0)+1] != 0, ok
}

// fill puts the i-th row of a statement into r.fields. It reports false for a value that doesn't fit.
func (r *SQLRun) fill(s *directStatement, i int, old value.Value) bool {
	t, fields := s.table, r.newFields()
	if s.Kind != Insert {
		for _, column := range t.Key {
			fields[column], r.given[column] = old.Field(column), true
		}
	}
	for _, set := range s.Set {
		v, ok := r.sum(set.Value, old, i*len(s.Set))
		switch c := &t.Columns[set.place]; {
		case !ok:
			return false
		case !v.IsNull() || c.Optional:
			fields[set.place], r.given[set.place] = v, true
		case s.Kind != Insert || !c.Sequence && c.Computed == nil: // there, null means omitted
			return false
		}
	}
	return true
}

// sum evaluates terms on a row, with the constants from an offset on. It reports false after an overflow.
func (r *SQLRun) sum(terms Sum, row value.Value, offset int) (total value.Value, ok bool) {
	for i, term := range terms {
		v, ok := r.operand(term, row, offset)
		switch {
		case !ok:
			return total, false
		case i == 0:
			total = v
		case total.IsNull() || v.IsNull():
			total = value.Value{}
		default:
			if total, ok = add(total, v, term.Subtracts); !ok {
				return total, false
			}
		}
	}
	return total, true
}

func (r *SQLRun) operand(term Term, row value.Value, offset int) (v value.Value, ok bool) {
	if term.Operand == NextConstant {
		return r.constants()[term.place+offset], true
	}
	v = row.Field(term.place)
	if term.Operand == RowRevision { // SQL can't read that of the transaction's own writes
		return v, v.Int() != r.st.Revision()
	}
	// Early language versions could store a list or map in a column of another type.
	typ := r.table.Columns[term.place].Type
	return v, v.IsNull() || typ.Kind == lang.KJSON || v.Kind() == kindOf(typ.Kind)
}

// add takes two ints or two decimals.
func add(a, b value.Value, subtracts bool) (value.Value, bool) {
	switch {
	case a.Kind() == value.Decimal && subtracts:
		return value.SubDecimal(a, b)
	case a.Kind() == value.Decimal:
		return value.AddDecimal(a, b)
	case subtracts:
		n := a.Int() - b.Int()
		return value.OfInt(n), (n < a.Int()) == (b.Int() > 0)
	}
	n := a.Int() + b.Int()
	return value.OfInt(n), (n > a.Int()) == (b.Int() > 0)
}
