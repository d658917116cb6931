package program

import (
	"slices"
	"strconv"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/schema"
	"lockstep/engine/schema/tree"
	"lockstep/engine/value"
)

// Call is a call of a procedure that the group makes by itself.
type Call struct {
	ID        string // of a delayed call; empty in a schedule
	Procedure string
	// Params is a map without objects and nulls, so it outlasts changes of the procedure's types.
	Params    value.Value
	DueMillis int64 // tx.due
	Retry     Retry
	// Revision is that of the transaction that stored the call; 0 if it is not stored.
	Revision uint64
	// Sender is the caller that it runs as, in the form of package access. With BySchema or
	// none, it runs as the group.
	Sender string

	// AsCaller is set by run_as. Within is then the running call whose rule has conditions on rows, if
	// there is one. They are stored only as a part of Sender.
	AsCaller bool
	Within   *Call
	// Shared lets the step replace another caller's call. It is not stored.
	Shared bool
}

// BySchema is the Sender of a call that a procedure or a schedule makes. Only such a call reaches a
// private procedure: one without a Sender may be a client's, because early formats record none.
// If such a call keeps its caller's rights, they follow this prefix.
const BySchema = "\x00"

// Retry says how a call that aborts is tried again.
type Retry struct {
	Attempts    int   // in total
	AfterMillis int64 // the first pause
}

// PauseMillis returns the pause after a number of failed attempts. It doubles up to an hour, but
// is never shorter than the first one.
func (r Retry) PauseMillis(failed int) int64 {
	pause := r.AfterMillis
	for ; failed > 1 && pause < MaxRetryMillis; failed-- {
		pause = min(2*pause, MaxRetryMillis)
	}
	return pause
}

// WithinLimits reports whether a later step could have stored such a call by some time.
func (c *Call) WithinLimits(nowMillis int64) bool {
	_, isTime := value.TimestampOfMillis(c.DueMillis)
	idFits := c.ID != "" && len(c.ID) <= MaxCallIDBytes
	paramsFit := !c.Params.TooLarge() && rowBytes(c.Params) <= MaxCallParamBytes
	dueFits := isTime && c.DueMillis-nowMillis <= maxLaterMillis
	attemptsFit := c.Retry.Attempts >= 1 && c.Retry.Attempts <= MaxAttempts
	pauseFits := c.Retry.AfterMillis > 0 && c.Retry.AfterMillis <= maxLaterMillis
	return idFits && paramsFit && dueFits && attemptsFit && pauseFits
}

// Bind finds the procedure of a call in this schema, and gives the params its types.
func (c *Compiled) Bind(call *Call) (*Program, value.Value, *Abort) {
	at, ok := c.Procedure(call.Procedure)
	if !ok {
		return nil, value.Value{}, &Abort{Code: CodeUnknownProcedure, Step: "call", Message: "the schema no longer has the procedure " + call.Procedure}
	}
	p := c.Procs[at]
	if r := c.Namesake(schema.Reference{Kind: schema.OfProcedure, Name: call.Procedure}, p.Name); r != nil && call.Revision != 0 && call.Revision < r.Revision {
		return nil, value.Value{}, &Abort{Code: CodeUnknownProcedure, Step: "call", Message: "the procedure " + call.Procedure + " was renamed after this call was stored, and another one has its name now"}
	}
	if p.Private && !strings.HasPrefix(call.Sender, BySchema) {
		return nil, value.Value{}, &Abort{Code: CodeUnknownProcedure, Step: "call", Message: privateText(p.Name) + ", and this call is a client's or from before format 7"}
	}
	params, fault := lang.Conform(call.Params, lang.Type{Kind: lang.KObject, Object: p.ParamsType})
	if fault != nil {
		return p, params, &Abort{Code: CodeInvalid, Step: "params", Message: clip("the params no longer fit " + p.Name + ": " + fault.Message())}
	}
	return p, params, nil
}

// CallWith reverses Bind.
func (p *Program) CallWith(params value.Value) *Call {
	var names, values []value.Value
	for i, param := range p.Params {
		if v := params.Field(i); !v.IsNull() {
			names, values = append(names, value.OfString(param.Name)), append(values, lang.Portable(v, param.Type))
		}
	}
	portable, _ := value.OfMap(names, values) // the names are distinct
	return &Call{Procedure: p.Name, Params: portable}
}

// Env returns the language of the schema.
func (c *Compiled) Env() *lang.Env { return c.env }

// callee is what a caller needs to know of a procedure.
type callee struct {
	name   string           // the present one
	params *lang.ObjectType // nil if they have an error

	private bool
}

// calleesOf reads the procedures' params before any steps are compiled, because procedures may call
// each other. Errors are reported when each procedure is compiled.
func calleesOf(procedures []tree.Entry, language uint32) map[string]callee {
	callees := map[string]callee{}
	for _, e := range procedures {
		at := e.Value
		at.Problems = new(tree.Problems)
		params, _ := paramsType(at.Field("params"), language)
		callees[e.Key] = callee{e.Key, params, at.Field("private").Flag()}
		if old := schema.OldName(e.Value.Node); old != "" {
			callees[old] = callees[e.Key]
		}
	}
	return callees
}

// invocation is the compiled form of the fields call, params and retry.
type invocation struct {
	callee
	args  []*lang.Expr // parallel to the callee's params; nil is null
	retry Retry
}

// evaluate returns the call without its id and time.
func (in *invocation) evaluate(f *lang.Frame, at string) (Call, *Abort) {
	var names, values []value.Value
	for i, x := range in.args {
		if x == nil {
			continue
		}
		v, fault := x.Eval(f)
		if fault != nil {
			return Call{}, faulted(at, fault)
		}
		if v.TooLarge() || rowBytes(v) > MaxCallParamBytes {
			return Call{}, paramsTooLarge(at)
		}
		if !v.IsNull() {
			names, values = append(names, value.OfString(in.params.Shape.Fields[i])), append(values, lang.Portable(v, in.params.Fields[i]))
		}
	}
	params, _ := value.OfMap(names, values) // the names are distinct
	if params.TooLarge() || rowBytes(params) > MaxCallParamBytes {
		return Call{}, paramsTooLarge(at)
	}
	return Call{Procedure: in.name, Params: params, Retry: in.retry}, nil
}

func paramsTooLarge(at string) *Abort {
	return &Abort{Code: CodeLimitExceeded, Step: at, Message: "the params of a timer have at most " + strconv.Itoa(MaxCallParamBytes) + " bytes; keep larger data in a table"}
}

// invocation compiles the fields that schedules and the step later share.
func (c *compiler) invocation(body tree.Cursor) (in invocation) {
	in.retry = readRetry(body.Field("retry"))
	if in.callee, _ = c.callee(body.Field("call")); in.params != nil {
		convert := (*lang.Expr).Reshaped
		if c.env.Version() >= lang.ApplicationsVersion { // earlier timers refuse a row with more columns
			convert = (*lang.Expr).AsArgument
		}
		in.args = c.arguments(body, body.Field("call").Node.Text, in.params, convert)
	}
	return in
}

// arguments compiles the field params: an expression for each param of a procedure, or nil.
func (c *compiler) arguments(body tree.Cursor, name string, params *lang.ObjectType, convert reshaping) (args []*lang.Expr) {
	given := body.Field("params")
	if given.Here() && !given.IsMap() {
		return nil
	}
	known := params.Shape.Fields
	for _, e := range given.Entries() {
		if !slices.Contains(known, e.Key) {
			e.Value.Fail(tree.Invalid, "the procedure %s has no param %q; %s", name, e.Key, listed("params", known))
		}
	}
	for i, param := range known {
		t := &params.Fields[i]
		if missing := !given.Field(param).Here() && !t.Nullable; missing && body.Node.Excerpt != nil {
			body.Fail(tree.Invalid, "the param %q (%s) of %s is missing; write %[3]s(%[1]s: VALUE)", param, t.Structure(), name)
		} else if missing {
			body.Fail(tree.Invalid, "the param %q (%s) of %s is missing; give it under params", param, t.Structure(), name)
		}
		args = append(args, c.shaped(given.Field(param), t, convert, "the value doesn't fit the param "+param))
	}
	return args
}

func readRetry(at tree.Cursor) Retry {
	r := Retry{Attempts: 1, AfterMillis: retryMillis}
	if !at.Here() || !at.Object([]string{"attempts"}, "after") {
		return r
	}
	if n := at.Field("attempts"); n.Here() {
		var err error
		if r.Attempts, err = strconv.Atoi(n.Node.Text); err != nil || n.Node.Kind != tree.Int || r.Attempts < 1 || r.Attempts > MaxAttempts {
			n.Fail(tree.Invalid, "a number from 1 to %d is wanted here; it includes the first attempt", MaxAttempts)
		}
	}
	if after := at.Field("after"); after.Here() {
		var ok bool
		if r.AfterMillis, ok = schema.ParseDuration(after.Node.Text); !ok || r.AfterMillis == 0 {
			after.Fail(tree.Invalid, "a duration above zero is wanted here, such as 10s or 5m")
		}
	}
	return r
}
