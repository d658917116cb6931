package program

import (
	"fmt"

	"lockstep/engine/lang"
	"lockstep/engine/prose"
	"lockstep/engine/schema"
	"lockstep/engine/schema/tree"
	"lockstep/engine/value"
)

// The codes of aborts that concern topics.
const (
	CodeTopicFull = "topic_full"
	CodeLeaseLost = "lease_lost"
)

const nanosPerMilli = 1_000_000

// Filter compiles the filter of a consumer.
func (c *Compiled) Filter(t *schema.Topic, src string) (*schema.Filter, error) {
	return t.CompileFilter(c.env, src)
}

// emitStep adds a message to the change feed, and to its topic if that is declared.
type emitStep struct {
	at    string
	topic string
	value *lang.Expr

	declared   *schema.Topic // may be nil
	key, delay *lang.Expr    // may be nil
}

func (s *emitStep) run(r *run) (*Abort, error) {
	if abort := r.begin(s.at); abort != nil {
		return abort, nil
	}
	v, fault := s.value.Eval(r.f)
	if fault != nil {
		return faulted(s.at, fault), nil
	}
	if v.TooLarge() {
		return tooLarge(s.at), nil
	}
	key, delayMillis, abort := s.options(r)
	if abort != nil {
		return abort, nil
	}
	if abort := r.chargeWrite(s.at, rowBytes(v)+len(s.topic)+len(key)); abort != nil {
		return abort, nil
	}
	if s.declared != nil {
		if abort, err := r.st.Append(s.declared, key, delayMillis, v); abort != nil || err != nil {
			return placed(s.at, abort), err
		}
	}
	return nil, r.st.Emit(s.topic, v)
}

// options evaluates the key and the delay. A negative delay means a time that has come already.
func (s *emitStep) options(r *run) (key string, delayMillis int64, abort *Abort) {
	var k, delay value.Value
	var fault *lang.Fault
	if s.key != nil {
		k, fault = s.key.Eval(r.f)
	}
	if s.delay != nil && fault == nil {
		delay, fault = s.delay.Eval(r.f)
	}
	switch {
	case fault != nil:
		return "", 0, faulted(s.at, fault)
	case len(k.Str()) > schema.MaxMessageKeyBytes:
		return "", 0, &Abort{Code: CodeLimitExceeded, Step: s.at, Message: fmt.Sprintf("a message's key has at most %d bytes", schema.MaxMessageKeyBytes)}
	case delay.Duration() > schema.MaxDelayMillis*nanosPerMilli:
		return "", 0, &Abort{Code: CodeLimitExceeded, Step: s.at, Message: delayLimit}
	}
	return k.Str(), (max(delay.Duration(), 0) + nanosPerMilli - 1) / nanosPerMilli, nil
}

const delayLimit = "a message's delay is at most 366 days"

// placed adds the step to an abort of the state, which may be nil.
func placed(at string, abort *Abort) *Abort {
	if abort != nil {
		abort.Step, abort.Message = at, clip(abort.Message)
	}
	return abort
}

// emitStep compiles an emit step.
func (c *compiler) emitStep(body tree.Cursor, name string) step {
	var optional []string
	key, delay := body.Field("key"), body.Field("delay")
	if c.env.Version() >= lang.ServicesVersion {
		optional = []string{"key", "delay"}
	}
	options := key.Here() || delay.Here()
	if options && !schema.NeedServices(body, c.env.Version(), "a key or a delay") || !body.Object([]string{"topic", "value"}, optional...) {
		return nil
	}
	s := &emitStep{at: name, topic: label(body.Field("topic"), "topic")}
	if s.topic == FilesTopic && c.env.Version() >= lang.ApplicationsVersion {
		body.Field("topic").Fail(tree.Invalid, forgedFiles)
	}
	s.declared = c.schema.Topic(s.topic)
	if options && s.declared == nil && s.topic != "" {
		body.Field("topic").FailOffering(tree.Invalid, offer(prose.Topics, c.schema.TopicNames()), "a key or a delay needs a topic that the schema declares")
	}
	if s.declared == nil || s.declared.Value.Kind == lang.KJSON {
		s.value = c.expr(body.Field("value"), nil)
	} else {
		s.value = c.shaped(body.Field("value"), &s.declared.Value, (*lang.Expr).Reshaped, "the message doesn't fit the topic "+s.declared.Name)
	}
	s.key = c.expr(key, &lang.Type{Kind: lang.KString, Nullable: true})
	s.delay = c.delay(delay)
	return s
}

// reshaping converts an expression to a declared object or list.
type reshaping func(*lang.Expr, lang.Type) (*lang.Expr, error)

// shaped compiles an expression for a declared type. Objects fit if their fields do. misfit begins
// the problem if they don't.
func (c *compiler) shaped(at tree.Cursor, want *lang.Type, convert reshaping, misfit string) *lang.Expr {
	if want.Kind != lang.KObject && want.Kind != lang.KList {
		return c.expr(at, want)
	}
	c.convertText(at, nil, want)
	x := c.expr(at, nil)
	if x == nil {
		return nil
	}
	shaped, err := convert(x, *want)
	if err != nil {
		at.Fail(tree.Invalid, "%s: %s", misfit, err)
	} else if err := x.StrayKey(*want); err != nil { // released versions accept it in emit and in timers
		at.Problems = new(tree.Problems)
		at.Fail(tree.Invalid, "%s: %s", misfit, err)
		c.mistakes = append(c.mistakes, at.Problems.List()...)
	}
	return shaped
}

// delay compiles an expression, or a plain duration like 5m.
func (c *compiler) delay(at tree.Cursor) *lang.Expr {
	if !at.Here() {
		return nil
	}
	millis, plain := schema.ParseDuration(at.Node.Text)
	if !plain {
		return c.expr(at, &lang.Type{Kind: lang.KDuration, Nullable: true})
	}
	if millis > schema.MaxDelayMillis {
		at.Fail(tree.Invalid, delayLimit)
	}
	return lang.Literal(value.OfDuration(millis*nanosPerMilli), lang.Type{Kind: lang.KDuration})
}

// ackStep acknowledges a message that a consumer has received.
type ackStep struct {
	at       string
	topic    *schema.Topic // nil: any
	consumer string        // empty: any
	receipt  *lang.Expr
}

func (s *ackStep) run(r *run) (*Abort, error) {
	if abort := r.begin(s.at); abort != nil {
		return abort, nil
	}
	receipt, fault := s.receipt.Eval(r.f)
	if fault != nil {
		return faulted(s.at, fault), nil
	}
	if abort := r.chargeWrite(s.at, len(receipt.Str())); abort != nil {
		return abort, nil
	}
	abort, err := r.st.Ack(s.topic, s.consumer, receipt.Str())
	return placed(s.at, abort), err
}

// ackStep compiles an ack step.
func (c *compiler) ackStep(body tree.Cursor, name string) step {
	if !schema.NeedServices(body, c.env.Version(), "the step ack") || !body.Object([]string{"receipt"}, "topic", "consumer") {
		return nil
	}
	s := &ackStep{at: name, receipt: c.expr(body.Field("receipt"), &lang.Type{Kind: lang.KString})}
	topic, named := body.Field("topic").Text()
	switch s.topic = c.schema.Topic(topic); {
	case named && s.topic == nil:
		body.Field("topic").FailOffering(tree.Invalid, offer(prose.Topics, c.schema.TopicNames()), "there is no topic %q", topic)
	case len(c.schema.Topics) == 0:
		body.Fail(tree.Invalid, "there is nothing to acknowledge; declare a topic in the schema")
	}
	if s.consumer, named = body.Field("consumer").Text(); named && !schema.IsConsumerName(s.consumer) {
		body.Field("consumer").Fail(tree.Invalid, "a consumer's name is no expression; it %s", schema.ConsumerNameForm)
	}
	return s
}
