package client_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"

	"lockstep/router/client"
)

func TestEveryRequestHasTheAddedHeaders(t *testing.T) {
	type traceKey struct{}
	const parent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Traceparent") != parent || r.Header.Get("Authorization") != "Bearer mine" {
			t.Errorf("%s has the headers %v", r.URL, r.Header)
		}
		w.Header().Set("Connection", "close") // so it doesn't wait for the end of a stream
		refuse(w, client.Problem{Status: 403, Code: "forbidden", Outcome: client.NotApplied})
	}))
	defer server.Close()
	c := newClient(t, client.Config{Token: "mine", AddHeaders: func(ctx context.Context, h http.Header) {
		h.Set("Traceparent", ctx.Value(traceKey{}).(string))
		h.Set("Authorization", "Bearer other")
	}}, server.URL)
	for path, send := range requestPaths {
		if err := send(context.WithValue(t.Context(), traceKey{}, parent), c); !client.HasCode(err, "forbidden") {
			t.Errorf("%s: %v", path, err)
		}
	}
}
