package program

import (
	"slices"

	"lockstep/engine/lang"
	"lockstep/engine/schema"
	"lockstep/engine/schema/tree"
	"lockstep/engine/value"
)

// rowAttempts is what each row of a schedule gets, unless it declares retry.
const rowAttempts = 3

// compileOverSchedule compiles over, call, params and retry. The invocation has only the params
// that the schedule gives. The others come from columns.
func (c *Compiled) compileOverSchedule(s *Schedule, comp *compiler, at tree.Cursor) {
	if s.retry = readRetry(at.Field("retry")); !at.Field("retry").Here() {
		s.retry.Attempts = rowAttempts
	}
	table, hasTable := at.Field("over").Text()
	called, hasName := comp.callee(at.Field("call"))
	given := at.Field("params")
	if !hasTable || !hasName || given.Here() && !given.IsMap() {
		return
	}
	t, refused := c.importTable(table)
	if refused != nil {
		at.Field("over").Report(tree.Problem{Fault: tree.Invalid, Detail: refused.Errors[0].Detail, Names: refused.Errors[0].Names})
		return
	}
	name := called.name
	index, ok := c.Procedure(name)
	if !ok { // a broken procedure has its own error
		return
	}
	o := &Over{Table: t, Procedure: c.Procs[index]}
	var names []string
	for _, e := range given.Entries() {
		names = append(names, e.Key)
		if known := o.Procedure.ParamsType.Shape.Fields; !slices.Contains(known, e.Key) {
			e.Value.Fail(tree.Invalid, "the procedure %s has no param %q; %s", name, e.Key, listed("params", known))
		}
	}
	o.match(names, func(param, problem string) { at.Fail(tree.Invalid, "the param %q of %s: %s", param, name, problem) })
	s.Over, s.name, s.params = o, o.Procedure.Name, o.constants.ParamsType
	comp.base = comp.base.With(lang.Var{Name: "row", Type: lang.Type{Kind: lang.KObject, Object: t.RowType}, Slot: schema.RowSlot})
	for _, p := range o.constants.Params {
		s.args = append(s.args, comp.shaped(given.Field(p.Name), &p.Type, (*lang.Expr).AsStrictArgument, "the value doesn't fit the param "+p.Name))
	}
}

// RunsOver reports whether a schedule calls its procedure for the rows of a table. s may be nil.
func (s *Schedule) RunsOver(table uint32) bool {
	return s != nil && s.Over != nil && s.Over.Table.ID == table
}

// ParamsFor returns the procedure's params for a row of the schedule's table.
func (s *Schedule) ParamsFor(row value.Value, tx *lang.Tx, meter *lang.Meter) (value.Value, *Abort) {
	f := s.frame(tx, meter)
	f.Slots[schema.RowSlot] = row
	call, abort := s.evaluate(f, "params")
	if abort != nil {
		return value.Value{}, abort
	}
	given, fault := lang.Conform(call.Params, lang.Type{Kind: lang.KObject, Object: s.params})
	if fault != nil {
		return value.Value{}, faulted("params", fault)
	}
	return s.Over.Params(row, given), nil
}
