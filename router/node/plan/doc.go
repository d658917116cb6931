// Package plan checks changes of nodes and replicas, and chooses nodes for new replicas.
//
// A Cluster is a value that combines the catalog with the known status: which nodes are available
// and which replicas vote. Each check depends only on it. A Refusal names the reason and the fix.
// No change may remove a group's last replica or leave it without a reachable majority.
//
// Package target decides on the node of every new replica, also if the operator names it.
// NextMember chooses the voters of the system group.
//
// The package never carries out a change, and has no clock.
package plan
