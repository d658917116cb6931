// Command lockstep runs nodes and is the command-line client for a cluster.
//
//	lockstep dev                        three nodes on this machine, ready for curl
//	lockstep serve                      one node
//	lockstep tx, query, schema, group   for application developers
//	lockstep status, verify, replay     for operators
//
// # How data flows
//
// main.go joins the commands into one tree. A command is a function in the package of its subject:
//
//	commands/run        serve, dev, cert, debug
//	commands/data       tx, query, sql, changes
//	commands/schema     init, schema
//	commands/transfer   import, export, group write-back
//	commands/mirrors    mirror
//	commands/services   topic, consumer, schedule, later, file
//	commands/backup     backup, restore, replay, verify, group fork
//	commands/placement  policy, task
//	commands/access     auth, token, role, audit
//	commands/cluster    group, node, partition, cluster, status, top, hold
//	commands/setup      context, version
//
// These packages don't import each other. Package cli has what all of them use. The other folders
// have the work of single commands, or what two subjects share.
//
// The tests in this folder run the whole program, most of them with real nodes.
//
// # What it never does
//
// It never writes notices, progress or errors to standard output. It never chooses an exit code
// by the text of an error.
package main
