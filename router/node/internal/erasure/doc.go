// Package erasure removes what a group has deleted from the disks of all nodes.
//
// # How data flows
//
//	begin ─► the past ends, rows are swept ─► ready ─► each node cleans its files ─► all confirm ─► done
//
// The group's state has each erasure and its progress (engine.Erasures). So a new primary continues it, and every
// copy can tell its status. The primary proposes the steps (primary.go). Once the state is ready, its live keys
// have nothing that was deleted before the mark. The primary then asks every node of the cluster, again and again,
// until all have confirmed. That includes nodes without a copy, because their log's files may remember one.
//
// A node rewrites its store, drops its log up to the mark, and scrubs the log's files (clean.go). Its copy goes on
// working meanwhile. It notes the mark on disk only after all that, so a crash repeats the work. A node that was
// away simply lacks that note. When all have confirmed, no copy has the data, so neither will any later one.
//
// The inventory in package datadir says what happens to each place in a node's folder. Package backup finds the
// backups, and says when they end (backups.go). The catalog's leader erases deleted groups (deleted.go),
// and lists what their deletion has noted (traces.go).
//
// # How it meets the rest
//
// It covers all tenants, and its status shows no values. A barrier or a paused cluster holds the primary's steps.
// A fork or a group that is restored by itself has no erasures. A recovered group, and those of a restored cluster, continue theirs.
//
// # What it never does
//
// It deletes nothing that somebody may still want: messages, backups, forks and set-aside data are only
// listed (remains.go). They stay on that list when they end, because only a later erasure covers that (places.go).
// It shortens no retention. The one exception is an unsent backup, which the next run replaces.
package erasure
