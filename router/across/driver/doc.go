// Package driver drives transactions across groups through two-phase commit.
// router/across/PROTOCOL.md has the invariants.
//
// # How data flows
//
//	Run ─► begin and prepares ─► decision ─► decides ─► answer
//	       (attempt.go)                      (deliver.go) └─► Flush ─► finish
//
// If it can, an attempt leaves out the begin, and its decision runs the coordinating group's part
// (conclude.go).
//
// Whoever finds an attempt that has stopped can continue it (resolve.go): a repeated request, the
// coordinating group's primary (Push), or the primary of a group with a prepared part (Resolve).
//
// # What it never does
//
// It has no durable state and no background work, so it may be killed at any time. It never judges
// a deadline: only the coordinating group's log does. It reaches groups only through Groups.
package driver
