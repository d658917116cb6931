package router

import (
	"cmp"
	"fmt"
	"math"
	"strings"

	"github.com/go-json-experiment/json/jsontext"
	"github.com/valyala/fasthttp"

	"lockstep/engine/program"
	"lockstep/engine/topic"
	"lockstep/router/api"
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
}

// consuming returns the right that a consumer's workers need.
func consuming(name, consumer string) program.Use {
	return program.Use{Topic: name, Consumer: consumer, Right: program.TopicConsume}
}

// manageConsumer creates, changes or deletes a consumer.
func (t topicRequest) manageConsumer(method Verb) *api.Problem {
	if p := t.guardPush(); p != nil {
		return p
	}
	switch {
	case method == PUT:
		return t.putConsumer()
	case t.route == routeSeek:
		return t.seek()
	case t.route == routeRedrive:
		return t.redrive()
	case t.route == routeDiscard:
		return t.discardDead()
	}
	if p := t.Decode(&struct{}{}); p != nil {
		return p
	}
	switch t.route {
	case routePause:
		return t.changeConsumer(t.ifDeclared(topic.Pause(t.ref())))
	case routeResume:
		return t.changeConsumer(t.ifDeclared(topic.Resume(t.ref())))
	}
	revision, p := t.execute(t.ifDeclared(topic.DeleteConsumer(t.ref())), nil)
	if p != nil {
		return p
	}
	return t.srv.answerDocument(t.Request, fasthttp.StatusOK, map[string]any{"status": "deleted", "revision": revision})
}

// guardPush lets only operators change a push consumer, because it makes nodes call other hosts.
func (t topicRequest) guardPush() *api.Problem {
	refusal := t.checkOperator()
	if refusal == nil || t.viewer().strangerIn(t.Group) { // the operation refuses a stranger, and reveals nothing
		return nil
	}
	if p := t.catchUp(); p != nil {
		return p
	}
	p := t.inspect(func(v TopicView) error {
		c, err := v.Topics().Consumer(t.ref())
		if err == nil && c.Push != nil {
			return refusal
		}
		return err
	})
	if p != nil && (p.Code == topic.CodeUnknownTopic || p.Code == topic.CodeUnknownConsumer) {
		return nil // the operation decides
	}
	return p
}

func (t topicRequest) putConsumer() *api.Problem {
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
	lease, badLease := parseMillis("/lease", spec.Lease, 1, topic.MaxLeaseMillis)
	attempts, badAttempts := parseCount("/attempts", spec.Attempts, topic.MaxAttempts)
	if p := cmp.Or(badFrom, badLease, badAttempts, t.checkPush(spec.Push)); p != nil {
		return p
	}
	config := topic.Config{Mode: spec.Mode, LeaseMillis: lease, Attempts: attempts, DeadLetters: spec.DeadLetters, Filter: spec.Filter, Push: spec.Push}
	return t.changeConsumer(func(c Catalog) (program.Typed, *api.Problem) {
		declared, p := t.declared(c)
		if p == nil && spec.Filter != "" {
			if err := c.(TopicCatalog).CheckFilter(declared, spec.Filter); err != nil {
				p = invalidAt("/filter", err.Error())
			}
		}
		return topic.PutConsumer(t.ref(), config, from), p
	})
}

func (t topicRequest) checkPush(to *topic.Push) *api.Problem {
	if to == nil {
		return nil
	}
	if wrong := (push.Target{URL: to.URL, Headers: to.Headers, Secret: to.Secret}).Valid(); wrong != nil {
		return invalidAt(wrong.Pointer, wrong.Detail)
	}
	return t.checkOperator()
}

func decodeFrom(raw jsontext.Value) (topic.From, *api.Problem) {
	from, ok := parseFrom(strings.Trim(string(raw), `"`))
	if !ok {
		return from, invalidAt("/from", fromForm)
	}
	return from, nil
}

func (t topicRequest) seek() *api.Problem {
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
	return t.changeConsumer(t.ifDeclared(topic.Seek(t.ref(), from)))
}

// changeConsumer executes an operation and answers with the consumer.
func (t topicRequest) changeConsumer(build BuildFunc) *api.Problem {
	var done topic.Configured
	revision, p := t.execute(build, &done)
	if p != nil {
		return p
	}
	var doc any
	p = t.inspectAfter(revision, func(v TopicView) (err error) {
		doc, err = t.description(v)
		return err
	})
	switch {
	case p != nil:
		return p
	case done.Created:
		return t.srv.answerDocument(t.Request, fasthttp.StatusCreated, doc)
	}
	return t.srv.answerDocument(t.Request, fasthttp.StatusOK, doc)
}

func (t topicRequest) redrive() *api.Problem {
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
	return t.srv.answerDocument(t.Request, fasthttp.StatusOK, map[string]any{"revision": revision, "count": done.Count, "more": done.More})
}

// settle serves ack, retry and extend.
func (t topicRequest) settle() *api.Problem {
	typed, p := t.parseSettlement()
	if p != nil {
		return p
	}
	var done topic.Settled
	revision, p := t.execute(t.ifDeclared(typed), &done)
	if p != nil {
		return p
	}
	if len(done.Lost) > 0 {
		return &api.Problem{Code: topic.CodeLeaseLost, Revision: revision, Receipts: done.Lost, Partial: done.Count > 0, Detail: t.whyLost(done, revision)}
	}
	return t.srv.answerDocument(t.Request, fasthttp.StatusOK, map[string]any{"revision": revision, "count": done.Count})
}

func (t topicRequest) parseSettlement() (typed program.Typed, p *api.Problem) {
	var doc struct {
		Receipts []string `json:"receipts"`
		After    string   `json:"after"`
		Reason   string   `json:"reason"`
		Count    *bool    `json:"count"`
		Lease    string   `json:"lease"`
	}
	switch p := t.Decode(&doc); {
	case p != nil:
		return typed, p
	case doc.Receipts == nil || len(doc.Receipts) > topic.MaxBatch:
		return typed, invalidAt("/receipts", fmt.Sprintf("list the receipts of up to %d received messages", topic.MaxBatch))
	case doc.After != "" && t.route != routeRetry:
		return typed, invalidAt("/after", "only retry takes it")
	case doc.Reason != "" && t.route != routeRetry:
		return typed, invalidAt("/reason", "only retry takes it")
	case doc.Lease != "" && t.route != routeExtend:
		return typed, invalidAt("/lease", "only extend takes it")
	case doc.Count != nil && t.route != routeRetry:
		return typed, invalidAt("/count", "only retry takes it")
	case doc.Count != nil && !*doc.Count:
		if doc.Reason != "" {
			return typed, invalidAt("/reason", "only a retry that counts keeps a reason; leave out reason or count")
		}
		after, p := parseMillis("/after", doc.After, 0, topic.MaxDelayMillis)
		return topic.Release(t.ref(), doc.Receipts, after), p
	case t.route == routeRetry:
		after, p := parseMillis("/after", doc.After, 0, topic.MaxDelayMillis)
		return topic.Retry(t.ref(), doc.Receipts, after, doc.Reason), p
	case t.route == routeExtend:
		lease, p := parseMillis("/lease", doc.Lease, 1, topic.MaxLeaseMillis)
		return topic.Extend(t.ref(), doc.Receipts, lease), p
	}
	return topic.Ack(t.ref(), doc.Receipts), nil
}
