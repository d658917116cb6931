package program

import (
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// agree checks the second values of columns that a step writes under both their names.
func (r *run) agree(at string, t *schema.Table, repeated []assignment, fields []value.Value) *Abort {
	for _, a := range repeated {
		v, fault := a.expr.Eval(r.f)
		if fault != nil {
			return faulted(at, fault)
		}
		if !value.Equal(v, fields[a.column]) {
			return &Abort{Code: CodeInvalid, Step: at, Message: disagreement(t, a.column)}
		}
	}
	return nil
}

// agrees notes a value of a renamed column. It is false if the row has given another one.
func (w *rowTyper) agrees(column int, v value.Value) bool {
	if w.renamed == nil {
		w.renamed = map[int]value.Value{}
	}
	first, repeated := w.renamed[column]
	w.renamed[column] = v
	return !repeated || value.Equal(first, v)
}

func disagreement(t *schema.Table, column int) string {
	c := &t.Columns[column]
	return c.RenamedFrom + " and " + c.Name + " are the same column of " + t.Name + " and were given different values; write only " + c.Name
}
