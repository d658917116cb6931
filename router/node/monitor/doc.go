// Package monitor exchanges reports between nodes and derives the status of nodes and groups.
//
// # How data flows
//
//	local replicas ─► OwnReport ─► heartbeat ═► peer's last reports ─► GroupStatus, Status
//
// Every node pushes its NodeReport to all others (heartbeats.go), and keeps the last one of each
// (peers.go). The nodes of a group judge each other's silence by the group's settings. Heartbeats
// also carry clocks and the features that a node supports.
//
// A node can also ask for a report (ask.go). That answer includes the asker's Entitlement, from
// which a node learns that it was removed or that the catalog was recovered. It also includes
// addresses, so that nodes find each other after a move.
//
// Reports are JSON that other versions read, so their fields keep their names and meanings.
//
// # What it never does
//
// It never writes to a log or changes a group. The status is this node's view and may be outdated.
// Computing it never waits for another node.
package monitor
