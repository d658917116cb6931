package router

import (
	"context"
	"fmt"
	"strings"
	"testing"

	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"lockstep/router/order"
	"lockstep/txlog/testkit/wait"
)

// A trace continues from traceparent through the router, the log, execution and the response, even
// if the request is forwarded.
func TestARequestIsTraced(t *testing.T) {
	spans := tracetest.NewInMemoryExporter()
	provider := sdk.NewTracerProvider(sdk.WithSyncer(spans))
	defer func() { _ = provider.Shutdown(context.Background()) }()
	bank := newBank(t)
	submit := bank.submit
	bank.submit = func(r *order.Request) bool {
		if r.Trace == nil || r.Trace.Handed.IsZero() {
			t.Error("the orderer got no trace")
			return submit != nil && submit(r)
		}
		at := r.Trace.Handed
		r.Trace.Sent, r.Trace.Began, r.Trace.Ended = at.Add(1), at.Add(2), at.Add(3)
		return submit != nil && submit(r)
	}
	traced := func(c *Config) { c.Tracer = provider.Tracer("test") }
	there, _ := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}}, traced)
	_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": nil}}, traced, func(c *Config) { c.Forwarder = &wire{to: there} })
	status, _, body := send(t, clientOf(t, ln), "POST", transactionsPath, transferOfOne, "traceparent", "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01")
	if status != 200 {
		t.Fatal(status, body)
	}
	parents, names := map[string]string{}, []string{}
	wait.Until(t, "7 spans have ended, the last after the answer", func() (string, bool) {
		all := spans.GetSpans()
		return fmt.Sprintf("%v", all), len(all) >= 7
	})
	for _, s := range spans.GetSpans() {
		if s.SpanContext.TraceID().String() != "0af7651916cd43dd8448eb211c80319c" {
			t.Errorf("%s belongs to another trace", s.Name)
		}
		parents[s.SpanContext.SpanID().String()] = s.Parent.SpanID().String()
		names = append(names, s.Name)
	}
	const request = "POST /v1/groups/{group}/transactions"
	if got := strings.Join(names, ", "); got != "type, queue, log, execute, answer, "+request+", "+request {
		t.Errorf("the spans are %s", got)
	}
	all := spans.GetSpans()
	outer, inner := all[6].SpanContext.SpanID().String(), all[5].SpanContext.SpanID().String()
	if parents[outer] != "b7ad6b7169203331" || parents[inner] != outer || parents[all[0].SpanContext.SpanID().String()] != inner {
		t.Errorf("span nesting: %v", parents)
	}
}

// The attributes are those of "Semantic conventions for HTTP spans". No key of a row leaves the node.
func TestASpanFollowsTheConventionsForHTTP(t *testing.T) {
	spans := tracetest.NewInMemoryExporter()
	provider := sdk.NewTracerProvider(sdk.WithSyncer(spans))
	defer func() { _ = provider.Shutdown(context.Background()) }()
	traced := func(c *Config) { c.Tracer = provider.Tracer("test") }
	_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": newBank(t)}}, traced)
	send(t, clientOf(t, ln), "GET", "/v1/groups/bank/tables/accounts/rows?key=alice", "")
	wait.Until(t, "the span has ended", func() (string, bool) { return "", len(spans.GetSpans()) > 0 })

	got := map[string]string{}
	for _, a := range spans.GetSpans()[0].Attributes {
		got[string(a.Key)] = a.Value.AsString()
	}
	for name, want := range map[string]string{
		"http.request.method": "GET",
		"http.route":          "/v1/groups/{group}/tables/{table}/rows",
		"url.scheme":          "http",
		"url.path":            "/v1/groups/bank/tables/REDACTED/rows",
	} {
		if got[name] != want {
			t.Errorf("%s is %q, want %q", name, got[name], want)
		}
	}
}
