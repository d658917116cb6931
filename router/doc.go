// Package router is a node's HTTP API. It submits transactions to their group's log, serves reads
// from a replica, and passes administrative requests to the node (see Cluster and Config).
//
// Every node gives the same answers. A response says that a transaction was executed, that the
// request had no effect, or that the outcome is unknown and which id to retry with. Refusals are
// problem documents; one table maps their codes to HTTP statuses (problem.go).
//
// # Data flow
//
// Each request is routed (route.go). Its origin, caller, parameters and preconditions are checked
// before it has any effect. limits.go and Config bound every size, queue and wait.
//
// A transaction (transact.go) runs on its connection's goroutine, with pooled buffers and timers:
//
//	body ─► Catalog.ParseTransaction ─► Orderer.Submit ─► log ─► Done ─► response
//
// If the schema refuses it or was stale, the replica catches up and the router tries again. Before
// a permanent refusal, the router looks for an earlier outcome of the id (recorded.go). Temporary
// refusals and conflicts say when to retry (retry_after.go, contention.go). A stream of
// transactions adds one goroutine and a bounded queue (stream.go).
//
// A read (read.go) waits until the replica is fresh enough, then uses a single snapshot.
// Linearizable reads share read-index rounds (rounds.go). Only a few heavy queries run at once
// (heavy.go). If a replica is slow or busy, another one is asked (readers.go).
//
// A SQL statement (sql.go) is such a read. It shares the node with other work (sql_usage.go), and
// its result may be a stream (sql_stream.go), also from another node (sql_relay.go).
//
// A change to a topic or consumer (topics.go) is a transaction that the router builds
// (operation.go). Workers that wait for messages take turns, and log nothing (topics_poll.go).
//
// A transaction with parts in several groups (across.go) is read by package document and run by package
// driver. Other transactions wait briefly for the rows that it holds (row_held.go).
//
// A request for a group without a local replica is forwarded, at most once (forward.go).
// Recordings and change feeds are streamed (export.go).
//
// # What it never does
//
// The router never orders or executes transactions itself, and knows neither Raft nor Pebble. It
// has no durable state, so it may be killed at any time.
package router
