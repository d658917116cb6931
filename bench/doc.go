// Package bench measures Lockstep, and injects faults to find bugs: into the cluster's processes,
// links, disks and clocks. Command bench is its command line.
//
// Every figure is backed by checks. Each transaction has an id that its client chose, and the run
// keeps the acknowledged outcome of each. At the end it checks that no money is missing, that the
// balances are the result of the acknowledged transfers, that each id still has the same outcome,
// and that the copies are equal. If a check fails, there are no figures.
//
// # How data flows
//
//	transfers ─► worker ─► servers (fasthttp) ─► reply ─► book, tally, gaps, meter
//	                                                       │
//	audit: resend, read rows, compare copies ◄─────────────┘ ─► Checks ─► result
//
// A Cluster (cluster.go) is either started by bench or already running. A workerPool
// (workerpool.go) has a worker for each connection, spread over the nodes. A worker (worker.go)
// sends a transaction again, with the same id and to the next node, until the answer is definite,
// and records it in the book (book.go). A document is a function of the run, the worker and its
// number (transfers.go), so it needn't be kept to be sent again.
//
// # The runs
//
//	RunThroughput    throughput.go   rate and latency of a workload (workload.go), in a closed or
//	                                 an open loop (pace.go), on one or more groups (grouprun.go)
//	RunCertify       certify.go      clients that contend for a few rows with certified writes
//	RunFailover      failover.go     the gap between commits after a fault (faults.go), and its
//	                                 parts: detection, election, retry, first commit (split.go)
//	RunSchemaChange  schemachange.go the gap between commits while an index is built
//	RunNewCopy       newcopy.go      the same while a group gets another copy
//	RunOverload      overload.go     more transactions than the cluster can execute
//	RunScaling       scaling.go      several throughput runs with one parameter varied each
//	RunTopics        topics.go       shared workers while nodes are killed; appends; a backlog
//	RunTimers        timers.go       a schedule through failovers; many delayed calls; expiring rows
//	RunFiles         files.go        a file's rates and cost; an upload while nodes are killed
//	RunCompare       compare.go      other databases (package peers) with the same transfers and messages
//	RunChaos         chaos.go        processes killed by a plan made from a seed (strikes.go)
//	RunNetwork       network.go      links cut, slow or lossy (package wire)
//	RunDay           day.go          operators' actions and failures, one after another
//	RunUpgrade       upgrade.go      rolling upgrades to another version of lockstep, and back
//	RunStorm         storm.go        faults of all kinds in waves (stormplan.go, stormfaults.go)
//
// The last five are trials (trial.go): the transfers leave a ledger (ledger.go), and a few more
// clients write histories that must be linearizable (history.go) or serializable (lists.go).
// A storm also sends payments and transactions on lists across three groups (stormacross.go),
// and uses topics, timers, files, imports and conversions together in a fourth (stormfeatures.go).
// planted_test.go builds lockstep with a bug for each of these checks, which the check must find.
//
// # What it never does
//
// It never counts a transaction that wasn't acknowledged, never sends a transaction with two ids,
// never lets a library retry on its own, and ends only processes that it started.
package bench
