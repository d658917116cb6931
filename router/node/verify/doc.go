// Package verify compares the replicas of a group, and watches for stalls and full disks.
//
// The primary orders a checkpoint, asks every voting data replica for its digests, and orders a
// verdict when a majority agrees (checkpoints.go). By default it compares running digests every few
// seconds, and whole contents once a day in a rate-limited scrub. Verify compares contents on
// request (digests.go). The system group is not checked.
//
// Each replica compares itself with the verdict. One in the minority stops serving, saves evidence,
// and is rebuilt under a new replica id by packages replica and reconcile. For replica id R of
// shard S, the data directory has:
//
//	checks/S-R.diverged.json   the evidence against the replica
//	checks/S-R.data            its data, until an operator discards it
//	checks/S-R.equal.json      the revisions at which its digests were correct
//
// A standby that has started from its predecessor's data compares its running digest with a voter's before it
// serves, and its contents too if that data was out of service (reused.go). If they differ, it is rebuilt in the same way.
//
// If no majority agrees, the verdict says so. Routers then reject writes until a majority agrees or
// an operator chooses a replica (Trust). The rejected replicas keep voting until they are replaced,
// one at a time.
//
// The package never repairs data. Without a majority or an operator, it never declares a replica
// correct.
package verify
