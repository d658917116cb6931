package topics

import (
	"fmt"
	"math"
	"time"

	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/topic"
	"lockstep/router"
	"lockstep/router/api"
	"lockstep/router/callers"
	"lockstep/router/units"
)

// Catalog is what these routes need from a router.Catalog. A group without a schema has none.
type Catalog interface {
	// Topic finds a topic. Refusals are an *api.Problem.
	Topic(name string) (*schema.Topic, error)
	// CheckFilter compiles a consumer's filter, with a better message than an outcome could have.
	CheckFilter(t *schema.Topic, source string) error
	// CheckDiscard returns an *api.Problem if the group's format can't discard dead messages.
	CheckDiscard() error
}

// View is what these routes need from a snapshot. Every replica of a node must supply it.
type View interface {
	router.View
	// Topics returns a reader that checks no rights.
	Topics() *topic.Reader
	// KnowsTopic reports whether the caller has any right to a topic.
	KnowsTopic(name string) bool
	// CheckTopic returns an *api.Problem if the caller lacks a right.
	CheckTopic(use program.Use) error
}

// Routes returns the routes of topics and their consumers. Descriptions are never compressed, because
// the headers of a consumer may have secrets.
func Routes() []router.Route {
	const all = "/v1/groups/{group}/topics"
	const consumers = all + "/{topic}/consumers"
	const consumer = consumers + "/{consumer}"
	action := func(name string, where router.Where, m router.Method) router.Route {
		return router.Route{Name: "consumer_" + name, Path: consumer + "/" + name, Where: where, Methods: []router.Method{m}}
	}
	forDead := func(r router.Route) router.Route {
		r.Feature = "listing and discarding of dead messages"
		return r
	}
	offset, waiting := router.Number("offset", 0, math.MaxInt64), &pollers{queues: map[pollKey]*pollQueue{}}
	return []router.Route{
		{Name: "topics", Path: all, Where: router.HandlerDecides, Methods: []router.Method{describing(request.describeTopics)}},
		{Name: "topic", Path: all + "/{topic}", Where: router.HandlerDecides, Methods: []router.Method{
			{
				Verb: router.GET, Needs: router.AnyCaller, Traits: router.Compress, Serve: handle(request.readMessages),
				Params: []router.Param{router.Text("from"), offset, router.Flag("follow"), router.Number("limit", 1, math.MaxInt64)},
			},
			{
				Verb: router.POST, Needs: router.AnyCaller, Body: maxAppendBytes, Traits: router.Compress | router.Keyed | router.RawBody,
				Serve: atReplica(request.appendMessages),
			},
		}},
		{Name: "consumers", Path: consumers, Where: router.HandlerDecides, Methods: []router.Method{describing(request.describeConsumers)}},
		{Name: "consumer", Path: consumer, Where: router.HandlerDecides, Methods: []router.Method{
			describing(request.describeConsumer), managing(router.PUT, request.putConsumer), managing(router.DELETE, request.deleteConsumer),
		}},
		action("receive", router.HandlerDecides, router.Method{
			Verb: router.POST, Needs: router.AnyCaller, Body: router.MaxDocumentBytes,
			Traits: router.Compress | router.Keyed | router.NeedsRole, Serve: waiting.serveReceive,
		}),
		action("ack", router.Replica, settling(settlement.ack)),
		action("retry", router.Replica, settling(settlement.retry)),
		action("extend", router.Replica, settling(settlement.extend)),
		action("pause", router.HandlerDecides, managing(router.POST, request.pause)),
		action("resume", router.HandlerDecides, managing(router.POST, request.resume)),
		action("seek", router.HandlerDecides, managing(router.POST, request.seek)),
		forDead(action("dead", router.Replica, router.Method{
			Verb: router.GET, Needs: router.AnyCaller, Params: []router.Param{offset, router.Number("limit", 1, router.MaxPageRows)}, Body: router.MaxDocumentBytes, Serve: handle(request.listDead),
		})),
		forDead(action("discard", router.HandlerDecides, managing(router.POST, request.discardDead))),
		action("redrive", router.HandlerDecides, managing(router.POST, request.redrive)),
	}
}

// request is a request whose Arg is a topic, and whose SubArg is a consumer.
type request struct {
	*router.Request
	// anyTime lets its operation run in a closed update window. Leases run out then too, and push
	// delivery goes on, so workers must be able to finish and operators to stop it.
	anyTime bool
}

// ref returns the consumer in the path.
func (t request) ref() topic.Ref { return topic.Ref{Topic: t.Arg, Consumer: t.SubArg} }

// checkOperator refuses a caller that may not operate the group.
func (t request) checkOperator() *api.Problem { return t.Require(callers.Operate, t.Group) }

func handle(serve func(request) *api.Problem) router.Handler {
	return func(rq *router.Request) *api.Problem { return serve(request{Request: rq}) }
}

// atReplica is like handle, but forwards the request if the group has no local replica.
func atReplica(serve func(request) *api.Problem) router.Handler {
	local := handle(serve)
	return func(rq *router.Request) *api.Problem { return rq.AtReplica(local) }
}

// declared finds the request's topic in a schema.
func (t request) declared(c router.Catalog) (*schema.Topic, *api.Problem) {
	topics, ok := c.(Catalog)
	if !ok {
		return nil, api.UnknownTopic(t.Arg)
	}
	found, err := topics.Topic(t.Arg)
	if err != nil {
		return nil, router.ProblemOf(err)
	}
	return found, nil
}

// ifDeclared builds a transaction that needs nothing from the schema but the topic.
func (t request) ifDeclared(typed program.Typed) router.BuildFunc {
	return func(c router.Catalog) (program.Typed, *api.Problem) {
		_, p := t.declared(c)
		return typed, p
	}
}

// execute runs the request as one operation.
func (t request) execute(build router.BuildFunc, result any) (revision uint64, p *api.Problem) {
	op, p := t.NewOperation(build)
	if p != nil {
		return 0, p
	}
	op.OnlyRecall = t.IsStranger() // a stranger has skipped guardPush, so a role that it gets just now must not count
	op.AnyTime = t.anyTime
	return t.Operate(op, result)
}

// withTopics adapts a function that reads topics to any snapshot.
func withTopics(read func(View) error) func(router.View) *api.Problem {
	return func(v router.View) *api.Problem {
		if err := read(v.(View)); err != nil {
			return router.ReadFailed(api.TopicError(err))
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
	return (d + time.Millisecond - 1).Milliseconds(), nil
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
