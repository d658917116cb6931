package replay

import (
	"lockstep/engine"
	"lockstep/engine/across/coordinator"
	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/value"
)

// typer types recorded transactions against another schema.
type typer struct {
	next  *program.Compiled
	from  *program.Compiled // the schema for which the plans were made
	plans []plan            // by the procedure's index in from
}

// plan says how to type calls of one procedure.
type plan struct {
	made bool
	proc int  // in next; -1: there is no such procedure
	same bool // the encoded params can be used without changes
}

// retype types an item against the next schema, or returns the reason why that is
// impossible.
func (t *typer) retype(c *program.Compiled, it *entry.Item) (entry.Item, *program.Refusal) {
	if it.Proc < 0 {
		p, refusal := engine.CompileSource(t.next, it.Source)
		if refusal != nil {
			return entry.Item{}, refusal
		}
		params, err := p.DecodeParams(it.Params)
		if err != nil {
			return entry.Item{}, &program.Refusal{Code: program.CodeInvalid, Detail: err.Error()}
		}
		if p.Operation != nil && (p.Operation.Name == participant.OpPrepare || p.Operation.Name == coordinator.OpConclude) {
			return t.retypePart(c, *it, params)
		}
		return *it, nil
	}
	old := c.Procs[it.Proc]
	p := t.plan(c, int(it.Proc))
	if !p.same {
		return t.typed(old, it)
	}
	again := *it
	again.Proc = int32(p.proc)
	return again, nil
}

// retypePart types the program within a prepare or a conclude.
func (t *typer) retypePart(c *program.Compiled, it entry.Item, params value.Value) (entry.Item, *program.Refusal) {
	var request participant.Prepare
	if participant.DecodeRequest(params, &request) != nil || request.IsBarrier() || request.Program.Proc >= len(c.Procs) {
		return it, nil
	}
	inner, refusal := t.retype(c, request.Item())
	request.Program = program.Typed{Proc: int(inner.Proc), Params: inner.Params, Source: inner.Source}
	it.Params = request.Operation().Params
	return it, refusal
}

func (t *typer) plan(c *program.Compiled, proc int) plan {
	if t.from != c {
		t.from, t.plans = c, make([]plan, len(c.Procs))
	}
	p := &t.plans[proc]
	if !p.made {
		*p = plan{made: true, proc: -1}
		if i, ok := t.next.Procedure(c.Procs[proc].Name); ok {
			p.proc, p.same = i, sameParams(c.Procs[proc].Params, t.next.Procs[i].Params)
		}
	}
	return *p
}

// typed writes the call as a client would, and parses it as a router would. It leaves out
// params that are null and that the new procedure does not have.
func (t *typer) typed(old *program.Program, it *entry.Item) (entry.Item, *program.Refusal) {
	params, err := old.DecodeParams(it.Params)
	if err != nil {
		return entry.Item{}, &program.Refusal{Code: program.CodeInvalid, Detail: err.Error()}
	}
	known := map[string]bool{}
	if i, ok := t.next.Procedure(old.Name); ok {
		for _, p := range t.next.Procs[i].Params {
			known[p.Name] = true
		}
	}
	doc := append([]byte(nil), `{"procedure":`...)
	doc = append(value.AppendJSONString(doc, old.Name), `,"params":{`...)
	for i, first := 0, true; i < len(old.Params); i++ {
		v := params.Field(i)
		if v.IsNull() && !known[old.Params[i].Name] {
			continue
		}
		if !first {
			doc = append(doc, ',')
		}
		first = false
		doc = append(value.AppendJSONString(doc, old.Params[i].Name), ':')
		doc = value.AppendJSON(doc, v)
	}
	typed, refusal := program.ParseTransaction(append(doc, "}}"...), t.next)
	if refusal != nil {
		return entry.Item{}, refusal
	}
	again := *it
	again.Proc, again.Params, again.Source = int32(typed.Proc), typed.Params, typed.Source
	return again, nil
}

func sameParams(a, b []program.Param) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range a {
		if a[i].Name != b[i].Name || !sameType(&a[i].Type, &b[i].Type) {
			return false
		}
	}
	return true
}

// sameType reports whether the values of two types of params have the same encoding.
func sameType(a, b *lang.Type) bool {
	if a == nil || b == nil {
		return a == b
	}
	if a.Kind != b.Kind || a.Nullable != b.Nullable || !sameType(a.Elem, b.Elem) || !sameType(a.Key, b.Key) || (a.Object == nil) != (b.Object == nil) {
		return false
	}
	if a.Object == nil {
		return true
	}
	if len(a.Object.Fields) != len(b.Object.Fields) {
		return false
	}
	for i := range a.Object.Fields {
		if a.Object.Shape.Fields[i] != b.Object.Shape.Fields[i] || !sameType(&a.Object.Fields[i], &b.Object.Fields[i]) {
			return false
		}
	}
	return true
}
