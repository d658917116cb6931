// Package membership makes the Raft members of groups match the catalog.
//
// Each group's primary does this for its group (groups.go). A new replica joins without a vote and
// is promoted when it has caught up. A replica that it replaces leaves only then. A leaving replica
// votes until it is removed. Then its catalog row is deleted, and its node wipes it. A standby is
// never promoted. A voter that becomes one is removed, and joins again under a new replica id.
// The primary keeps its log for that replica, which continues from the old data (package reconcile).
//
// Every node is a member of the system group (voters.go). Up to five vote, spread over zones. A
// voter that stays away loses its vote to another node, and returns under a new replica id.
//
// # Witnesses
//
// With last_copy=serve, package lastcopy chooses the steps and witnesses.go takes them. If a node
// is silent for replace_after, the catalog marks its replica as away and adds a witness on a free
// node. The primary removes the old member first and then adds the witness. A witness votes but has
// no data: it never serves reads, leads, or takes part in comparisons.
//
// When the node returns, the catalog gives it a new replica id. The node moves its old data aside
// and joins like any new replica. The witness leaves when that replica votes. For replica id R of
// shard S, the data directory has:
//
//	aside/S-R    the data of a replaced replica; package reconcile says how long it stays
//	groups/S-R   empty for a witness, because a missing directory would mean lost data
//
// Every step is a catalog transaction or a Raft membership change, so the next primary continues
// after a crash. The package never adds a member that the catalog lacks, and never deletes data.
package membership
