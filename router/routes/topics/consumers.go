package topics

import (
	"cmp"
	"encoding/json/jsontext"
	"math"
	"strings"

	"github.com/valyala/fasthttp"

	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/schema/body"
	"lockstep/engine/topic"
	"lockstep/router"
	"lockstep/router/api"
	"lockstep/router/callers"
	"lockstep/router/push"
)

// consumerSpec has the settings of a consumer.
type consumerSpec struct {
	From        jsontext.Value `json:"from"`
	Mode        string         `json:"mode"`
	Lease       string         `json:"lease"`
	Attempts    *int           `json:"attempts"`
	DeadLetters string         `json:"dead_letters"`
	Filter      string         `json:"filter"`
	Push        *topic.Push    `json:"push"`
	// Expect has the settings that the consumer must still have, as its status shows them.
	Expect *consumerSpec `json:"expect"`
	// OnlyCreate refuses the put if the consumer exists.
	OnlyCreate bool `json:"only_create"`
}

// config parses the settings. at is the spec's JSON pointer.
func (s *consumerSpec) config(at string) (topic.Config, *api.Problem) {
	lease, badLease := parseMillis(at+"/lease", s.Lease, 1, topic.MaxLeaseMillis)
	attempts, badAttempts := parseCount(at+"/attempts", s.Attempts, topic.MaxAttempts)
	config := topic.Config{Mode: s.Mode, LeaseMillis: lease, Attempts: attempts, DeadLetters: s.DeadLetters, Filter: s.Filter, Push: s.Push}
	return config, cmp.Or(badLease, badAttempts)
}

// operation returns the put, which is conditional if the spec expects settings or no consumer.
func (s *consumerSpec) operation(ref topic.Ref, config topic.Config, from topic.From) (program.Typed, *api.Problem) {
	switch {
	case s.OnlyCreate && s.Expect != nil:
		return program.Typed{}, api.Invalid("/only_create", "a new consumer has no settings to expect: leave out one of the two")
	case s.OnlyCreate:
		return topic.CreateConsumer(ref, config, from), nil
	case s.Expect == nil:
		return topic.PutConsumer(ref, config, from), nil
	}
	was, p := s.Expect.config("/expect")
	if s.Expect.Expect != nil || s.Expect.OnlyCreate || len(s.Expect.From) > 0 {
		p = api.Invalid("/expect", "it takes only settings, and neither from nor expect")
	}
	return topic.ChangeConsumer(ref, was, config, from), p
}

// filterAdviser is a Catalog that finds likely mistakes in valid filters.
type filterAdviser interface {
	FilterMistake(t *schema.Topic, source string) string
}

// consuming returns the right that a consumer's workers need.
func consuming(name, consumer string) program.Use {
	return program.Use{Topic: name, Consumer: consumer, Right: program.TopicConsume}
}

// managing returns a method for those who set up consumers, and not for workers.
func managing(verb router.Verb, serve func(request) *api.Problem) router.Method {
	guarded := atReplica(func(t request) *api.Problem {
		if p := t.guardPush(); p != nil {
			return p
		}
		return serve(t)
	})
	return router.Method{Verb: verb, Needs: router.AnyCaller, Body: router.MaxDocumentBytes, Traits: router.Keyed | router.Audit, Serve: func(rq *router.Request) *api.Problem {
		rq.About = rq.Arg + "/" + rq.SubArg // the node that was asked writes the audit log
		return guarded(rq)
	}}
}

func (t request) pause() *api.Problem  { return t.switchConsumer(topic.Pause(t.ref())) }
func (t request) resume() *api.Problem { return t.switchConsumer(topic.Resume(t.ref())) }

func (t request) switchConsumer(typed program.Typed) *api.Problem {
	if p := t.Decode(&struct{}{}); p != nil {
		return p
	}
	t.anyTime = true
	return t.changeConsumer(t.ifDeclared(typed), nil)
}

func (t request) deleteConsumer() *api.Problem {
	if p := t.Decode(&struct{}{}); p != nil {
		return p
	}
	revision, p := t.execute(t.ifDeclared(topic.DeleteConsumer(t.ref())), nil)
	if p != nil {
		return p
	}
	return t.Answer(fasthttp.StatusOK, map[string]any{"status": "deleted", "revision": revision})
}

// guardPush lets only operators change a push consumer, because it makes nodes call other hosts.
func (t request) guardPush() *api.Problem {
	refusal := t.checkOperator()
	if refusal == nil || t.IsStranger() { // the operation refuses a stranger, and reveals nothing
		return nil
	}
	if p := t.CatchUp(); p != nil {
		return p
	}
	p := t.Inspect(withTopics(func(v View) error {
		c, err := v.Topics().Consumer(t.ref())
		if err == nil && c.Push != nil {
			return refusal
		}
		return err
	}))
	if lacksConsumer(p) {
		return nil // the operation decides
	}
	return p
}

func (t request) putConsumer() *api.Problem {
	var spec consumerSpec
	if p := t.Decode(&spec); p != nil {
		return p
	}
	var from topic.From
	var badFrom *api.Problem
	if len(spec.From) > 0 {
		from, badFrom = decodeFrom(spec.From)
		from.Start = from == topic.From{}
	}
	config, badConfig := spec.config("")
	if p := cmp.Or(badFrom, badConfig, t.checkPush(spec.Push)); p != nil {
		return p
	}
	operation, p := spec.operation(t.ref(), config, from)
	if p != nil {
		return p
	}
	warnings, p := t.reviewFilter(spec.Filter)
	if p != nil {
		return p
	}
	return t.changeConsumer(func(c router.Catalog) (program.Typed, *api.Problem) {
		declared, p := t.declared(c)
		if p == nil && spec.Filter != "" {
			if err := c.(Catalog).CheckFilter(declared, spec.Filter); err != nil {
				p = api.Invalid("/filter", err.Error())
			} else if adviser, ok := c.(filterAdviser); ok {
				p = t.refuseSkipping(adviser, declared, spec.Filter)
			}
		}
		return operation, p
	}, &warnings)
}

// refuseSkipping refuses a filter that may skip messages that it is meant for, unless the consumer has it already.
func (t request) refuseSkipping(adviser filterAdviser, declared *schema.Topic, filter string) *api.Problem {
	mistake := adviser.FilterMistake(declared, filter)
	if mistake == "" {
		return nil
	}
	stored, p := t.storedFilter()
	if p != nil || topic.WithPauseMark(stored) == topic.WithPauseMark(filter) { // apply adds and removes that mark
		return p
	}
	return api.Invalid("/filter", mistake)
}

// reviewFilter refuses a filter that means something else than it shows, unless the consumer already has it.
func (t request) reviewFilter(filter string) (warnings []string, p *api.Problem) {
	review := body.ReviewFilter(filter, "")
	if review.Mistakes.None() {
		return review.Warnings(), nil
	}
	stored, p := t.storedFilter()
	if p != nil {
		return nil, p
	}
	review = body.ReviewFilter(filter, stored)
	if !review.Mistakes.None() {
		return nil, api.Invalid("/filter", review.Mistakes.List()[0].Detail)
	}
	return review.Warnings(), nil
}

// storedFilter returns the consumer's filter. It is empty if the caller may not see it, so that a guess reveals nothing.
func (t request) storedFilter() (filter string, p *api.Problem) {
	if t.IsStranger() {
		return "", nil
	}
	if p := t.CatchUp(); p != nil {
		return "", p
	}
	p = t.Inspect(withTopics(func(v View) error {
		if !t.sees(v, t.Arg) {
			return nil
		}
		c, err := v.Topics().Consumer(t.ref())
		filter = c.Filter
		return err
	}))
	if lacksConsumer(p) {
		return "", nil
	}
	return filter, p
}

func lacksConsumer(p *api.Problem) bool {
	return p != nil && (p.Code == topic.CodeUnknownTopic || p.Code == topic.CodeUnknownConsumer)
}

func (t request) checkPush(to *topic.Push) *api.Problem {
	if to == nil {
		return nil
	}
	target := push.Target(*to)
	if wrong := target.Valid(); wrong != nil {
		return api.Invalid(wrong.Pointer, wrong.Detail)
	}
	if p := t.checkOperator(); p != nil {
		return p
	}
	return t.guardSecrets(target)
}

// guardSecrets lets only an admin of the cluster decide where the nodes' secrets go, because they belong to no group.
// Others may keep a target as it is, and change the other settings.
func (t request) guardSecrets(target push.Target) *api.Problem {
	if !target.UsesSecrets() || t.Require(callers.Administer, "") == nil {
		return nil
	}
	if p := t.CatchUp(); p != nil {
		return p
	}
	isStored := false
	p := t.Inspect(withTopics(func(v View) error {
		c, err := v.Topics().Consumer(t.ref())
		isStored = err == nil && c.Push != nil && target.Equal(push.Target(*c.Push))
		return err
	}))
	if isStored || p != nil && !lacksConsumer(p) {
		return p
	}
	return &api.Problem{Code: "forbidden", Detail: "this push names a secret of the nodes, so only an admin of the whole cluster may set or change " +
		"its url, headers and secret: use a token with the role admin"}
}

func decodeFrom(raw jsontext.Value) (topic.From, *api.Problem) {
	from, ok := parseFrom(strings.Trim(string(raw), `"`))
	if !ok {
		return from, api.Invalid("/from", fromForm)
	}
	return from, nil
}

func (t request) seek() *api.Problem {
	var doc struct {
		From jsontext.Value `json:"from"`
	}
	if p := t.Decode(&doc); p != nil {
		return p
	}
	from, p := decodeFrom(doc.From)
	if p != nil {
		return p
	}
	return t.changeConsumer(t.ifDeclared(topic.Seek(t.ref(), from)), nil)
}

// changeConsumer executes an operation and answers with the consumer.
func (t request) changeConsumer(build router.BuildFunc, warnings *[]string) *api.Problem {
	var done topic.Configured
	revision, p := t.execute(build, &done)
	if p != nil {
		return p
	}
	var doc any
	p = t.InspectAfter(revision, withTopics(func(v View) (err error) {
		doc, err = t.describeConsumer(v)
		if status, ok := doc.(consumerStatus); ok && warnings != nil {
			status.Warnings = *warnings
			doc = status
		}
		return err
	}))
	switch {
	case p != nil:
		return p
	case done.Created:
		return t.Answer(fasthttp.StatusCreated, doc)
	}
	return t.Answer(fasthttp.StatusOK, doc)
}

func (t request) redrive() *api.Problem {
	var doc struct {
		Max *int `json:"max"`
	}
	if p := t.Decode(&doc); p != nil {
		return p
	}
	most, p := parseCount("/max", doc.Max, math.MaxInt32)
	if p != nil {
		return p
	}
	var done topic.Redriven
	revision, p := t.execute(t.ifDeclared(topic.Redrive(t.ref(), most)), &done)
	if p != nil {
		return p
	}
	return t.Answer(fasthttp.StatusOK, map[string]any{"revision": revision, "count": done.Count, "more": done.More})
}
