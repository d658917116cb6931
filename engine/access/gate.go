package access

import (
	"errors"

	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// gate has the caller's permissions for one table: the rows that fulfil one of the
// conditions.
type gate struct {
	readAll, writeAll bool
	read, write       []*lang.Expr
	keyed             bool  // the conditions need only the key of a row
	columns           []int // that the conditions may use, and the RevisionIndex

	// changes has the condition of a call's writes, or is nil. It applies on top of write and writeAll.
	changes []*lang.Expr
}

// gateOf combines the permissions of several roles for a table.
func gateOf(list []*rights, table string) *gate {
	g := &gate{keyed: true}
	add := func(rules []tableRule, all *bool, some *[]*lang.Expr) {
		for i := range rules {
			switch r := &rules[i]; {
			case r.name != All && r.name != table:
			case r.when == nil:
				*all = true
			default:
				*some, g.keyed = append(*some, r.when), g.keyed && r.keyed
				g.columns = append(g.columns, r.columns...)
			}
		}
	}
	for _, r := range list {
		add(r.read, &g.readAll, &g.read)
		add(r.write, &g.writeAll, &g.write)
	}
	return g
}

// A caller who may write a row may also read it.
func (g *gate) reads() bool  { return g.readAll || len(g.read) > 0 || g.writes() }
func (g *gate) writes() bool { return g.writeAll || len(g.write) > 0 }

// hides reports whether the caller may be unable to see some rows. g may be nil.
func (g *gate) hides() bool { return g != nil && !g.readAll && !g.writeAll }

// protects reports whether the caller may be unable to write some rows. g may be nil.
func (g *gate) protects() bool { return g != nil && (!g.writeAll || g.changes != nil) }

// free reports whether no row needs to be checked.
func (g *gate) free() bool { return g.writeAll || g.readAll && len(g.write) == 0 }

// denied ends the run of a program that needs a missing permission. It is an abort, but
// has to be returned as an error.
type denied struct{ abort *program.Abort }

func (d *denied) Error() string { return d.abort.Error() }

// Denied returns the abort if a guarded State returned err because of a missing
// permission; otherwise nil.
func Denied(err error) *program.Abort {
	if d, ok := errors.AsType[*denied](err); ok {
		return d.abort
	}
	return nil
}

// Over returns the state with only the caller's permissions. Afterwards, the Pass can
// only be used by one run at a time.
func (p *Pass) Over(st program.State) program.State {
	if !p.LimitsRows() && !p.counters {
		return st
	}
	return &guarded{State: st, pass: p}
}

// LimitsRows reports whether conditions on rows may apply.
func (p *Pass) LimitsRows() bool {
	return len(p.gates) > 0 || p.calling != nil || p.limited != nil || p.unsure
}

// guarded is a state that restricts access to rows.
type guarded struct {
	program.State
	pass *Pass
}

// passes reports whether a row fulfils one of the conditions.
func (p *Pass) passes(row value.Value, lists ...[]*lang.Expr) (bool, error) {
	p.frame.Slots[rowSlot] = row
	for _, list := range lists {
		for _, x := range list {
			v, fault := x.Eval(&p.frame)
			switch err := p.lookups.Err(); {
			case err != nil:
				return false, err
			case fault != nil && fault.Kind == lang.FaultCost:
				return false, overCost(fault)
			case fault == nil && v.Kind() == value.Bool && v.Bool():
				return true, nil
			}
		}
	}
	return false, nil
}

func overCost(fault *lang.Fault) error {
	return &denied{&program.Abort{Code: fault.Code(), Step: Step, Message: fault.Message(), Fault: fault}}
}

func (g *guarded) sees(t *schema.Table, row value.Value) (bool, error) {
	may := g.pass.gates[t.Name]
	if !may.hides() || row.IsNull() {
		return true, nil
	}
	return g.pass.passes(row, may.read, may.write)
}

// Get denies access to a hidden row. If it pretended that the row does not exist, the row
// could be overwritten.
func (g *guarded) Get(t *schema.Table, key []value.Value) (value.Value, error) {
	may := g.pass.gates[t.Name]
	byKey := g.pass.ofUser && may != nil && may.keyed // so no user learns which keys another tenant has
	if byKey && g.pass.judgesKeyFirst && may.hides() {
		if err := g.checkSees(t, key, rowWith(t, t.Key, key)); err != nil {
			return value.Value{}, err
		}
		return g.State.Get(t, key)
	}
	row, err := g.State.Get(t, key)
	if err != nil {
		return row, err
	}
	judged := row
	if byKey && row.IsNull() {
		judged = rowWithKey(t, key)
	}
	if err := g.checkSees(t, key, judged); err != nil {
		return value.Value{}, err
	}
	return row, nil
}

func (g *guarded) checkSees(t *schema.Table, key []value.Value, row value.Value) error {
	ok, err := g.sees(t, row)
	if err != nil || ok {
		return err
	}
	return outOfReach("see", t, key)
}

// rowWithKey returns a row whose other columns are null.
func rowWithKey(t *schema.Table, key []value.Value) value.Value {
	fields := make([]value.Value, len(t.RowType.Fields))
	for i, column := range t.Key {
		fields[column] = key[i]
	}
	return value.OfObject(t.RowType.Shape, fields)
}

func outOfReach(what string, t *schema.Table, key []value.Value) error {
	return &denied{refuse(Step, "the caller may not "+what+" the row "+program.KeyText(key)+" of "+t.Name)}
}

// Snapshot is a state that is read outside the log. It limits the work for hidden rows itself.
type Snapshot interface {
	// ScanVisible visits the rows that sees accepts. Its answer depends only on some columns.
	ScanVisible(t *schema.Table, span *program.Span, sees func(value.Value) (bool, error), columns []int, visit func(value.Value) bool) error
	// ChargeHidden takes the cost of the conditions on a hidden row, which the query's own budget doesn't bear.
	ChargeHidden(cost uint64)
}

// Scan skips hidden rows. Only a transaction has a budget for them, because the log waits for it.
func (g *guarded) Scan(t *schema.Table, span *program.Span, visit func(value.Value) bool) error {
	may := g.pass.gates[t.Name]
	snapshot, isQuery := g.State.(Snapshot)
	if !isQuery || !may.hides() {
		return g.scanWithinBudget(t, span, visit)
	}
	meter := g.pass.frame.Meter
	sees := func(row value.Value) (bool, error) {
		before := meter.Used
		visible, err := g.pass.passes(row, may.read, may.write)
		if !visible {
			snapshot.ChargeHidden(meter.Used - before)
			meter.Used = before
		}
		return visible, err
	}
	return snapshot.ScanVisible(t, span, sees, may.columns, visit)
}

func (g *guarded) scanWithinBudget(t *schema.Table, span *program.Span, visit func(value.Value) bool) error {
	if g.pass.ofUser && g.pass.judgesKeyFirst && g.pass.gates[t.Name].hides() {
		blurred, err := g.blur(t, span)
		if blurred == nil {
			return err
		}
		span = blurred
	}
	var failed error
	err := g.State.Scan(t, span, func(row value.Value) bool {
		ok, err := g.sees(t, row)
		if failed = err; err != nil {
			return false
		}
		if ok {
			return visit(row)
		}
		// The run only counts the rows that it receives. This cost limits skipped rows to
		// the same number.
		if fault := g.pass.frame.Meter.Charge(hiddenCost); fault != nil {
			failed = overCost(fault)
		}
		return failed == nil
	})
	if err == nil {
		err = failed
	}
	return err
}

// LastWriter also denies access to hidden rows.
func (g *guarded) LastWriter(t *schema.Table, key []value.Value) (int64, error) {
	if _, err := g.Get(t, key); err != nil {
		return 0, err
	}
	return g.State.LastWriter(t, key)
}

// Put checks the caller's permission for both the old and the new row.
func (g *guarded) Put(t *schema.Table, key []value.Value, row, old value.Value) (*program.Abort, error) {
	err := g.writes(t, key, old)
	if err == nil {
		err = g.writes(t, key, row)
	}
	if err == nil {
		err = g.checkNumbers(t, row, old)
	}
	if err != nil {
		if abort := Denied(err); abort != nil {
			return abort, nil // the run adds the step
		}
		return nil, err
	}
	return g.State.Put(t, key, row, old)
}

// Delete checks the caller's permission for the old row.
func (g *guarded) Delete(t *schema.Table, key []value.Value, old value.Value) error {
	if err := g.writes(t, key, old); err != nil {
		return err
	}
	return g.State.Delete(t, key, old)
}

func (g *guarded) writes(t *schema.Table, key []value.Value, row value.Value) error {
	may := g.pass.gates[t.Name]
	if !may.protects() || row.IsNull() {
		return nil
	}
	ok, err := g.pass.mayWrite(may, row)
	switch {
	case ok || err != nil:
		return err
	case may.changes != nil: // the procedure may have found a key that the caller must not see
		return &denied{refuse(Step, "the call would change a row of "+t.Name+" that the caller may not write")}
	}
	return outOfReach("write", t, key)
}

func (p *Pass) mayWrite(may *gate, row value.Value) (bool, error) {
	if !may.writeAll {
		if ok, err := p.passes(row, may.write); !ok {
			return false, err
		}
	}
	if may.changes == nil {
		return true, nil
	}
	return p.passes(row, may.changes)
}

// FilterColumns returns the columns that a RowFilter may use, and the RevisionIndex if it uses that.
func (p *Pass) FilterColumns(t *schema.Table) []int {
	if may := p.gates[t.Name]; may != nil {
		return may.columns
	}
	return nil
}

// RowFilter returns a function that reports whether the caller may see a row of a table. It is
// nil if the caller sees all rows. The cost limit applies to each row alone, so the user of the
// filter must limit their number.
func (p *Pass) RowFilter(t *schema.Table) func(row value.Value) (bool, error) {
	may := p.gates[t.Name]
	if !may.hides() {
		return nil
	}
	return func(row value.Value) (bool, error) {
		p.frame.Meter.Used = 0
		return p.passes(row, may.read, may.write)
	}
}
