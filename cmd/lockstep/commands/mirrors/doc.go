// Package mirrors has the command mirror, which keeps copies of groups in PostgreSQL.
//
// Package mirror does the work: in this process for run (run.go), or in a node for the commands that manage
// a task (tasks.go). verify does either (verify.go).
//
// It never sends an address of PostgreSQL to the cluster, because that may have a password.
package mirrors
