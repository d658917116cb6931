// Package replica runs this node's replicas of groups.
//
// A Replica connects a group's state (partition), log (txlog) and orderer (order), and implements
// router.Group. The Set has all replicas and what they share: the host of the logs and the memory
// budgets. A replica that joins empty serves nothing until it has caught up once.
//
//	Submit ─► orderer ─► log ─► state ─► outcomes ─► orderer ─► client
//	View ─► snapshot of the state, restricted to the caller's access
//
// # Schema changes
//
// A change is rehearsed on the local replica before it is ordered (schema.go). If it must scan
// rows, the primary proposes it in steps and pauses between them (backfill.go). The progress is in
// the group's state, so a new primary continues it. The client waits at any node until that node's
// replica knows the result. Sending the same document again joins the wait.
//
// # Diverged replicas
//
// A replica whose digests differ from the majority's is replaced (diverged.go):
//
//  1. It leaves the set and syncs its evidence. If the disk fails, its log waits.
//  2. It hands over leadership and stops.
//  3. The catalog assigns a new replica id, and the old data is moved aside.
//  4. The primary removes the old member, and the new one joins like any other.
//
// Each step is resumed after a crash. If an operator chose a minority as correct, the other
// replicas keep voting until they are replaced, one after the other.
//
// # What it never does
//
// It never decides which replicas should exist, and it never reopens a diverged replica.
package replica
