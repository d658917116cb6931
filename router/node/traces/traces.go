package traces

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracegrpc"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"
)

// Config names the node and the collector.
type Config struct {
	Node    string
	Version string
	// Endpoint is a collector's address, such as http://127.0.0.1:4318. If it is empty, the
	// environment decides.
	Endpoint string
	Log      *slog.Logger
}

// Sender sends a node's traces.
type Sender struct{ provider *sdk.TracerProvider }

// Open returns a Sender, or nil if nothing is to be sent. It doesn't wait for the collector. An
// error names a wrong setting. If traces can be sent without that setting, there is a Sender too.
func Open(ctx context.Context, cfg Config) (_ *Sender, err error) {
	defer func() {
		// The library allocates its queues with sizes from the environment.
		if fault := recover(); fault != nil {
			err = fmt.Errorf("check the variables OTEL_BSP_… and other OTEL_… limits: %v", fault)
		}
	}()
	if strings.EqualFold(os.Getenv("OTEL_SDK_DISABLED"), "true") || cfg.Endpoint == "" && !enabledByEnv() {
		return nil, nil
	}
	if err := checkAddress(cfg.Endpoint); err != nil {
		return nil, err
	}
	exporter, err := newExporter(ctx, cfg.Endpoint)
	if err != nil {
		return nil, err
	}
	// Attributes from the environment override ours.
	res, err := resource.New(ctx, resource.WithTelemetrySDK(), resource.WithAttributes(
		attribute.String("service.name", "lockstep"), attribute.String("service.version", cfg.Version), attribute.String("service.instance.id", cfg.Node)), resource.WithFromEnv())
	if err != nil {
		err = fmt.Errorf("OTEL_RESOURCE_ATTRIBUTES: write key=value,key=value: %w", err)
	}
	return &Sender{sdk.NewTracerProvider(sdk.WithResource(res), sdk.WithBatcher(&loggingExporter{SpanExporter: exporter, endpoint: cfg.Endpoint, log: cfg.Log}))}, err
}

// checkAddress rejects a collector's address that the library would silently replace with its
// default. A missing scheme isn't guessed, because the headers may contain a key.
func checkAddress(address string) error {
	setting := "traces"
	for _, name := range []string{"OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "OTEL_EXPORTER_OTLP_ENDPOINT"} {
		if address == "" {
			setting, address = name, strings.TrimSpace(os.Getenv(name))
		}
	}
	u, err := url.Parse(address)
	if address == "" || err == nil && (u.Scheme != "" && u.Host != "" || u.Scheme == "unix") {
		return nil
	}
	return fmt.Errorf("%s: write the collector's address with http:// or https://, such as http://127.0.0.1:4318", setting)
}

// enabledByEnv reports whether the environment asks for traces.
func enabledByEnv() bool {
	if by := os.Getenv("OTEL_TRACES_EXPORTER"); by != "" {
		return by == "otlp"
	}
	return os.Getenv("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT") != "" || os.Getenv("OTEL_EXPORTER_OTLP_ENDPOINT") != ""
}

// newExporter returns an exporter that shares its connections with no other.
func newExporter(ctx context.Context, endpoint string) (sdk.SpanExporter, error) {
	client, err := newClient(endpoint)
	if err != nil {
		return nil, err
	}
	exporter, err := otlptrace.New(ctx, client)
	if err != nil {
		return nil, fmt.Errorf("send traces: %w", err)
	}
	return exporter, nil
}

// newClient returns a client for the protocol that the environment names.
func newClient(endpoint string) (otlptrace.Client, error) {
	protocol := cmp.Or(os.Getenv("OTEL_EXPORTER_OTLP_TRACES_PROTOCOL"), os.Getenv("OTEL_EXPORTER_OTLP_PROTOCOL"))
	switch protocol {
	case "", "http/protobuf":
		// This is the default proxy. Naming it makes the library use a new transport, not its global one.
		own := otlptracehttp.WithProxy(http.ProxyFromEnvironment)
		if endpoint == "" {
			return otlptracehttp.NewClient(own), nil
		}
		return otlptracehttp.NewClient(own, otlptracehttp.WithEndpointURL(strings.TrimSuffix(endpoint, "/")+"/v1/traces")), nil
	case "grpc":
		if endpoint == "" {
			return otlptracegrpc.NewClient(), nil
		}
		return otlptracegrpc.NewClient(otlptracegrpc.WithEndpointURL(endpoint)), nil
	}
	return nil, fmt.Errorf("OTEL_EXPORTER_OTLP_PROTOCOL is %q: traces are sent by http/protobuf or grpc", protocol)
}

// Tracer returns the tracer that starts spans.
func (s *Sender) Tracer() trace.Tracer { return s.provider.Tracer("lockstep") }

// Close sends the remaining spans, until the context ends.
func (s *Sender) Close(ctx context.Context) error { return s.provider.Shutdown(ctx) }

// loggingExporter logs failed exports. After each, it replaces the exporter,
// which would keep using an HTTP/2 connection that has gone silent. The library makes one call at a time.
type loggingExporter struct {
	sdk.SpanExporter
	endpoint string
	log      *slog.Logger
}

func (t *loggingExporter) ExportSpans(ctx context.Context, spans []sdk.ReadOnlySpan) error {
	if err := t.SpanExporter.ExportSpans(ctx, spans); err != nil {
		t.log.Warn("traces can't be sent, and are lost: check the collector and its configured address", "spans", len(spans), "error", err)
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
		if next, err := newExporter(ctx, t.endpoint); err == nil {
			_ = t.Shutdown(ctx) // it has nothing left to send
			t.SpanExporter = next
		}
	}
	return nil // an error would go to the library's global handler
}
