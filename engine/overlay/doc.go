// Package overlay has a replica's rows in memory: the changes since the last commit, on top of the
// store, and a cache of other rows.
//
// # How data flows
//
//	store → cache (stored form) → Slot (decoded) → Write → cache → Flush → batch
//
// An item is one transaction. It starts with [Overlay.Begin], reads rows into slots, and writes
// them. A journal lists its writes in order ([Overlay.Changes]). The engine builds the digest and the
// change feed from it, and can undo the item as a whole or back to a [Mark]. The next item reuses the
// memory of the slots, so nothing may keep a row or a result without encoding it.
//
// Entries are the other keys: those of indexes, and the records of operations. They are committed and
// undone together with the rows, but they are not cached.
//
// A scan merges the changes with the store (scan.go). It remembers ranges in which the store has only
// deleted keys (gaps.go). Inserts remember the empty ranges in which new rows arrive (tails.go).
//
// A commit is Flush, then Settle once the batch is complete, then Evict once the store has it.
//
// # Forks
//
// A fork executes an item before its turn, on another core (fork.go). It reads through to its base
// and leaves a [Footprint]. In the item's turn, the base checks that those reads are still current,
// and applies the writes.
//
// # What it never does
//
// It knows no programs, rights or indexes of a schema. What is cached, and when commits happen,
// affects only speed and never a result.
package overlay
