// Package former decides what a node does with a copy that no longer runs: delete it, keep it, or offer it for salvage.
// To learn when a node deletes data, read next.go.
//
// # How data flows
//
// The Ledger has what a node must remember about such copies, and is stored as shards.json (codec.go). Before the node
// acts on a catalog, Ledger.Follow lists the data that this catalog has given up (follow.go).
//
// Package reconcile then gathers the Facts about one shard, takes the Step that Next returns, and gathers them again.
// Any step may be the last before a crash. Next needs only the ledger and the disk to continue.
//
//	a copy leaves its group ──► Doubted ──► the primary has all of it ─────────────────► deleted
//	                               │                                                        ▲
//	                               ▼                                                        │
//	a recovery or a verdict ───► Lost ──► an operator's word, or a Review ──► Dropping ─────┤
//	                               ▲                                                        │
//	                               │                                                        │
//	a failover to this site ───► Spare ──► the rebuilt group has all of it ─────────────────┘
//
// # What it never does
//
// It does no I/O, reads no clock, and never changes a Ledger in place.
package former
