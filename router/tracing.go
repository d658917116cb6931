package router

import (
	"context"
	"net/url"
	"strings"
	"time"

	"github.com/valyala/fasthttp"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"

	"lockstep/router/api"
	"lockstep/router/order"
)

// traced is a request's tracing state. It is nil if tracing is off, and its methods then do
// nothing.
type traced struct {
	tracer trace.Tracer
	ctx    context.Context // has the span
	span   trace.Span
	start  time.Time
	order  order.Trace // of a transaction
}

// trace starts a request's span as a child of the client's traceparent.
func (s *Server) trace(rq *Request) {
	if rq.has(untraced) {
		return
	}
	h := &rq.HTTP.Request.Header
	t := &traced{tracer: s.cfg.Tracer, start: rq.Start}
	parent := propagation.TraceContext{}.Extract(context.Background(), carrier{h})
	pattern := s.routes.find(string(rq.HTTP.URI().PathOriginal())).pattern
	method, name := spanNames(string(h.Method()), pattern)
	scheme := "http"
	if s.cfg.TLS != nil {
		scheme = "https"
	}
	t.ctx, t.span = t.tracer.Start(parent, name, trace.WithTimestamp(rq.Start), trace.WithSpanKind(trace.SpanKindServer), trace.WithAttributes(
		attribute.String("http.request.method", method),
		attribute.String("http.route", pattern),
		attribute.String("url.scheme", scheme),
		attribute.String("url.path", redactedPath(pattern, rq.Group)),
		attribute.String("lockstep.route", rq.route.Name),
		attribute.Bool("lockstep.forwarded", rq.Forwarded),
	))
	if rq.Group != "" {
		t.span.SetAttributes(attribute.String("lockstep.group", rq.Group))
	}
	rq.traced = t
}

// spanNames returns the method and the span's name by OpenTelemetry's conventions for HTTP.
// They keep a client from inventing any number of names.
func spanNames(verb, pattern string) (method, name string) {
	switch verb {
	case "GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS", "CONNECT", "TRACE":
		return verb, verb + " " + pattern
	}
	return "_OTHER", "HTTP " + pattern
}

// redactedPath shows no parameter but the group. Keys, ids and names of files are users' data, and
// no erasure reaches a collector of traces.
func redactedPath(pattern, group string) string {
	segments := strings.Split(pattern, "/")
	for i, segment := range segments {
		if segment == groupParam {
			segments[i] = url.PathEscape(group)
		} else if isParam(segment) {
			segments[i] = "REDACTED"
		}
	}
	return strings.Join(segments, "/")
}

// refused adds a refusal to the span.
func (t *traced) refused(p *api.Problem) {
	if t != nil {
		t.span.SetAttributes(attribute.String("error.type", p.Code))
	}
}

// pass propagates the trace to a forwarded request.
func (t *traced) pass(h *fasthttp.RequestHeader) {
	if t != nil {
		propagation.TraceContext{}.Inject(t.ctx, carrier{h})
	}
}

// without returns the trace without the orderer's timestamps.
func (t *traced) without() *traced {
	if t == nil {
		return nil
	}
	return &traced{tracer: t.tracer, ctx: t.ctx, span: t.span, start: t.start}
}

// end ends the span, and adds a child for each phase of a transaction: type-checking, batching,
// replication, execution and response.
func (t *traced) end(status int) {
	if t == nil {
		return
	}
	now, o := time.Now(), &t.order
	if t.span.IsRecording() && !o.Ended.IsZero() {
		t.part("type", t.start, o.Handed)
		t.part("queue", o.Handed, o.Sent)
		if o.Primary != 0 {
			t.part("primary", o.Sent, o.Ended)
		} else {
			t.part("log", o.Sent, o.Began)
			t.part("execute", o.Began, o.Ended)
		}
		t.part("answer", o.Ended, now)
	}
	t.span.SetAttributes(attribute.Int("http.response.status_code", status))
	if status >= fasthttp.StatusInternalServerError {
		t.span.SetStatus(codes.Error, "")
	}
	t.span.End(trace.WithTimestamp(now))
}

// part adds a child span, unless its start or end is unknown.
func (t *traced) part(name string, from, to time.Time) {
	if from.IsZero() || to.IsZero() {
		return
	}
	_, span := t.tracer.Start(t.ctx, name, trace.WithTimestamp(from))
	span.End(trace.WithTimestamp(to))
}

// carrier adapts request headers for trace propagation.
type carrier struct{ h *fasthttp.RequestHeader }

func (c carrier) Get(key string) string { return string(c.h.Peek(key)) }
func (c carrier) Set(key, value string) { c.h.Set(key, value) }
func (c carrier) Keys() []string        { return nil } // unused
