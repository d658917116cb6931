package document

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/value"
)

const (
	// maxComputedBytes limits the values that a part computes, like a request's body.
	maxComputedBytes = 1 << 20
	// maxWork limits the time to compile a document's expressions. Each counts with its length and
	// the work of checking its types.
	maxWork = program.MaxInlineBytes + lang.MaxCheckWork
	// maxCachedBytes limits the sources in the cache.
	maxCachedBytes = 256 << 10
)

// computed is one entry of "with".
type computed struct {
	param string
	*expression
}

// expression finds the result of part i in slot i.
type expression struct {
	*lang.Expr
	needs []int
}

func (r *reader) with(at jsontext.Pointer, raw jsontext.Value, p *Part) {
	sources := r.object(at, raw)
	for _, name := range sources.names() {
		at, source := at.AppendToken(name), ""
		r.decode(at, sources[name], &source, "an expression as text")
		switch {
		case p.params[name] != nil:
			r.refuse(program.CodeInvalid, at, `the param is also in "params": remove one of them`)
		case r.work > maxWork || len(p.with) == program.MaxParams:
			r.refuse(program.CodeInvalid, at, "the expressions are too many or too complex: pass whole results, and compute in the part")
		}
		if r.refusal != nil {
			return
		}
		x, problem := r.expressions.get(source, r.results)
		if problem != nil {
			r.refuse(program.CodeInvalid, at, problem.Error())
			r.refusal.Errors[0].Snippet = problem.Snippet
			return
		}
		r.work += len(source) + x.Work()
		p.with, p.Needs = append(p.with, computed{name, x}), append(p.Needs, x.needs...)
	}
	slices.Sort(p.Needs)
	p.Needs = slices.Compact(p.Needs)
}

// Document returns the part as an ordinary transaction. results has the JSON of the parts in Needs
// at their index. If an expression fails, the error is a *program.Abort.
func (p *Part) Document(results [][]byte) ([]byte, error) {
	fields := p.fields
	if len(p.with) > 0 {
		params, err := p.compute(results)
		if err != nil {
			return nil, err
		}
		fields = maps.Clone(fields)
		fields["params"] = params
	}
	return json.Marshal(fields, json.Deterministic(true))
}

// Written returns the part as an ordinary transaction, without its computed params.
func (p *Part) Written() []byte {
	text, _ := json.Marshal(p.fields) // they were parsed
	return text
}

// compute returns the given and the computed params.
func (p *Part) compute(results [][]byte) ([]byte, error) {
	frame := lang.Frame{Slots: make([]value.Value, len(results)), Meter: &lang.Meter{Limit: program.CostLimit}}
	for _, i := range p.Needs {
		var err error
		if frame.Slots[i], err = value.FromJSON(results[i]); err != nil {
			return nil, &program.Abort{Code: program.CodeEvaluationError, Step: "with", Message: "an earlier result can't be used: " + err.Error()}
		}
	}
	params, size := object{}, 0
	maps.Copy(params, p.params)
	for _, c := range p.with {
		v, fault := c.Eval(&frame)
		if fault != nil {
			return nil, &program.Abort{Code: fault.Code(), Step: "with." + c.param, Message: fault.Message()}
		}
		params[c.param] = value.AppendRawJSON(nil, v) // steps take a whole number for an int
		if size += len(params[c.param]); size > maxComputedBytes {
			return nil, &program.Abort{Code: program.CodeLimitExceeded, Step: "with." + c.param, Message: "the computed params are larger than 1 MiB"}
		}
	}
	return json.Marshal(params, json.Deterministic(true))
}

// cache keeps compiled expressions, because compiling takes longer than a whole transaction.
// Applications use few of them, so a full cache simply starts over.
type cache struct {
	once sync.Once
	env  *lang.Env
	err  error // of building env

	mu    sync.Mutex
	known map[string]*expression
	bytes int
}

func (c *cache) get(source string, results []string) (*expression, *lang.Problem) {
	key := strings.Join(results, ",") + " " + source
	c.mu.Lock()
	x := c.known[key]
	c.mu.Unlock()
	if x != nil {
		return x, nil
	}
	x, problem := c.compile(source, results)
	if problem != nil {
		return nil, problem
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.bytes += len(key); c.known == nil || c.bytes > maxCachedBytes {
		c.known, c.bytes = map[string]*expression{}, len(key)
	}
	c.known[key] = x
	return x, nil
}

func (c *cache) compile(source string, results []string) (*expression, *lang.Problem) {
	c.once.Do(func() { c.env, c.err = lang.NewMixedEnv() })
	if c.err != nil {
		return nil, &lang.Problem{Line: 1, Column: 1, Message: c.err.Error()}
	}
	var vars []lang.Var
	for i, name := range results {
		if name != "" {
			vars = append(vars, lang.Var{Name: name, Type: lang.Type{Kind: lang.KJSON}, Slot: i})
		}
	}
	compiled, problem := c.env.Compile(source, lang.NewScope(lang.TxNone).With(vars...), nil)
	if problem != nil {
		return nil, problem
	}
	outline, problem := c.env.Outline(source)
	x := &expression{Expr: compiled}
	for _, v := range vars {
		if outline.Names(v.Name) {
			x.needs = append(x.needs, v.Slot)
		}
	}
	return x, problem
}
