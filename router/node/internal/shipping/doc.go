// Package shipping is the node's service for backups of the whole cluster (package clusterbackup).
//
// Every node answers for the ends of the logs and their entries, so that lockstep cluster backup works
// without any setting. One of the active site's nodes with backup.dir writes the backup, until it
// stops or keeps failing. Each node applies the same rule to the others' reports. The writer reports how far that reaches, for the status and the metrics.
//
// Nodes may briefly disagree on who that is. That only repeats work.
//
// A group's deletion waits behind a barrier until the writer, or else the group's own task backup, has its last write
// (deletion.go, savers.go). The writer also purges a group's past (purge.go).
// The other nodes check that they see its files in their own place (places.go).
//
// # What it never does
//
// By itself it writes nothing to the catalog or to a group, so an idle cluster stays idle. It writes no backup
// while a restored cluster is paused.
package shipping
