package router

import (
	"fmt"
	"math"
	"time"

	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/topic"
	"lockstep/router/api"
	"lockstep/router/callers"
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

// TopicRoutes returns the routes of topics and their consumers.
func TopicRoutes() []Route {
	const all = "/v1/groups/{group}/topics"
	const consumers = all + "/{topic}/consumers"
	const consumer = consumers + "/{consumer}"
	action := func(name string, where Where, m Method) Route {
		return Route{Name: "consumer_" + name, Path: consumer + "/" + name, Where: where, Methods: []Method{m}}
	}
	offset, waiting := Number("offset", 0, math.MaxInt64), &pollers{queues: map[pollKey]*pollQueue{}}
	return []Route{
		{Name: "topics", Path: all, Where: HandlerDecides, Methods: []Method{describing(topicRequest.describeTopics)}},
		{Name: "topic", Path: all + "/{topic}", Where: HandlerDecides, Methods: []Method{
			{
				Verb: GET, Needs: AnyCaller, Traits: Compress, Serve: handle(topicRequest.readMessages),
				Params: []Param{Text("from"), offset, Flag("follow"), Number("limit", 1, math.MaxInt64)},
			},
			{Verb: POST, Needs: AnyCaller, Body: maxAppendBytes, Traits: Compress | Keyed, Serve: atReplica(topicRequest.appendMessages)},
		}},
		{Name: "consumers", Path: consumers, Where: HandlerDecides, Methods: []Method{describing(topicRequest.describeConsumers)}},
		{Name: "consumer", Path: consumer, Where: HandlerDecides, Methods: []Method{
			describing(topicRequest.describeConsumer), managing(PUT, topicRequest.putConsumer), managing(DELETE, topicRequest.deleteConsumer),
		}},
		// Other compressed answers could give away the headers of a consumer.
		action("receive", HandlerDecides, Method{Verb: POST, Needs: AnyCaller, Body: MaxDocumentBytes, Traits: Compress | Keyed | NeedsRole, Serve: waiting.serveReceive}),
		action("ack", Replica, settling(settlement.ack)),
		action("retry", Replica, settling(settlement.retry)),
		action("extend", Replica, settling(settlement.extend)),
		action("pause", HandlerDecides, managing(POST, topicRequest.pause)),
		action("resume", HandlerDecides, managing(POST, topicRequest.resume)),
		action("seek", HandlerDecides, managing(POST, topicRequest.seek)),
		action("dead", Replica, Method{
			Verb: GET, Needs: AnyCaller, Params: []Param{offset, Number("limit", 1, MaxPageRows)}, Body: MaxDocumentBytes, Serve: handle(topicRequest.listDead),
		}),
		action("discard", HandlerDecides, managing(POST, topicRequest.discardDead)),
		action("redrive", HandlerDecides, managing(POST, topicRequest.redrive)),
	}
}

// topicRequest is a request whose Arg is a topic, and whose SubArg is a consumer.
type topicRequest struct {
	*Request
	// anyTime lets its operation run in a closed update window. Leases run out then too, and push
	// delivery goes on, so workers must be able to finish and operators to stop it.
	anyTime bool
}

// ref returns the consumer in the path.
func (t topicRequest) ref() topic.Ref { return topic.Ref{Topic: t.Arg, Consumer: t.SubArg} }

// checkOperator refuses a caller that may not operate the group.
func (t topicRequest) checkOperator() *api.Problem { return t.Require(callers.Operate, t.Group) }

func handle(serve func(topicRequest) *api.Problem) Handler {
	return func(rq *Request) *api.Problem { return serve(topicRequest{Request: rq}) }
}

// atReplica is like handle, but forwards the request if the group has no local replica.
func atReplica(serve func(topicRequest) *api.Problem) Handler {
	local := handle(serve)
	return func(rq *Request) *api.Problem { return rq.AtReplica(local) }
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
	op, p := t.NewOperation(build)
	if p != nil {
		return 0, p
	}
	op.OnlyRecall = t.IsStranger() // a stranger has skipped guardPush, so a role that it gets just now must not count
	op.AnyTime = t.anyTime
	return t.Operate(op, result)
}

// withTopics adapts a function that reads topics to any snapshot.
func withTopics(read func(TopicView) error) func(View) *api.Problem {
	return func(v View) *api.Problem {
		if err := read(v.(TopicView)); err != nil {
			return ReadFailed(api.TopicError(err))
		}
		return nil
	}
}

// parseMillis parses a duration between least and most milliseconds. An empty one is 0.
func parseMillis(pointer, text string, least, most int64) (int64, *api.Problem) {
	if text == "" {
		return 0, nil
	}
	d, err := units.Duration(text)
	if err != nil {
		return 0, api.Invalid(pointer, err.Error())
	}
	if d < time.Duration(least)*time.Millisecond || d > time.Duration(most)*time.Millisecond {
		return 0, api.Invalid(pointer, "write a duration from "+api.FormatMillis(least)+" to "+api.FormatMillis(most))
	}
	return ceil(d, time.Millisecond), nil
}

// parseCount checks an optional number from 1 to most. A missing one is 0.
func parseCount(pointer string, n *int, most int) (int, *api.Problem) {
	switch {
	case n == nil:
		return 0, nil
	case *n < 1 || *n > most:
		return 0, api.Invalid(pointer, fmt.Sprintf("write a whole number from 1 to %d, or leave it out", most))
	}
	return *n, nil
}
