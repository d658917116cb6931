// Package recovery plans and orders the recovery of groups that lost their majority. Until then
// such a group serves only local reads.
//
// # How data flows
//
// Every node reports what it has of the group. The plan names the replica that an election would
// choose, and the revisions that may be lost. There is no plan until that replica is open. If a
// replica that was replaced is ahead of all members that are left, the plan offers its data.
// The operator confirms with the plan's token. One catalog transaction records the decision in the
// table recoveries, and package reconcile carries it out.
//
// The group continues under a new shard, so that returning replicas can't pass for members. The
// Raft library's snapshot import would keep the shard, and needs all other groups on the node to
// stop. Revisions and epochs skip a million. The other nodes set their data aside and join again.
// Package site offers that data for salvage.
//
// A lost catalog is recovered first. The node with its best replica restarts the system group
// alone, under a random shard. Other nodes learn of it from any peer and join as followers.
//
// Nodes that missed a recovery and reach only each other can still form the old majority. So the
// plan asks the operator to make sure that they are down.
//
// Package site recovers all groups at once from the same kind of plans (sources.go).
//
// # What it never does
//
// It never recovers a group without an operator, while its majority takes updates, or from a diverged
// replica.
package recovery
