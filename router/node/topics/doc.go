// Package topics looks after the topics of this node's replicas.
//
// It tells package due when housekeeping must expire leases, release delayed messages or apply
// retention. It also turns the state of topics and consumers into metrics (metrics.go) and into the
// troubles that a primary reports for the cluster's status (troubles.go).
//
// # What it never does
//
// It serves no requests, and it reads nothing from a group whose schema has no topics.
package topics
