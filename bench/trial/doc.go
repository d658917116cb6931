// Package trial has the runs that inject faults under load, to find bugs.
//
//	RunChaos     processes are killed by a plan made from a seed
//	RunNetwork   links are cut, slow or lossy
//	RunDay       operators' actions and failures, one after another
//	RunUpgrade   rolling upgrades to another version of lockstep, and back
//	RunMixed     a node of another program joins, leads and is killed
//	RunStorm     faults of all kinds, in waves
//	RunSites     a standby site follows, is switched to, and takes over (sites*.go)
//	RunBackup    logs are shipped, all nodes are lost, and new ones are restored (backup*.go)
//	RunMoves     nodes join and one is lost, and copies follow by themselves (moves*.go)
//
// All have the same clients (trial.go), except where a lost site or cluster may lose writes.
// Transfers leave rows in a ledger, which shows how often each
// was executed. A few more clients record histories of registers, which must be linearizable, and of
// lists, which must be strictly serializable (lists.go).
//
// A storm adds certified writes, holders of a task, a standby, transactions across three groups, and topics,
// timers, files, imports and conversions in a fourth group. With authentication, it rolls out versions
// of an application (deployed.go) in a fifth. Each kind of client has a file storm_*.go with its checks.
// The nodes ship their logs throughout, and the storm ends with a restore.
//
// A trial never runs on a cluster that it didn't start.
package trial
