package router

import (
	"bytes"
	"crypto/sha256"
	"encoding/json/v2"
	"strings"
	"sync"

	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/prose"
	"lockstep/engine/value"
	"lockstep/router/api"
	"lockstep/router/order"
)

// Operation is a transaction that the router builds from a request, such as an append to a topic.
// It has an id and runs once, like any other.
type Operation struct {
	Key         string // from the Idempotency-Key header, if any
	Fingerprint entry.Fingerprint
	Build       BuildFunc
	AnyTime     bool // closed update windows don't refuse it
	EndsUpload  bool // its key is as old as the upload, which may outlast key_retention
	OnlyRecall  bool // the caller is a stranger, and gets at most an earlier outcome, even if it gets a role meanwhile

	stranger *viewer // the caller of an OnlyRecall operation
	// again is set if Build evaluates SQL. It prepares the next attempt after stale reads, or returns why there is none.
	again func(stale *outcome.Outcome) *api.Problem
	// replied, if set, gets the log's reply to each attempt.
	replied func(entry.ID, *outcome.Reply)
}

// BuildFunc builds an operation's transaction. It is called again if the schema changes.
type BuildFunc func(Catalog) (program.Typed, *api.Problem)

// NewOperation returns an operation that the verb, path and body identify. A retry may differ in the ignored fields.
func (rq *Request) NewOperation(build BuildFunc, ignored ...string) (*Operation, *api.Problem) {
	key, _, p := rq.Key()
	if p != nil {
		return nil, p
	}
	if !rq.HasLines() {
		if print, err := rq.fingerprintOfJSON(ignored); err == nil { // build reports the error
			return &Operation{Key: key, Build: build, Fingerprint: print}, nil
		}
	}
	print := rq.hashWith(rq.HTTP.Path(), rq.body.b)
	return &Operation{Key: key, Build: build, Fingerprint: rq.portable(print, rq.body.b)}, nil
}

var canonicalizers = sync.Pool{New: func() any { return new(value.Canonicalizer) }}

func (rq *Request) fingerprintOfJSON(ignored []string) (entry.Fingerprint, error) {
	c := canonicalizers.Get().(*value.Canonicalizer)
	defer canonicalizers.Put(c)
	rounded, exact, err := c.Fingerprints(rq.body.b, ignored...)
	ofRounded := rq.hashWith(rq.HTTP.Path(), rounded[:])
	ofExact := ofRounded
	if exact != rounded {
		ofExact = rq.hashWith(rq.HTTP.Path(), exact[:])
	}
	return rq.portable(rq.srv.cfg.fingerprint(ofRounded, ofExact), exact[:]), err
}

// portable makes a fingerprint independent of the group's name, if the cluster's format allows that.
// A restore or a fork keeps the outcomes under another name.
func (rq *Request) portable(print entry.Fingerprint, body []byte) entry.Fingerprint {
	if allowed := rq.srv.cfg.PortablePrints; allowed == nil || !allowed() {
		return print
	}
	inGroup := bytes.TrimPrefix(rq.HTTP.Path(), []byte("/v1/groups/"+rq.Group))
	return print.Portable(rq.hashWith(inGroup, body))
}

// hashWith returns the fingerprint of the verb, a path and a body.
func (rq *Request) hashWith(path, body []byte) entry.Fingerprint {
	h := sha256.New()
	var room [128]byte
	line := append(append(room[:0], rq.HTTP.Method()...), ' ')
	h.Write(append(append(line, path...), '\n'))
	if strings.Contains(rq.Arg+rq.SubArg, "/") { // the path's normal form is the same for a/b and a//b
		h.Write([]byte(prose.Sprintf("%q %q\n", rq.Arg, rq.SubArg)))
	}
	h.Write(body)
	return entry.Fingerprint(h.Sum(nil))
}

// fingerprint returns the form that the cluster's format allows.
func (c *Config) fingerprint(rounded, exact entry.Fingerprint) entry.Fingerprint {
	if c.ExactNumbers == nil || !c.ExactNumbers() {
		return rounded
	}
	return rounded.Refined(exact)
}

// Key returns the request's valid idempotency key, if it has one.
func (rq *Request) Key() (key string, present bool, p *api.Problem) {
	key, present, p = idempotencyKey(&rq.HTTP.Request.Header)
	if p == nil && present {
		if wrong := entry.CheckKey(key); wrong != "" {
			p = badKey("Idempotency-Key: " + wrong)
		}
	}
	return key, present, p
}

// parse returns the call's transaction under a schema.
func (c *call) parse(catalog Catalog) (program.Typed, *program.Refusal) {
	if c.op == nil {
		return catalog.ParseTransaction(c.raw)
	}
	typed, p := c.op.Build(catalog)
	if p != nil {
		return typed, &program.Refusal{Code: p.Code, Detail: p.Detail, Errors: p.Errors}
	}
	return typed, nil
}

// fingerprint identifies what the client sent, whatever the schema.
func (c *call) fingerprint() (entry.Fingerprint, error) {
	if c.op != nil {
		return c.op.Fingerprint, nil
	}
	rounded, exact, err := c.canonical.Fingerprints(c.raw, "id", "text_types") // a retry at an earlier node has no text types
	return c.srv.cfg.fingerprint(rounded, exact), err
}

// Operate executes an operation, and decodes its result unless that is nil.
func (rq *Request) Operate(op *Operation, result any) (revision uint64, p *api.Problem) {
	s, f := rq.srv, rq.local
	if op.OnlyRecall {
		op.stranger = new(rq.viewer())
	}
	if op.Key != "" {
		stampKeyWindow(rq, f)
	}
	if f.Crowded(rq.Caller.Who().Name) {
		return 0, ProblemOf(order.ErrOverloaded)
	}
	if !op.AnyTime && !s.awaitBarrier(rq, f) { // leases run out in such a group
		return s.refuseByBarrier(rq, f, op, result)
	}
	c := s.getCall(f, nil, rq.Deadline)
	defer s.putCall(c)
	c.op, c.key, c.who, c.restores = op, op.Key, rq.Caller.Who(), rq.restores()
	if !op.EndsUpload {
		c.sent = rq.senderClock()
	}
	c.run()
	if p := c.end(); p != nil {
		return 0, p
	}
	o := c.outcome()
	f.tally.add(o)
	stampPrimary(rq, f)
	rq.Stamp(o.Revision)
	return o.Revision, decodeResult(o, result)
}

// Recall is like Operate, but only looks for an earlier outcome in the local replica. The revision
// is 0 if there is none.
func (rq *Request) Recall(op *Operation, result any) (revision uint64, p *api.Problem) {
	s, f := rq.srv, rq.local
	if op.Key == "" {
		return 0, nil
	}
	c := s.getCall(f, nil, rq.Deadline)
	defer s.putCall(c)
	c.op, c.who = op, rq.Caller.Who()
	c.req.Item = entry.Item{ID: entry.ParseID(op.Key), Fingerprint: op.Fingerprint}
	c.req.Item.ID.Caller = c.who.Name
	if found, p := c.recorded(); !found {
		return 0, p
	}
	if p := c.end(); p != nil {
		return 0, p
	}
	return c.outcome().Revision, decodeResult(c.outcome(), result)
}

func decodeResult(o *outcome.Outcome, result any) *api.Problem {
	if !o.Committed {
		p := api.EngineProblem(o.Code, o.Message)
		p.ID, p.Revision = o.ID.String(), o.Revision
		return p
	}
	if result != nil {
		if err := json.Unmarshal(o.Result, result); err != nil {
			return ProblemOf(err)
		}
	}
	return nil
}
