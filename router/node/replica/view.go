package replica

import (
	"errors"
	"fmt"
	"time"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/lang"
	"lockstep/engine/partition"
	"lockstep/engine/program"
	"lockstep/engine/value"
	"lockstep/router"
	"lockstep/router/callers"
)

// guard has a view show what a caller may see. What a read may cost besides its own is
// what a transaction may.
func (v *View) guard(rq access.Request) *program.Refusal {
	if v.Rules == nil || !v.Rules.On() {
		return nil
	}
	rq.Who, rq.NowMillis, rq.Meter = v.Who, v.Now().UnixMilli(), &lang.Meter{Limit: uint64(max(1, v.queryBudget)) * program.CostLimit}
	pass, abort := v.Rules.Admit(&rq)
	if abort != nil {
		return forbidden(abort)
	}
	v.Guard(pass.Over)
	return nil
}

// guardTable is guard for a read of one table without a program.
func (v *View) guardTable(name string) *program.Refusal {
	if v.Compiled() == nil || v.Compiled().Table(name) == nil {
		return nil // the read tells that there is no such table
	}
	return v.guard(access.Request{Inline: true, Program: program.Reading(v.Compiled().Table(name))})
}

// guardQuery is guard for a query: a procedure's, or one of the caller's own steps.
func (v *View) guardQuery(p *program.Program, params value.Value) *program.Refusal {
	return v.guard(access.Request{Inline: p.Name == "", Program: p, Params: params})
}

// View is a view whose errors are the refusals that users are shown.
type View struct {
	*partition.View
	queryBudget int
	Who         access.Who
	group       string
	Directory   *callers.Directory
	Now         func() time.Time // the cluster's agreed time
	Rules       *Rules           // nil: everybody may see everything
}

func (v *View) Revision() uint64 { return v.Position().Revision }

func (v *View) Row(table string, key []string) (value.Value, *program.Refusal, error) {
	if refusal := v.guardTable(table); refusal != nil {
		return value.Value{}, refusal, nil
	}
	row, err := v.View.Row(table, key)
	refusal, err := readRefusal(table, err)
	return row, refusal, err
}

func (v *View) Page(table string, o router.PageOptions) ([]value.Value, string, *program.Refusal, error) {
	if refusal := v.guardTable(table); refusal != nil {
		return nil, "", refusal, nil
	}
	p, err := v.View.Page(table, engine.PageOptions(o))
	refusal, err := readRefusal(table, err)
	return p.Rows, p.Next, refusal, err
}

func (v *View) Query(raw []byte, o router.QueryOptions) (router.QueryAnswer, *program.Refusal, error) {
	compiled := v.Compiled()
	if compiled == nil {
		return router.QueryAnswer{}, &program.Refusal{Status: 422, Code: program.CodeInvalid, Detail: "the group has no schema yet: apply one first"}, nil
	}
	p, params, refusal := program.ParseQuery(raw, compiled)
	if refusal != nil {
		return router.QueryAnswer{}, refusal, nil
	}
	if refusal := v.guardQuery(p, params); refusal != nil {
		return router.QueryAnswer{}, refusal, nil
	}
	run := engine.QueryOptions{Budget: v.queryBudget, Poll: o.Poll, Limit: o.Limit, After: o.After, Explain: o.Explain}
	if p.SeesCaller {
		table := v.Directory.Table(v.group)
		run.Caller = program.Caller(v.Who.Name, table.RolesOf(v.Who))
	}
	if o.Limit > 0 {
		// What is the same query is told by its canonical form, whoever sends it.
		var c value.Canonicalizer
		print, err := c.Fingerprint(raw)
		if err != nil {
			return router.QueryAnswer{}, &program.Refusal{Status: 400, Code: program.CodeMalformed, Detail: err.Error()}, nil
		}
		run.Document = print
	}
	a, err := v.Run(p, params, run)
	refusal, err = readRefusal("", err)
	return router.QueryAnswer(a), refusal, err
}

func readRefusal(table string, err error) (*program.Refusal, error) {
	var input *engine.InputError
	switch abort := access.Denied(err); {
	case abort != nil:
		return forbidden(abort), nil
	case errors.Is(err, engine.ErrNoTable):
		return &program.Refusal{Status: 404, Code: program.CodeUnknownTable, Detail: fmt.Sprintf("the schema has no table %q", table)}, nil
	case errors.As(err, &input):
		return &program.Refusal{Status: 400, Code: program.CodeMalformed, Detail: input.Error(),
			Errors: []program.PointerDetail{{Pointer: "?" + input.Field, Detail: input.Detail}}}, nil
	}
	return nil, err
}
