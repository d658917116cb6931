// Package traces sends the router's spans to a collector by OTLP, the protocol of OpenTelemetry.
//
// The standard OTEL_… variables configure it. Without an endpoint there is no tracer, so requests
// cost nothing extra.
//
//	router ─► spans ─► sampler (OTEL_TRACES_SAMPLER) ─► queue ─► batches ─► collector
//
// # What it never does
//
// It never delays a request: a full queue drops spans. It sets no global state, and reports
// failures to the node's log.
package traces
