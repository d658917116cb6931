// Package cluster gives a run its cluster. It starts lockstep processes in a temporary folder, or
// connects to a running cluster.
//
//	cluster.go    Config, Open and Close; With keeps the folder of a run that failed
//	nodes.go      adding, killing, restarting and removing nodes
//	process.go    one node's process: signals, log, clock
//	places.go     ports, or a network namespace for each node (package wire)
//	disk.go       small disks that can be filled, and damaged files
//	secure.go     certificates and tokens
//	clients.go    clients that use them
//	groups.go     creating groups, waiting until they are ready, reading their rows
//	admin.go      an operator's requests
//	checks.go     the checks that the copies are equal and the nodes kept running
//	programs.go   processes of other systems, for package peers
//
// One thread starts all processes of a cluster. The kernel kills them when that thread ends, and only
// that thread sees their small disks.
//
// A node that ends by itself fails the run, unless MayEnd has allowed it. The package never signals a
// process that it didn't start, and never changes the schema of an existing group.
package cluster
