// Package engine executes the entries of a group's log. The result is a pure function of
// the state and the entries, so all replicas of the group have the same state.
//
// # How data flows
//
//	entry → decode → for each item: executed before? → run program → outcome → digest
//	                                session windows,   overlay with    hash chain over
//	                                recorded outcomes  an undo journal outcomes and writes
//	Commit: rows, index entries, outcomes, windows, counters → one batch of the store
//
// A Machine applies entries in memory (apply.go) and writes the results of one or more
// entries, with their position in the log, in one batch. The store needs no write-ahead
// log of its own: after a crash, the entries since the last flush are executed again.
//
// Queries run over a View (view.go), which is a snapshot of the store. They never wait for
// the Machine. A view of an earlier revision adds old rows from the change feed (past.go).
//
// Outcomes (packed.go) and the change feed (feed.go) are appended in the order of
// execution, many to a record, so that the store doesn't have to sort or merge them.
//
// An operation is a transaction with a Go function instead of steps (subjects.go). Topics
// and consumers change through operations (package topic).
//
// Schedules and delayed calls run as operations too (timers.go, package timer). Expired rows are
// hidden from all reads, and removed by operations (expiry.go).
//
// Files are uploaded in pieces, one operation each (files.go, package file).
//
// A part of a transaction across groups is prepared and decided by two operations (parts.go,
// package participant). In between, items that meet its marks are undone and get the verdict Held.
//
// # Rows in memory
//
// Changed and recently used rows are cached in their stored form (rowcache.go). An item
// decodes its rows into memory that the next item reuses (overlay_slots.go), so nothing may
// keep a row or a result of an item without encoding it. If many rows are missing, those
// that an entry names in its params are read ahead in key order (prefetch.go).
//
// # Several cores
//
// The items of an entry have a fixed order. With Options.Cores, they are first executed
// speculatively, in parallel, against the state before the entry (speculate.go). Then one
// core handles them in order. It adopts a speculative result if no earlier item has changed
// what the item read, and otherwise executes the item again. The results are the same as on
// one core. BenchmarkCores shows the gain, which is largest when rows must be read from the
// store. On a machine with two busy cores there is none, so the default there is one core.
//
// # Schema changes
//
// A change that has to check existing rows takes several entries, so that none of them
// blocks transactions for more than a few milliseconds:
//
//	begin     stores the new schema next to the present one. From here on, each write is
//	          checked against the new schema and added to its new indexes
//	backfill  does the same for a limited number of existing rows, in key order
//	finish    activates the new schema; or, if a row violates it, discards what was built
//
// Transactions follow the present schema until the finish, and are never aborted because
// of the next one. The primary proposes the steps (package router/node).
//
// Existing rows show the default of a new column as it is evaluated at the finish. There is
// one exception: defaults that new indexes or checks depend on are evaluated at the begin.
//
// # Replicated state
//
// The state consists of rows, index entries, outcomes, session windows, the change feed,
// topics, timers, files, tasks, prepared parts, the schema and its change, the access table, and counters
// (keyspace.go). Snapshots and the content digest cover all of it. Formats of log and state
// change only at an entry that raises the group's format (format.go), so old logs always
// replay to the same bytes.
//
// # What it never does
//
// It does not read clocks, random numbers or the environment, and no result depends on the
// order of a Go map. It does not access the network or the disk: Store is an interface. An
// error of the store is never an outcome; Apply returns it, and the replica stops.
package engine
