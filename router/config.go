package router

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"runtime"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/trace"

	"lockstep/engine/access"
	"lockstep/engine/sql"
)

// Config configures a Server. The node's parts, from Cluster to Covers, are required. Zero
// limits take their value from Defaults.
type Config struct {
	// Cluster is the node to serve.
	Cluster Cluster
	// Forwarder reaches groups without a local replica.
	Forwarder Forwarder
	// Relays does the same for streamed SQL results.
	Relays Relays
	// Readers knows which replicas may serve reads.
	Readers Readers
	// Callers controls access.
	Callers Callers
	// Audit records administrative requests.
	Audit AuditLog
	// Across runs transactions across groups.
	Across Across
	// Covers checks the rights to their parts.
	Covers Covers

	// Routes are served in addition to the router's own.
	Routes []Route

	// Log receives panics and broken streams. If nil, the default logger is used.
	Log *slog.Logger
	// Tracer starts request spans. If nil, tracing is off and costs nothing.
	Tracer trace.Tracer
	// Registry is served at /metrics, so other parts of the node can add their metrics. If nil, the
	// server creates one.
	Registry *prometheus.Registry

	// Now is the clock for token expiry and update windows. The default is time.Now.
	Now func() time.Time

	// EpochEnded reports whether this node knows that a caller holds its task no longer. It is optional.
	EpochEnded func(group string, who access.Who) bool

	// ExactNumbers reports whether numbers that only decimals can hold keep their digits in the
	// fingerprint of a request. All nodes must then know entry.Fingerprint.Refined. It is optional.
	ExactNumbers func() bool
	// PortablePrints reports whether all nodes know entry.Fingerprint.Portable. It is optional.
	PortablePrints func() bool
	// TextTypes reports whether all nodes accept text_types, which streams must know beforehand.
	TextTypes func() bool
	// WhyNotShare says why a group must not store data of another one, or returns "". It is optional.
	WhyNotShare func(ctx context.Context, from, to string) (string, error)
	// Fenced says why the node takes no part in a group, or returns "". It is optional.
	Fenced func(group string) string
	// Era returns how many failovers between sites the node has heard of. It is optional.
	Era func() uint64
	// Shard returns a number that changes when a group is recovered, restored or recreated, or 0 if there
	// is no such group. It is optional.
	Shard func(group string) uint64
	// PrimaryAddress returns the HTTP address of a group's primary if that is another node, or "". Unlike a
	// replica, it also knows the groups of other nodes. It is optional.
	PrimaryAddress func(group string) string

	// TicketKey returns the secret that all nodes share for transaction functions. It calls begin only if it must
	// wait. Without it, the server has no such functions.
	TicketKey func(begin func() (context.Context, context.CancelFunc)) ([]byte, error)

	// Applied returns a number that grows by one with each transaction that the node applies. Heavy
	// SQL statements pause while it grows. It is optional.
	Applied func() uint64

	// TLS returns the settings for each new connection. If nil, the server uses plain HTTP.
	TLS func() *tls.Config
	// CertificateMark returns the name under which a certificate is revoked. Client certificates need it.
	CertificateMark func(*x509.Certificate) string

	// Origins lists other web origins that may use this node, such as https://app.example.org, or *
	// for all.
	Origins []string
	// Names are this node's host names, in addition to its addresses and localhost.
	Names []string
	// Loopback says that only this machine reaches the server. While it is open, it then answers only to its own names.
	Loopback bool

	// HeadTimeout limits the TLS handshake, and the time from a request's first byte to the end of
	// its headers. It keeps slow senders from holding connections.
	HeadTimeout time.Duration
	// ReadTimeout limits reading a request, or each read of a stream.
	ReadTimeout time.Duration
	// WriteTimeout limits each write of a response. A client that doesn't read is disconnected.
	WriteTimeout time.Duration
	// IdleTimeout bounds how long a connection is kept for the next request.
	IdleTimeout time.Duration
	// StreamIdle bounds how long a stream of transactions, or the reader of a SQL result, may pause.
	StreamIdle time.Duration
	// Timeout is the default deadline of a request.
	Timeout time.Duration
	// ReadPatience limits how long a read or a write waits for a majority before it fails with
	// no_quorum, whatever its deadline. It allows for many elections.
	ReadPatience time.Duration
	// Tick is Raft's tick (10 ms in the lan profile); ten of them without an
	// answer start another read-index round.
	Tick time.Duration
	// Election is the longest time that an uncontested election takes. It determines Retry-After
	// while there is no primary.
	Election time.Duration
	// Concurrency limits the number of connections.
	Concurrency int
	// MaxConnsPerIP limits the connections from one address.
	MaxConnsPerIP int
	// HeaderBytes limits the size of a request's headers.
	HeaderBytes int
	// HeavyQueries limits how many queries above a transaction's cost limit run at once. Others
	// wait.
	HeavyQueries int
	// SQLMaxRows limits the rows that a SQL statement reads, unless its result is streamed.
	SQLMaxRows int
	// ParseBytes limits the memory of the large documents that are being parsed and compiled. Others wait.
	// The large bodies of requests may take as much again.
	ParseBytes int
}

// Defaults returns the production settings.
func Defaults() Config {
	return Config{
		HeadTimeout:   10 * time.Second,
		ReadTimeout:   30 * time.Second,
		WriteTimeout:  30 * time.Second,
		IdleTimeout:   2 * time.Minute,
		StreamIdle:    time.Minute,
		Timeout:       30 * time.Second,
		ReadPatience:  5 * time.Second,
		Tick:          5 * time.Millisecond,
		Election:      100 * time.Millisecond,
		Concurrency:   16384,
		MaxConnsPerIP: 8192,
		HeaderBytes:   16 << 10,
		SQLMaxRows:    sql.DefaultMaxRows,
		ParseBytes:    defaultParseBytes,
		// Half of the processors are left to the log.
		HeavyQueries: max(1, runtime.GOMAXPROCS(0)/2),
	}
}

// Validate returns an error that names the invalid field and the fix.
func (c *Config) Validate() error {
	for _, part := range []struct {
		name string
		is   any
	}{
		{"Cluster", c.Cluster}, {"Forwarder", c.Forwarder}, {"Relays", c.Relays}, {"Readers", c.Readers},
		{"Callers", c.Callers}, {"Audit", c.Audit}, {"Across", c.Across}, {"Covers", c.Covers},
	} {
		if part.is == nil {
			return fmt.Errorf("router: %s is missing: set it to that part of the node", part.name)
		}
	}
	durations := []struct {
		name string
		is   time.Duration
	}{
		{"HeadTimeout", c.HeadTimeout}, {"ReadTimeout", c.ReadTimeout}, {"WriteTimeout", c.WriteTimeout}, {"IdleTimeout", c.IdleTimeout},
		{"StreamIdle", c.StreamIdle}, {"Timeout", c.Timeout}, {"ReadPatience", c.ReadPatience}, {"Tick", c.Tick}, {"Election", c.Election},
	}
	for _, d := range durations {
		if d.is <= 0 {
			return fmt.Errorf("router: %s is %v: give a positive duration, or leave it out for the default", d.name, d.is)
		}
	}
	if c.Timeout > maxTimeout {
		return fmt.Errorf("router: Timeout is %v: give at most %v", c.Timeout, maxTimeout)
	}
	if c.Concurrency <= 0 || c.MaxConnsPerIP <= 0 {
		return fmt.Errorf("router: Concurrency is %d and MaxConnsPerIP %d: give positive numbers", c.Concurrency, c.MaxConnsPerIP)
	}
	if c.HeavyQueries <= 0 {
		return fmt.Errorf("router: HeavyQueries is %d: give a positive number", c.HeavyQueries)
	}
	if c.SQLMaxRows < 0 {
		return fmt.Errorf("router: SQLMaxRows is %d: give a positive number", c.SQLMaxRows)
	}
	if c.ParseBytes < 0 {
		return fmt.Errorf("router: ParseBytes is %d: give a positive number", c.ParseBytes)
	}
	if c.HeaderBytes < 4<<10 {
		return fmt.Errorf("router: HeaderBytes is %d: give at least 4096, so that ids and trace headers fit", c.HeaderBytes)
	}
	return nil
}

func (c Config) withDefaults() Config {
	d := Defaults()
	fill(&c.HeadTimeout, d.HeadTimeout)
	fill(&c.ReadTimeout, d.ReadTimeout)
	fill(&c.WriteTimeout, d.WriteTimeout)
	fill(&c.IdleTimeout, d.IdleTimeout)
	fill(&c.StreamIdle, d.StreamIdle)
	fill(&c.Timeout, d.Timeout)
	fill(&c.ReadPatience, d.ReadPatience)
	fill(&c.Tick, d.Tick)
	fill(&c.Election, d.Election)
	fill(&c.Concurrency, d.Concurrency)
	fill(&c.MaxConnsPerIP, d.MaxConnsPerIP)
	fill(&c.HeaderBytes, d.HeaderBytes)
	fill(&c.HeavyQueries, d.HeavyQueries)
	fill(&c.SQLMaxRows, d.SQLMaxRows)
	fill(&c.ParseBytes, d.ParseBytes)
	if c.Applied == nil {
		c.Applied = func() uint64 { return 0 }
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.Log == nil {
		c.Log = slog.Default()
	}
	if c.Registry == nil {
		c.Registry = prometheus.NewRegistry()
	}
	return c
}

func fill[T comparable](field *T, value T) {
	var zero T
	if *field == zero {
		*field = value
	}
}
