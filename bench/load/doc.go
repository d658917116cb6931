// Package load sends transactions to a cluster, keeps their outcomes, and checks the data against
// them.
//
//	workload ─► worker ─► servers (fasthttp) ─► reply ─► book, tally, gaps, meter
//	                                                      │
//	audit: resend, read rows, compare copies ◄────────────┘ ─► check.Results
//
// A Pool has a worker for each connection, spread over the nodes. A worker sends a transaction again,
// with the same id and to the next node, until the answer is definite. It records the answer in the
// book. Most documents are a function of the run, the worker and a number, so they needn't be kept to
// be sent again.
//
// Workers can also share one Go client, as the goroutines of an application do (shared.go). Then the
// client makes the attempts, and the worker only repeats a call that the client has given up.
//
// Runs use a pool in one of two forms:
//
//	Bank     transfers between accounts, as the load while something else happens (bank.go)
//	Groups   any of the Workloads on one or more groups, in a closed or an open loop (groups.go)
//
// A History runs a few more clients beside them, whose operations must be linearizable. A Crowd adds
// combined reads to it. Yardstick and SyncLatency measure the machine without Lockstep.
//
// The package never counts a transaction that wasn't acknowledged, and never lets fasthttp retry a
// worker's request.
package load
