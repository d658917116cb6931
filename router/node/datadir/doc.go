// Package datadir manages a node's data folder. One folder belongs to one node of one cluster.
//
// # Layout
//
// S is a shard and R is a replica id.
//
//	lock                      locked while a node uses the folder
//	node.json                 the Identity
//	failover.json             the latest failover that the node has heard of
//	shards.json               in a cluster with sites: the groups' names, and which data a failover left
//	raft/                     the logs of all groups
//	groups/S-R/               a replica's state; empty for a witness, so that a loss shows
//	checks/S-R.begins         exists until the log knows a new replica
//	checks/S-R.equal.json     the revisions at which its digests matched
//	checks/S-R.diverged.json  the Evidence against a diverged replica
//	checks/S-R.data/          its data; only a group's latest is kept
//	aside/S-R/                a replica that was replaced or rebuilt; after a failover, raft/ may still have its log
//	restores/S-1/             a state that is being restored from a backup
//	sending/                  backups that wait for their upload
//	deployed/                 the unpacked programs of tasks; each start makes them anew
//	history/S.ndjson          status and assignments while this node led the shard
//
// Evidence and quarantined data stay while the node has a replica of the group. Data in aside is
// wiped when the group is deleted. JSON files are replaced atomically, and moving or wiping a
// replica can be repeated after a crash.
//
// # What it never does
//
// It never opens a folder that is in use or belongs to another node. It never treats a missing log
// or state as empty, because a node that forgot its votes could lose acknowledged transactions. It
// doesn't decide what to wipe; package reconcile does.
package datadir
