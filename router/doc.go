// Package router is a node's HTTP server. It checks every request, and serves transactions, reads, SQL,
// schemas, recordings and files. The packages in routes add the other subjects through [Config.Routes].
//
// Every node gives the same answers. A response says that a transaction was executed, that the
// request had no effect, or that the outcome is unknown and which id to retry with. A refusal is an
// api.Problem.
//
// # What else is in this folder
//
// The folders below have the rest of a node, and what its users need:
//
//	node                  starts a node and connects its parts; it has its own map
//	api, openapi.yaml     the documents of the HTTP interface, and their description
//	routes                the routes for operators, topics and timers
//	client                the clients for Go, TypeScript and Python
//	console, docs         the web console; the manual
//	order, across         run a transaction exactly once, in one group or in several
//	callers               identifies callers, and checks their rights and limits
//	spread                chooses the replica for a read
//	tasks, jobs           run commands and webhooks; run backups and verifications
//	push, mirror          send messages to webhooks; copy tables to PostgreSQL
//	backups               stores backups in a folder or a bucket
//	settings, windows     a group's settings; its update windows (not the operating system)
//	timetable, zones      when timers are due; the rules of time zones
//	describe, outline     a group's schema as OpenAPI; its structure for tools
//	columntype            what those tools know about each type of column
//
// compress, csvfield, units and version are small libraries, and testkit helps tests. internal has the
// packages that other modules can't import, such as the statistics of calls.
//
// # A route is one value
//
// A [Route] has a path, and for each method its right, parameters, body limit, traits and handler.
// One table finds it (route_table.go). The checks of origin, caller, parameters and preconditions read
// that value, and run before the request has any effect (serve.go). Then the handler gets a [Request]:
//
//   - [Request.Decode] reads the body, and [Request.Answer] responds.
//   - [Request.Read] gives it a snapshot that is fresh enough.
//   - [Request.Operate] runs a transaction that it has built, once for each key.
//   - [Request.Forward] asks a node with a replica. A request is forwarded at most once, and never across a failover (era.go).
//
// # Data flow
//
// A transaction (transact.go, call.go) runs on its connection's goroutine, with pooled buffers and timers:
//
//	body ─► Catalog.ParseTransaction ─► Orderer.Submit ─► log ─► Done ─► response
//
// If the schema refuses it or was stale, the replica catches up and the router tries again. Before
// a permanent refusal, the router looks for an earlier outcome of the id (recorded.go). Held rows and
// closed windows delay or refuse it (held.go), and temporary refusals say when to retry (retry_after.go).
// A stream of transactions adds one goroutine and a bounded queue (stream.go). A batch carries the
// concurrent calls of one client, and answers each when it is done (batch.go). Packages across/document
// and across/driver read and run a transaction with parts in several groups (across.go).
//
// A read (read.go) waits until the replica is fresh enough, then uses a single snapshot.
// Linearizable reads share read-index rounds (rounds.go). Only a few heavy queries run at once
// (heavy.go). If a replica is slow or busy, another one is asked (readers.go). A SQL statement is such a
// read, and its result may be a stream (sql.go). A watch runs queries and statements again whenever
// a commit touches what they have read, until a result differs from the client's (watch.go).
//
// Recordings and change feeds are streamed (export.go). A file is sent in short steps, each of which any
// replica can take (files_steps.go).
//
// The server uses Go's network poller, because raw socket calls are no faster.
//
// # What it never does
//
// No check asks which route it has. The router never orders or executes transactions itself, and knows
// neither Raft nor Pebble. It has no durable state, so it may be killed at any time.
package router
