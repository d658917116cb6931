// Package rolling restarts the nodes of a cluster one at a time, for lockstep cluster restart.
//
//	command.go   the operator's command, and how names get into it
//	view.go      what the cluster reports, and whether a node may stop or has caught up
//	holders.go   waiting for the applications that run on several nodes
//	mark.go      a node's progress, stored as one of its labels
//	plan.go      which nodes a run restarts, and what it refuses before it changes anything
//	run.go       the steps for one node, and the end of a run
//	wait.go      repeating a request until a step is done or its time is up
//
// Its purpose is to upgrade old nodes, so it uses only requests and fields of the first release. That
// is why it keeps its progress in labels, and recognises a restart by the node's uptime.
//
// A mark is written before its step begins, and every step can be repeated. So a run that was stopped
// or killed continues from any machine. A run stops when it sees a new mark of another one, or
// misses its own.
//
// It never uses a shell, never connects to an address that the operator didn't give, and never undrains
// a node that it didn't drain.
package rolling
