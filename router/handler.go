package router

import (
	"bytes"
	"context"
	"strings"
	"time"

	"github.com/go-json-experiment/json"
	jsonv1 "github.com/go-json-experiment/json/v1"
	"github.com/valyala/fasthttp"

	"lockstep/engine/schema/tree"
	"lockstep/router/api"
)

// This file has what most handlers need from a Request.

// Body returns the body of a method with a limit. Its bytes are reused after the answer.
func (rq *Request) Body() []byte { return rq.body.b }

// Decode reads the body strictly. An empty one has no fields.
func (rq *Request) Decode(into any) *api.Problem {
	if len(bytes.TrimSpace(rq.body.b)) == 0 {
		rq.body.b = append(rq.body.b, "{}"...)
	}
	return DecodeJSON(rq.body.b, into)
}

// DecodeOptional is like Decode, but takes only a body without any bytes as empty.
func (rq *Request) DecodeOptional(into any) *api.Problem {
	if len(rq.body.b) == 0 {
		return nil
	}
	return DecodeJSON(rq.body.b, into)
}

// documentOptions are those of encoding/json, but an empty list or map is never null. Clients
// iterate over them, and the API describes none as nullable.
var documentOptions = json.JoinOptions(jsonv1.DefaultOptionsV1(), json.FormatNilSliceAsNull(false), json.FormatNilMapAsNull(false))

// Answer responds with JSON. It is not meant for the hot path.
func (rq *Request) Answer(status int, doc any) *api.Problem {
	body, err := json.Marshal(doc, documentOptions)
	if err != nil {
		return &api.Problem{Code: "internal", Detail: err.Error()}
	}
	rq.HTTP.SetStatusCode(status)
	rq.HTTP.SetContentTypeBytes(typeJSON)
	rq.HTTP.SetBody(append(body, '\n'))
	return nil
}

// Reply answers with doc and the status 200, unless err is set.
func (rq *Request) Reply(doc any, err error) *api.Problem {
	if err != nil {
		return ProblemOf(err)
	}
	return rq.Answer(fasthttp.StatusOK, doc)
}

// AnswerAppended answers with the JSON that write appends to a pooled buffer.
func (rq *Request) AnswerAppended(write func(dst []byte) []byte) {
	out := rq.srv.getBuffer()
	out.b = write(out.b)
	rq.HTTP.SetStatusCode(fasthttp.StatusOK)
	rq.srv.answerJSON(rq, out)
}

// Context returns a context that ends at the deadline.
func (rq *Request) Context() (context.Context, context.CancelFunc) {
	return context.WithDeadline(rq.srv.ctx, rq.Deadline)
}

// EarlyContext returns a context that ends just before the deadline, so that there is time to answer.
func (rq *Request) EarlyContext() (context.Context, context.CancelFunc) {
	return context.WithDeadline(rq.srv.ctx, rq.due())
}

func (rq *Request) due() time.Time {
	return rq.Deadline.Add(-min(time.Until(rq.Deadline)/10, answerGrace))
}

// CancelOnStop calls cancel soon after the server begins to stop. It is for waits whose work goes on
// without this node. It returns when ctx ends.
func (rq *Request) CancelOnStop(ctx context.Context, cancel context.CancelFunc) {
	select {
	case <-rq.srv.stopping:
	case <-ctx.Done():
		return
	}
	grace := time.NewTimer(stopGrace)
	defer grace.Stop()
	select {
	case <-grace.C:
		cancel()
	case <-ctx.Done():
	}
}

// LongPoll returns the context of a wait beyond the deadline. It ends at until, when the client hangs
// up, or when the caller loses its right. The handler must call end before it returns.
func (rq *Request) LongPoll(until time.Time) (ctx context.Context, end func()) {
	allowed, release := rq.WhileAllowed(rq.srv.ctx)
	ctx, cancel := context.WithDeadline(allowed, until)
	stop := onHangUp(rq.HTTP.Conn(), cancel)
	return ctx, func() {
		if discarded := stop(); discarded {
			rq.HTTP.SetConnectionClose()
		}
		_ = rq.HTTP.Conn().SetReadDeadline(time.Time{})
		cancel()
		release()
	}
}

// Stopping reports whether the server has begun to stop.
func (rq *Request) Stopping() bool { return rq.srv.isStopping() }

// Replica returns the group's local replica, or nil. It is set for the routes that need one.
func (rq *Request) Replica() Group {
	if rq.local == nil {
		return nil
	}
	return rq.local.Group
}

// FindReplica looks for the local replica again. Replicas come and go while a request waits.
func (rq *Request) FindReplica() (p *api.Problem) {
	rq.local, p = rq.srv.find(rq.Group)
	return p
}

// CatchUp waits until the local replica has everything that was acknowledged before the call.
func (rq *Request) CatchUp() *api.Problem {
	return rq.srv.linearize(rq.local, rq.Deadline, rq.srv.patience(rq.Deadline))
}

// Reach waits until the local replica has a revision.
func (rq *Request) Reach(revision uint64) *api.Problem {
	return rq.srv.reachRevision(rq.local, revision, rq.Deadline)
}

// Inspect calls read with a snapshot of the local replica as it is now.
func (rq *Request) Inspect(read func(View) *api.Problem) *api.Problem {
	v, err := rq.local.View(rq.Caller.Who())
	if err != nil {
		return replicaClosed(err)
	}
	defer v.Close()
	return read(v)
}

// InspectAfter is Inspect for the answer to an operation that has committed at a revision. A failure
// doesn't undo that, so its outcome is unknown.
func (rq *Request) InspectAfter(revision uint64, read func(View) *api.Problem) *api.Problem {
	p := rq.Reach(revision)
	if p == nil {
		p = rq.Inspect(read)
	}
	if p != nil {
		p.Unknown = true
	}
	return p
}

// AwaitPrimary waits as long as a read does if the local replica knows no primary. Without it, an
// administrative request would wait for a lost majority until its deadline.
func (rq *Request) AwaitPrimary() *api.Problem {
	f, p := rq.srv.find(rq.Group)
	if f == nil {
		return p
	}
	if f.HasPrimary() {
		return nil
	}
	return rq.srv.linearize(f, rq.Deadline, rq.srv.patience(rq.Deadline))
}

// WantsYAML reports whether the client prefers YAML to JSON.
func (rq *Request) WantsYAML() bool {
	for part := range strings.SplitSeq(string(rq.HTTP.Request.Header.Peek(fasthttp.HeaderAccept)), ",") {
		kind, _, _ := strings.Cut(part, ";")
		switch strings.ToLower(strings.TrimSpace(kind)) {
		case "application/yaml", "application/x-yaml", "text/yaml", "text/x-yaml":
			return true
		case "application/json":
			return false
		}
	}
	return false
}

// AnswerYAML answers with a JSON document as YAML.
func (rq *Request) AnswerYAML(doc []byte) *api.Problem {
	text, err := tree.JSONToYAML(doc)
	if err != nil {
		return &api.Problem{Code: "internal", Detail: err.Error()}
	}
	rq.HTTP.SetContentTypeBytes(typeYAML)
	rq.HTTP.SetBody(text)
	return nil
}

// SetVersion sets the ETag of a document that a Conditional method changes. 0 means that it has none.
func (rq *Request) SetVersion(version uint64) {
	if version != 0 {
		rq.HTTP.Response.Header.Set(fasthttp.HeaderETag, etag(version))
	}
}
