// Package join makes nodes members of a cluster.
//
// The first node creates the cluster (Config.Bootstrap, or datadir.OrderInit).
// Any other node asks a member to admit it
// (join.go), and that member relays the request to the system group's leader. The leader checks the
// node's format, name and, if required, token. It then registers the node in the catalog and adds
// it to the system group without a vote (admit.go). The new node saves the cluster id and its
// replica id in its data directory. Every step can be repeated after a crash.
//
// Until it is admitted, the node tells clients what it waits for (lobby.go).
//
// A restart updates the node's entry. A change of its labels is audited, and ends no ban of a policy (labels.go).
//
// A node joins again if a recovery of the catalog has lost its admission (again.go).
//
// With TLS, a node must join under the name in its certificate, and its id then belongs to that
// name. The catalog stores only hashes of join tokens (tokens.go).
//
// Package selfcheck makes sure before that the folder is the node's own.
//
// The package never creates a cluster while a configured member is silent, and never readmits a
// removed node with its old data. Package membership assigns the votes.
package join
