// Package datadir manages a node's data folder. One folder belongs to one node of one cluster.
//
// # Layout
//
// S is a shard and R is a replica id. Each name needs a row in inventory.go, which says what an erasure does with it.
//
//	lock                      locked while a node uses the folder
//	node.json                 the Identity
//	init.ordered              exists while lockstep cluster init waits for this node
//	runs.json                 the Runs: how far this node and the others have got
//	damaged/code              what --accept-loss must be, while the folder waits for a salvage
//	damaged/CODE/             the logs and states as they were before an operator accepted a loss
//	backup-places.json        the places for backups that the node has had
//	erased.json               the erasures that this node has done its part of
//	failover.json             the latest failover that the node has heard of
//	revoked.crl               the revoked certificates that the node has heard of
//	shards.json               the groups' names, and which data may have something that the cluster lacks
//	raft/                     the logs of all groups
//	groups/S-R/               a replica's state; empty for a witness, so that a loss shows
//	checks/S-R.begins         exists until the log knows a new replica
//	checks/S-R.handed-down    its successor may have its state
//	checks/S-R.unverified     its state is its predecessor's, and has not matched the group's digests yet
//	checks/S-R.equal.json     the revisions at which its digests matched
//	checks/S-R.diverged.json  the Evidence against a diverged replica
//	checks/S-R.data/          its data
//	aside/S-R/                a replica that was replaced or rebuilt; raft/ may still have its log
//	duplicate/                a state on its way to aside/, before a snapshot replaces it
//	restores/S-1/             a state that is being restored from a backup
//	sending/                  backups that wait for their upload
//	deployed/                 the unpacked programs of tasks; each start makes them anew
//	history/S.ndjson          status and assignments while this node led the shard
//
// Data that shards.json lists as lost stays until it is discarded. Evidence and other data in aside
// are wiped when the group is deleted. JSON files are replaced atomically, and moving or wiping a
// replica can be repeated after a crash.
//
// # What it never does
//
// It never opens a folder that is in use or belongs to another node. It never treats a missing log
// or state as empty, because a node that forgot its votes could lose acknowledged transactions. It
// doesn't decide what to wipe; package internal/former does.
package datadir
