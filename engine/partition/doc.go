// Package partition is one replica of a group on a node. It connects the state machine of
// package engine with a store of package store. The log writes to it, and the router reads
// from it.
//
// # How data flows
//
// The log calls Apply with ordered entries, one call at a time. The machine executes them in
// memory. Then the new position is published, waiting readers are woken, and the local
// router gets the replies to its entries. They need not wait for the store, because the log
// is durable. One commit writes the changes of many entries together with their position.
// It happens when enough changes have accumulated, when somebody reads, or at a flush.
//
// Readers use a View, which is a snapshot of the store at one revision, with the schema of
// that revision. Sync flushes the store. Snapshots for other replicas are streamed while more
// entries are applied.
//
// A Watch waits until a commit writes a key that a view has read. While there are watches, changes
// are committed within some milliseconds, and each commit lists its keys for them (watch.go).
//
// # Checkpoints and verdicts
//
// A checkpoint is an entry at which all replicas compare their digests. The running digest
// covers ordered writes and outcomes and is always known. The content digest covers all data
// and finds damage on disk. It is computed from a snapshot, on request or by a scrub, which
// runs slowly in the background.
//
// A verdict is a later entry with the digests that a majority agrees on. A replica that has
// others has diverged (Finding): it is no longer read, streamed or updated. The node decides
// what happens to it. A replica that reached the checkpoint before its last restart has no
// digests to compare and waits for the next verdict.
//
// # Rewriting
//
// Rewrite removes deleted data from the disk, while entries are applied and reads are served. It changes
// no key or value, and no digest. So the log and the other replicas don't take part, and it is the same
// for a primary, a standby, and a group that is held, paused, halted or changing its schema. A snapshot
// from another replica cancels it. After a crash it must be called again.
//
// # What it never does
//
// It never returns wrong data after an error of the disk. It reports the error once as fatal
// and applies nothing more. It never commits the changes of an entry that failed.
package partition
