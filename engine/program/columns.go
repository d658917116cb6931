package program

import (
	"errors"
	"math"
	"regexp"

	"lockstep/engine/lang"
	"lockstep/engine/prose"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// fit gives the decimals of a new row their scales, and checks one_of.
func (r *run) fit(at string, t *schema.Table, fields []value.Value) *Abort {
	for _, c := range t.Fitted {
		v, misfit := t.Columns[c].Fit(fields[c])
		if misfit == nil {
			fields[c] = v
			continue
		}
		abort := &Abort{Code: CodeEvaluationError, Step: at, Message: clip(t.Name + "." + misfit.Error()), Columns: []string{t.Columns[c].Name}}
		if misfit.OneOf {
			abort.Code = CodeOneOfViolation
		}
		abort.table, abort.row = t, r.f.Arena.Object(t.RowType.Shape, fields)
		return abort
	}
	return nil
}

// compute fills the computed columns of a new row, and tries the conditions of its indexes. A writer may
// repeat the old or the new value of such a column, so that a row that was read can be written back.
func (r *run) compute(at string, t *schema.Table, fields []value.Value, old value.Value) *Abort {
	failed := func(cost uint64, err error, columns ...int) *Abort {
		if fault := r.f.Meter.Charge(cost); fault != nil {
			return faulted(at, fault)
		}
		if err == nil {
			return nil
		}
		abort := &Abort{Code: CodeEvaluationError, Step: at, Message: clip(t.Name + ": " + err.Error()), Columns: t.Names(columns)}
		if misfit, ok := errors.AsType[*schema.Misfit](err); ok && misfit.OneOf {
			abort.Code = CodeOneOfViolation
		}
		return abort
	}
	row := r.f.Arena.Object(t.RowType.Shape, fields)
	for _, c := range t.Computed {
		v, cost, err := t.Columns[c].Compute(row)
		if given := fields[c]; err == nil && !given.IsNull() && !value.Equal(given, v) && (old.IsNull() || !value.Equal(given, old.Field(c))) {
			err = errors.New(t.Columns[c].Name + prose.ComputedDiffers)
		}
		if abort := failed(cost, err, c); abort != nil {
			return abort
		}
		fields[c] = v
	}
	if t.Partial && len(t.Computed) > 0 {
		row = r.f.Arena.Object(t.RowType.Shape, fields)
	}
	for _, x := range t.Indexes {
		const evaluations = 3 // storing the row tries it and the old one again
		_, cost, err := x.Judge(row)
		if abort := failed(evaluations*cost, err); abort != nil {
			return abort
		}
	}
	return nil
}

// numberOmitted fills the sequences that have no expression, either those of the key or the others.
// A row that replaces another keeps its numbers.
func (r *run) numberOmitted(at string, t *schema.Table, given []*lang.Expr, ofKey bool, old value.Value) (*Abort, error) {
	for _, c := range t.Sequences {
		switch {
		case given[c] != nil || t.IsKey(c) != ofKey:
		case !old.IsNull() && !old.Field(c).IsNull():
			r.fields[c] = old.Field(c)
		default:
			if abort, err := r.nextNumber(at, t, c); abort != nil || err != nil {
				return abort, err
			}
		}
	}
	return nil, nil
}

// nextNumber fills a field of the new row. Only storing the row uses the number up.
func (r *run) nextNumber(at string, t *schema.Table, column int) (*Abort, error) {
	last, err := r.st.LastNumber(t, column)
	if name := t.Columns[column].Name; last == math.MaxInt64 {
		return &Abort{Code: CodeEvaluationError, Step: at, Columns: []string{name}, Message: "the sequence " + t.Name + "." + name +
			" has reached the largest int; to restart it, remove the rows with such numbers, and apply the schema without the sequence and then with it"}, err
	}
	r.fields[column] = value.OfInt(last + 1)
	return nil, err
}

// complete gives a column that a row lacks its old value, or else its next number or its default. row is for EvalDefault.
func (r *run) complete(at string, t *schema.Table, column int, given []bool, old value.Value, row int) (*Abort, error) {
	switch c := &t.Columns[column]; {
	case given[column]:
	case !old.IsNull():
		r.fields[column] = old.Field(column)
	case c.Sequence:
		if abort, err := r.nextNumber(at, t, column); abort != nil || err != nil {
			return abort, err
		}
	case c.Default != nil:
		var fault *lang.Fault
		if r.fields[column], fault = EvalDefault(r.f, c, row); fault != nil {
			abort := faulted(at, fault)
			abort.Columns = []string{c.Name}
			return abort, nil
		}
	case c.MustBeGiven():
		return &Abort{Code: CodeInvalid, Columns: []string{c.Name}, Message: c.Name + " needs a value: it is not optional and has no default"}, nil
	}
	given[column] = true
	return nil, nil
}

var txRevision = regexp.MustCompile(`\btx\s*\.\s*revision\b`)

// UsesRevision reports whether a default, which may be nil, depends on the transaction's revision.
func UsesRevision(x *lang.Expr) bool { return x != nil && txRevision.MatchString(x.Source()) }

// EvalDefault evaluates a default for one of a transaction's rows, counted from 1. The row gets its own tx.id, like
// a call of a run over a table, and tx.uuid and tx.random are derived from that. With 0, it has the transaction's.
func EvalDefault(f *lang.Frame, c *schema.Column, row int) (value.Value, *lang.Fault) {
	if id := f.Tx.ID; row > 0 && c.Default.Draws() {
		f.Tx.ID += "/" + itoa(row)
		defer func() { f.Tx.ID = id }()
	}
	return c.EvalDefault(f, 0)
}

// evalColumn evaluates what a step writes to a column of a new row: its own expression, or the default.
func (r *run) evalColumn(c *schema.Column, x *lang.Expr) (value.Value, *lang.Fault) {
	if !c.Random || x != c.Default {
		return x.Eval(r.f)
	}
	r.drawn++
	return c.EvalDefault(r.f, r.drawn)
}
