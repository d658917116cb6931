package program

import (
	"strconv"

	"lockstep/engine/lang"
	"lockstep/engine/schema"
	"lockstep/engine/schema/tree"
	"lockstep/engine/value"
)

// laterStep stores a delayed call.
type laterStep struct {
	at       string
	id, when *lang.Expr // when is a duration or a timestamp
	runAs    string
	shared   bool
	invocation
}

func (s *laterStep) run(r *run) (*Abort, error) {
	id, abort := r.callID(s.at, s.id)
	if abort != nil {
		return abort, nil
	}
	due, abort := s.due(r)
	if abort != nil {
		return abort, nil
	}
	call, abort := s.evaluate(r.f, s.at)
	if abort == nil {
		abort = r.chargeWrite(s.at, 2*len(id)+rowBytes(call.Params))
	}
	if abort != nil {
		return abort, nil
	}
	call.ID, call.DueMillis = id, due
	call.AsCaller, call.Shared = s.runAs == AsCaller, s.shared
	abort, err := r.st.Later(&call)
	return placed(s.at, abort), err
}

// due evaluates the time of the call. It rounds up, so that no call is early.
func (s *laterStep) due(r *run) (int64, *Abort) {
	when, fault := s.when.Eval(r.f)
	if fault != nil {
		return 0, faulted(s.at, fault)
	}
	now := CeilMillis(r.f.Tx.Now)
	due := now + when.Duration()/nanosPerMilli
	switch {
	case when.Kind() == value.Timestamp:
		due = CeilMillis(when)
	case when.Duration()%nanosPerMilli > 0:
		due++
	}
	if due-now > maxLaterMillis {
		return 0, &Abort{Code: CodeLimitExceeded, Step: s.at, Message: "a call can be delayed by at most 100 years"}
	}
	return due, nil
}

// CeilMillis returns the first Unix millisecond that is not before a timestamp.
func CeilMillis(t value.Value) int64 {
	return t.Seconds()*1000 + (int64(t.Nanos())+nanosPerMilli-1)/nanosPerMilli
}

// callID begins a step and evaluates the id of a delayed call.
func (r *run) callID(at string, x *lang.Expr) (string, *Abort) {
	if abort := r.begin(at); abort != nil {
		return "", abort
	}
	id, fault := x.Eval(r.f)
	switch {
	case fault != nil:
		return "", faulted(at, fault)
	case id.Str() == "" || len(id.Str()) > MaxCallIDBytes:
		return "", &Abort{Code: CodeLimitExceeded, Step: at, Message: "the id of a delayed call has 1 to " + strconv.Itoa(MaxCallIDBytes) + " bytes"}
	}
	return id.Str(), nil
}

func (c *compiler) laterStep(body tree.Cursor, name string) step {
	optional := []string{"in", "at", "params", "retry"}
	if c.env.Version() >= lang.UpkeepVersion {
		optional = append(optional, "run_as")
	}
	if !schema.NeedTimers(body, c.env.Version(), "the step later") || !body.Object([]string{"id", "call"}, c.withShared(optional...)...) {
		return nil
	}
	c.timers, c.ownTimers = true, true
	s := &laterStep{at: name, id: c.expr(body.Field("id"), &lang.Type{Kind: lang.KString}), invocation: c.invocation(body)}
	if as := body.Field("run_as"); as.Here() && c.env.Version() >= lang.UpkeepVersion {
		if s.runAs = as.Node.Text; s.runAs != AsCaller && (s.runAs != AsGroup || c.inlined) {
			as.Fail(tree.Invalid, "write caller or group; only a procedure can choose group")
		}
	}
	s.shared = c.sharesID(body)
	c.delays = append(c.delays, Delay{name, s.name, s.runAs})
	switch in, at := body.Field("in"), body.Field("at"); {
	case in.Here() == at.Here():
		body.Fail(tree.Invalid, "later has either in, with a duration such as 30m, or at, with a timestamp")
	case at.Here():
		s.when = c.expr(at, &lang.Type{Kind: lang.KTimestamp})
	default:
		duration := lang.Type{Kind: lang.KDuration}
		if millis, plain := schema.ParseDuration(in.Node.Text); plain {
			s.when = lang.Literal(value.OfDuration(millis*nanosPerMilli), duration)
		} else {
			s.when = c.expr(in, &duration)
		}
	}
	return s
}

// withShared adds the field shared to the optional ones of a step, if the language has it.
func (c *compiler) withShared(optional ...string) []string {
	if c.env.Version() >= lang.SafetyVersion {
		return append(optional, "shared")
	}
	return optional
}

// sharesID reads the field shared. A caller's own steps can't have it, or anybody could end any call.
func (c *compiler) sharesID(body tree.Cursor) bool {
	at := body.Field("shared")
	shared := c.env.Version() >= lang.SafetyVersion && at.Flag()
	if shared && c.inlined {
		at.Fail(tree.Invalid, "only a procedure can share the id of a delayed call; remove shared, or put the step into a procedure")
	}
	return shared
}

// forgetStep deletes a delayed call, if there is one.
type forgetStep struct {
	at     string
	id     *lang.Expr
	shared bool
	as     int // whether there was one
}

func (s *forgetStep) run(r *run) (*Abort, error) {
	id, abort := r.callID(s.at, s.id)
	if abort == nil {
		abort = r.chargeWrite(s.at, 2*len(id))
	}
	if abort != nil {
		return abort, nil
	}
	found, abort, err := r.st.Forget(id, s.shared)
	if s.as >= 0 {
		r.f.Slots[s.as] = value.OfBool(found)
	}
	return placed(s.at, abort), err
}

func (c *compiler) forgetStep(body tree.Cursor, name string) step {
	if !schema.NeedTimers(body, c.env.Version(), "the step forget") || !body.Object([]string{"id"}, c.withShared("as")...) {
		return nil
	}
	c.timers, c.ownTimers = true, true
	s := &forgetStep{at: name, id: c.expr(body.Field("id"), &lang.Type{Kind: lang.KString}), shared: c.sharesID(body), as: noSlot}
	if as, ok := body.Field("as").Text(); ok {
		c.seesTimers = true
		s.as = c.bind(body.Field("as"), as, lang.Type{Kind: lang.KBool})
	}
	return s
}
