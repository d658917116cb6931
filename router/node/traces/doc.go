// Package traces sends what a node's router tells of requests to a collector, by OTLP, the
// protocol of OpenTelemetry.
//
// # One idea
//
// What is sent where is configured as everywhere: by the variables OTEL_… that
// OpenTelemetry defines, which its own library reads. Without an endpoint there is no
// tracer at all, so that a request costs nothing more.
//
//	router ─► spans ─► sampler (OTEL_TRACES_SAMPLER) ─► queue ─► batches ─► collector
//
// # What it never does
//
// It never holds a request up: a queue that is full loses spans. It sets nothing that is
// global, and what goes wrong is told to the node's log.
package traces
