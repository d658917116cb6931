package traces

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"go.opentelemetry.io/otel/propagation"
	collector "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	"google.golang.org/protobuf/proto"
)

// The standard OTEL_ variables or a flag configure the export.
func TestSpansGoWhereTheEnvironmentSays(t *testing.T) {
	var got collector.ExportTraceServiceRequest
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err == nil {
			err = proto.Unmarshal(body, &got)
		}
		if err != nil || r.URL.Path != "/v1/traces" || r.Header.Get("X-Key") != "s3cret" {
			t.Errorf("%s %v: %v", r.URL, r.Header, err)
		}
	}))
	defer server.Close()
	for _, name := range []string{"OTEL_EXPORTER_OTLP_ENDPOINT", "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "OTEL_TRACES_EXPORTER", "OTEL_EXPORTER_OTLP_PROTOCOL"} {
		t.Setenv(name, "")
	}
	open := func(endpoint string) (*Sender, error) {
		return Open(t.Context(), Config{Node: "n1", Version: "1", Endpoint: endpoint, Log: slog.New(slog.DiscardHandler)})
	}
	if s, err := open(""); s != nil || err != nil {
		t.Errorf("without a collector: got %v, %v", s, err)
	}
	t.Setenv("OTEL_EXPORTER_OTLP_HEADERS", "x-key=s3cret")
	t.Setenv("OTEL_SERVICE_NAME", "bank")
	for _, endpoint := range []string{"", server.URL} {
		if endpoint == "" {
			t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", server.URL)
		} else {
			t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", "")
		}
		s, err := open(endpoint)
		if err != nil || s == nil {
			t.Fatal(s, err)
		}
		parent := propagation.TraceContext{}.Extract(context.Background(), propagation.MapCarrier{"traceparent": "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"})
		_, span := s.Tracer().Start(parent, "POST transactions")
		span.End()
		if err := s.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		if len(got.ResourceSpans) != 1 || !strings.Contains(got.ResourceSpans[0].String(), "POST transactions") || !strings.Contains(got.ResourceSpans[0].Resource.String(), `"bank"`) {
			t.Errorf("the collector got %v", &got)
		}
		got.Reset()
	}
	t.Setenv("OTEL_EXPORTER_OTLP_PROTOCOL", "carrier-pigeon")
	if _, err := open(server.URL); err == nil {
		t.Error("an unknown protocol was accepted")
	}
}

func TestWrongSettingsAreNamed(t *testing.T) {
	const collector = "http://127.0.0.1:4318" // no span is made, so nothing is sent
	for _, c := range []struct {
		endpoint, name, value, want string
		sends                       bool
	}{
		{collector, "OTEL_RESOURCE_ATTRIBUTES", "a=b,typo", "OTEL_RESOURCE_ATTRIBUTES: write key=value", true},
		{collector, "OTEL_BSP_MAX_QUEUE_SIZE", "9000000000000000000", "OTEL_BSP_", false},
		{"localhost:4318", "OTEL_SERVICE_NAME", "bank", "traces: write the collector's address with http://", false},
		{"", "OTEL_EXPORTER_OTLP_ENDPOINT", "127.0.0.1:4318", "OTEL_EXPORTER_OTLP_ENDPOINT: write", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Setenv(c.name, c.value)
			s, err := Open(t.Context(), Config{Endpoint: c.endpoint, Log: slog.New(slog.DiscardHandler)})
			if err == nil || !strings.Contains(err.Error(), c.want) || (s != nil) != c.sends {
				t.Errorf("got %v, %v", s, err)
			}
			if s != nil {
				_ = s.Close(t.Context())
			}
		})
	}
}
