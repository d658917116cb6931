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
// A Machine applies entries in memory (apply.go). It writes the results of one or more
// entries, with their position in the log, in one batch (commit.go). The store needs no
// write-ahead log of its own: after a crash, the entries since the last flush are executed again.
// If many rows are missing from the cache, those that an entry names are read ahead (prefetch.go).
//
// Four packages hold what the Machine works on:
//
//	keyspace  the layout of the store, and the interfaces to it
//	overlay   changed and cached rows, and the journal of the present item
//	dedup     sessions and outcomes, so that no id is executed twice
//	feed      the change feed
//
// Queries run over a View (view.go), which is a snapshot of the store. They never wait for
// the Machine. A view of an earlier revision adds old rows from the change feed (past.go).
//
// # SQL that writes
//
// A node evaluates the statements on a Draft of a View. The log gets the keys that they read and the
// rows to write. Each replica certifies the reads, and then writes as steps do (sql.go).
//
// # Subjects
//
// An operation is a transaction with a Go function instead of steps. Its subject is a kind of
// replicated state with a package and one row in subjects.go. The package declares and runs the
// operations. The row names these and the key spaces. It can also say what the subject does when the
// replica is opened, the schema or the format changes, or the group is forked. The present subjects
// need more of the Machine than their records, so each has a file here:
//
//	part, loss   prepared parts of transactions across groups (parts.go, losses.go). Items that
//	             meet their marks are undone and get the reply Held
//	coordinator  the transactions across groups that this group decides (coordinator.go)
//	topic        messages and consumers (topics.go)
//	timer        schedules and delayed calls (timers.go), and the removal of expired rows (expiry.go)
//	file         files, which are uploaded in pieces (files.go)
//	erase        erasures, which end all traces of deleted data (erase*.go)
//	quota        the limit of the group's size, and what it refuses (quota.go)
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
// blocks transactions for more than a few milliseconds (change*.go):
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
// tasks, the records of subjects, the schema and its change, the access table, and counters.
// Snapshots and the content digest cover all of it. Formats of log and state
// change only at an entry that raises the group's format (format.go), so old logs always
// replay to the same bytes.
//
// # What it never does
//
// It does not read clocks, random numbers or the environment, and no result depends on the
// order of a Go map. It does not access the network or the disk: the store is an interface. An
// error of the store is never an outcome; Apply returns it, and the replica stops.
package engine
