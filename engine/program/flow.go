package program

import (
	"errors"
	"slices"

	"lockstep/engine/lang"
	"lockstep/engine/schema"
	"lockstep/engine/schema/tree"
	"lockstep/engine/value"
)

// This file has the steps of lang.UpkeepVersion that change a name or leave a list of steps.

// A jump passes through the lists of steps as an error, so other steps pay nothing for it.
var (
	errBreak    = errors.New("break")
	errContinue = errors.New("continue")
	errReturn   = errors.New("return")
)

func isJump(err error) bool { return err == errBreak || err == errContinue || err == errReturn }

// assignStep gives a variable its first value, or a later one.
type assignStep struct {
	at, kind string
	binding
}

func (s *assignStep) run(r *run) (*Abort, error) {
	if abort := r.begin(s.at); abort != nil {
		return abort, nil
	}
	v, fault := s.expr.Eval(r.f)
	if fault != nil {
		return faulted(s.at, fault), nil
	}
	r.f.Slots[s.slot] = v
	return nil, nil
}

// jumpStep is break, continue or return.
type jumpStep struct {
	at     string
	jump   error
	result *lang.Expr // of a return; nil: null
}

func (s *jumpStep) run(r *run) (abort *Abort, err error) {
	if abort = r.begin(s.at); abort == nil && s.result != nil {
		r.returned, abort = r.result(s.at, s.result)
	}
	if abort != nil {
		return abort, nil
	}
	return nil, s.jump
}

func (c *compiler) flowStep(kind string, body tree.Cursor, name string, depth int) step {
	switch kind {
	case "var":
		return c.varStep(body, name)
	case "assign":
		return c.assignStep(body, name)
	case "return":
		if depth == 1 {
			body.Fail(tree.Invalid, "this step is for leaving early, inside if or each; at the end, write the field return, or nothing")
		}
		if c.ended = true; !body.Object(nil, "value") {
			return nil
		}
		s := &jumpStep{at: name, jump: errReturn, result: c.expr(body.Field("value"), nil)}
		c.texts.returned(body.Field("value"))
		c.returns, c.givesValue = append(c.returns, s), c.givesValue || body.Field("value").Here()
		return s
	}
	if c.ended = true; body.Object(nil) && c.loops == 0 {
		body.Fail(tree.Invalid, "%s belongs inside each", kind)
	}
	return &jumpStep{at: name, jump: map[string]error{"break": errBreak, "continue": errContinue}[kind]}
}

func (c *compiler) varStep(body tree.Cursor, name string) step {
	if !body.Object([]string{"name", "value"}, "type", "optional") {
		return nil
	}
	s, first, t := &assignStep{at: name, kind: "var"}, body.Field("value"), lang.Type{Kind: lang.KJSON}
	variable, named := body.Field("name").Text()
	if declared := body.Field("type"); declared.Here() {
		t = c.typeAt(declared, variable, 0).General()
		t.Nullable = body.Field("optional").Flag()
		s.expr = c.assigned(first, t, variable)
	} else if s.expr = c.expr(first, nil); body.Field("optional").Here() {
		body.Field("optional").Fail(tree.Malformed, "optional needs a type")
	} else if s.expr != nil && s.expr.Type().Kind == lang.KNull {
		first.Fail(tree.Invalid, "null doesn't tell the type of %s; declare it, as in var %[1]s: int? = null", variable)
	} else if s.expr != nil {
		t = s.expr.Type().General()
	}
	if !named {
		return nil
	}
	if s.slot = c.bind(body.Field("name"), variable, t); s.slot != noSlot {
		c.variables = append(slices.Clip(c.variables), variable)
		c.texts.bind(variable, first)
	}
	return s
}

// typeAt reads the type of a variable. That is one of a param, or has a table's name for its rows.
func (c *compiler) typeAt(at tree.Cursor, name string, depth int) lang.Type {
	_, scalar := schema.ScalarType(at.Node.Text)
	if t := c.schema.Table(at.Node.Text); t != nil && at.Node.Kind == tree.String && !scalar {
		return lang.Type{Kind: lang.KObject, Object: t.RowType}
	}
	if elements := at.Elements(); len(elements) == 1 && depth == 0 {
		return lang.Type{Kind: lang.KList, Elem: new(c.typeAt(elements[0], name, 1))}
	}
	if t, ok := schema.TypeAt(at, name, c.env.Version()); ok {
		return t
	}
	return lang.Type{Kind: lang.KJSON}
}

func (c *compiler) assignStep(body tree.Cursor, name string) step {
	if !body.Object([]string{"name", "value"}) {
		return nil
	}
	at, next := body.Field("name"), body.Field("value")
	variable, ok := at.Text()
	switch v, bound := lookup(c.bound, variable); {
	case !ok:
	case !bound:
		at.Fail(tree.Invalid, "there is no variable %q; declare it first, with var", variable)
	case !slices.Contains(c.variables, variable):
		at.Fail(tree.Invalid, "%s can't change; declare it with var, before the if or each that changes it", variable)
	default:
		s := &assignStep{at: name, kind: "assign", binding: binding{v.Slot, c.assigned(next, v.Type, variable)}}
		c.texts.assign(variable, next)
		return s
	}
	return nil
}

// assigned compiles a value for a variable.
func (c *compiler) assigned(at tree.Cursor, want lang.Type, variable string) *lang.Expr {
	if !at.Here() || at.Node.Kind != tree.String {
		return c.expr(at, &want)
	}
	c.convertText(at, nil, &want)
	x := c.expr(at, nil)
	if x == nil {
		return nil
	}
	assigned, err := x.Assigned(want)
	if kind := x.Type().Kind; err != nil && want.Kind == lang.KInt && (kind == lang.KDecimal || kind == lang.KDouble) { // int(...) would cut it
		at.Fail(tree.Invalid, "%s is an int, and this is a %s; declare it as var %[1]s: %[2]s = 0", variable, lang.Type{Kind: kind}.Structure())
	} else if err != nil {
		at.Fail(tree.Invalid, "%s can't take this: %s; or declare another type, as in var %[1]s: decimal = 0", variable, err)
	}
	return assigned
}

// unite gives all returns of a program one type, and returns that.
func (c *compiler) unite(last **lang.Expr, reachesEnd bool) lang.Type {
	var results []**lang.Expr
	var types []lang.Type
	if reachesEnd {
		results = append(results, last)
	}
	for _, s := range c.returns {
		results = append(results, &s.result)
	}
	for _, x := range results {
		if types = append(types, lang.Type{Kind: lang.KNull}); *x != nil {
			types[len(types)-1] = (*x).Type()
		}
	}
	common := lang.Common(types)
	for _, x := range results {
		if *x != nil && common.Kind == lang.KDecimal {
			*x, _ = (*x).Assigned(common) // an int always fits
		}
	}
	return common
}

// takeResult returns what a return step has left.
func (r *run) takeResult() (v value.Value) {
	v, r.returned = r.returned, value.Value{}
	return v
}
