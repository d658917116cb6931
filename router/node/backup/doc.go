// Package backup makes backups of groups, and groups from backups.
//
// # How data flows
//
// The task "backup" calls Run, which writes recordings: the log since the last run and, if needed,
// the whole state. Each run's result in the catalog says where the next one continues. Package
// backups stores the files in a folder or a bucket.
//
// Restore and Fork replay recordings into the folder restores/S-1, where S is a shard number
// reserved for this purpose. One catalog transaction then adds the group as rebuilt from that
// replica. Package reconcile takes the same steps as for a recovery. SweepRestores removes folders
// that no group starts from. Meanwhile the catalog reserves room on the chosen nodes, which every decision on
// copies sees (reserve.go). A reservation doesn't count while the node that has made it is silent.
//
// Only a node that the policies allow, and that has room, stages data on its disk (stage.go). Any other
// passes a recording on to a node that gets a replica (relay.go), and sends backups from memory. A new group
// needs consent if its original's require wouldn't bind it. A relay that breaks leaves only a folder to sweep.
//
// A group without history gets its state rewritten in that folder first, so no file of a replica ever has
// what was left out. The table recoveries says which group and revision a fork comes from.
//
// The restore of a whole cluster (cluster.go) adds the catalog's rows in steps, and its groups through
// Restore. These keep their identity, their prepared parts and their own pauses, so they count as recovered.
// Instead, the catalog's table restore pauses the whole cluster until ResumeCluster.
//
// # What it never does
//
// It never restores into an existing group, and it never removes a backup that may belong to
// another cluster.
package backup
