package router

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/topic"
	"lockstep/router/api"
	"lockstep/router/units"
)

// TopicCatalog is a Catalog that can declare topics.
type TopicCatalog interface {
	// Topic finds a topic. Refusals are a *Problem.
	Topic(name string) (*schema.Topic, error)
	// CheckFilter compiles a consumer's filter, with a better message than an outcome could have.
	CheckFilter(t *schema.Topic, source string) error
	// CheckDiscard returns a *Problem if the group's format can't discard dead messages.
	CheckDiscard() error
}

// TopicView is a View with topics.
type TopicView interface {
	View
	// Topics returns a reader that checks no rights.
	Topics() *topic.Reader
	// KnowsTopic reports whether the caller has any right to a topic.
	KnowsTopic(name string) bool
	// CheckTopic returns a *Problem if the caller lacks a right.
	CheckTopic(use program.Use) error
}

// isTopic reports whether a route is below a group's topics.
func (r route) isTopic() bool { return r >= routeTopics && r <= routeRedrive }

// managesConsumer reports whether a route is for those who set up consumers, and not for workers.
func (r route) managesConsumer() bool {
	return r == routeConsumer || r >= routePause && r <= routeRedrive
}

// outlastsWindow reports whether a route works in a closed update window. Leases run out then too,
// and push delivery goes on, so workers must be able to finish and operators to stop it.
func (r route) outlastsWindow() bool {
	return slices.Contains([]route{routeAck, routeRetry, routeExtend, routePause, routeResume}, r)
}

// routeWithinTopics finds the route below a group's topics.
func routeWithinTopics(segments []string) route {
	switch n := len(segments); {
	case n == 0:
		return routeTopics
	case n == 1:
		return routeTopic
	case segments[1] != "consumers":
		return routeUnknown
	case n == 2:
		return routeConsumers
	case n == 3:
		return routeConsumer
	}
	for r := routeReceive; r <= routeRedrive; r++ {
		if routeTable[r].name == "consumer_"+segments[3] {
			return r
		}
	}
	return routeUnknown
}

// ref returns the consumer in the path.
func (t *target) ref() topic.Ref { return topic.Ref{Topic: t.Arg, Consumer: t.SubArg} }

// topicRequest is a request below a group's topics.
type topicRequest struct {
	*Request
	srv   *Server
	local *localGroup // nil without a local replica
}

// serveTopics serves all routes of topics and consumers. f is nil without a local replica.
func (s *Server) serveTopics(rq *Request, f *localGroup) *api.Problem {
	t := topicRequest{rq, s, f}
	method, limit := methodOf(&rq.HTTP.Request.Header), MaxDocumentBytes
	if rq.route == routeTopic {
		if method == GET {
			return t.readMessages()
		}
		limit = maxAppendBytes
	}
	if p := s.readBody(rq, limit); p != nil {
		return p
	}
	if rq.route.managesConsumer() {
		rq.About = rq.Arg + "/" + rq.SubArg
	}
	if f != nil {
		s.stampLag(rq, f)
	}
	switch {
	case rq.route == routeReceive:
		return t.receive()
	case f == nil:
		return s.serveElsewhere(rq)
	case rq.route == routeDead:
		return s.read(rq, f, t.listDead)
	case method == GET:
		return s.read(rq, f, t.describe)
	case rq.route == routeTopic:
		return t.appendMessages()
	case rq.route.managesConsumer():
		return t.manageConsumer(method)
	}
	return t.settle()
}

// declared finds the request's topic in a schema.
func (t topicRequest) declared(c Catalog) (*schema.Topic, *api.Problem) {
	topics, ok := c.(TopicCatalog)
	if !ok {
		return nil, api.UnknownTopic(t.Arg)
	}
	found, err := topics.Topic(t.Arg)
	if err != nil {
		return nil, ProblemOf(err)
	}
	return found, nil
}

// ifDeclared builds a transaction that needs nothing from the schema but the topic.
func (t topicRequest) ifDeclared(typed program.Typed) BuildFunc {
	return func(c Catalog) (program.Typed, *api.Problem) {
		_, p := t.declared(c)
		return typed, p
	}
}

// execute runs the request as one operation.
func (t topicRequest) execute(build BuildFunc, result any) (revision uint64, p *api.Problem) {
	op, p := newOperation(t.Request, build)
	if p != nil {
		return 0, p
	}
	if v := t.viewer(); v.strangerIn(t.Group) { // it has skipped guardPush, so a role that it gets just now must not count
		op.stranger = new(v)
	}
	op.AnyTime = t.route.outlastsWindow()
	return t.srv.operate(t.Request, t.local, op, result)
}

// catchUp waits until the local replica has everything that was acknowledged.
func (t topicRequest) catchUp() *api.Problem {
	return t.srv.linearize(t.local, t.Deadline, t.srv.patience(t.Deadline))
}

// inspect calls read with a snapshot of the local replica.
func (t topicRequest) inspect(read func(TopicView) error) *api.Problem {
	v, err := t.local.View(t.Caller.Who())
	if err != nil {
		return replicaClosed(err)
	}
	defer v.Close()
	return inspectTopics(v, read)
}

// inspectAfter is inspect for the answer to a committed operation. A failure doesn't undo that.
func (t topicRequest) inspectAfter(revision uint64, read func(TopicView) error) *api.Problem {
	p := t.srv.reachRevision(t.local, revision, t.Deadline)
	if p == nil {
		p = t.inspect(read)
	}
	if p != nil {
		p.Unknown = true
	}
	return p
}

func inspectTopics(v View, read func(TopicView) error) *api.Problem {
	topics, ok := v.(TopicView)
	if !ok {
		return &api.Problem{Code: "not_implemented", Detail: "this node has no topics"}
	}
	if err := read(topics); err != nil {
		return ReadFailed(TopicError(err))
	}
	return nil
}

// TopicError converts the refusal of a topic.Reader to a *Problem. Other errors stay as they are.
func TopicError(err error) error {
	if lost, ok := errors.AsType[*topic.LostOffsetError](err); ok {
		return &api.Problem{Code: "unknown_revision", Revision: lost.Revision, Detail: fmt.Sprintf(
			"offset: %v, because it or its group was restored, recovered or created again. Check what you made of them, then read the messages since that break with from=%d", lost, lost.Revision)}
	}
	if abort, ok := errors.AsType[*program.Abort](err); ok {
		return engineProblem(abort.Code, abort.Message)
	}
	return err
}

// engineProblem converts an abort whose code no user has chosen, so it can have its own status.
func engineProblem(code, detail string) *api.Problem {
	if code == topic.CodeTrimmed {
		code = "compacted"
	}
	known := slices.ContainsFunc(api.Rules[:], func(r api.Rule) bool { return r.Code == code })
	return &api.Problem{Code: code, Detail: detail, Aborted: !known}
}

// parseMillis parses a duration between least and most milliseconds. An empty one is 0.
func parseMillis(pointer, text string, least, most int64) (int64, *api.Problem) {
	if text == "" {
		return 0, nil
	}
	d, err := units.Duration(text)
	if err != nil {
		return 0, invalidAt(pointer, err.Error())
	}
	if d < time.Duration(least)*time.Millisecond || d > time.Duration(most)*time.Millisecond {
		return 0, invalidAt(pointer, "write a duration from "+formatMillis(least)+" to "+formatMillis(most))
	}
	return ceil(d, time.Millisecond), nil
}

// formatMillis writes a duration in the largest unit that divides it, up to hours.
func formatMillis(millis int64) string {
	switch d := time.Duration(millis) * time.Millisecond; {
	case d >= time.Hour && d%time.Hour == 0:
		return fmt.Sprintf("%dh", d/time.Hour)
	case d >= time.Minute && d%time.Minute == 0:
		return fmt.Sprintf("%dm", d/time.Minute)
	case d%time.Second == 0:
		return fmt.Sprintf("%ds", d/time.Second)
	}
	return fmt.Sprintf("%dms", millis)
}

// parseCount checks an optional number from 1 to most. A missing one is 0.
func parseCount(pointer string, n *int, most int) (int, *api.Problem) {
	switch {
	case n == nil:
		return 0, nil
	case *n < 1 || *n > most:
		return 0, invalidAt(pointer, fmt.Sprintf("write a whole number from 1 to %d, or leave it out", most))
	}
	return *n, nil
}
