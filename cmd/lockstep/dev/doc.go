// Package dev runs a cluster of real lockstep serve processes on one machine, so that development
// uses the same code as production.
//
// The processes always get the same command lines, and each node sees from its data folder whether
// it is new. So a first start and a restart work the same way. Only the cluster's options are
// saved, in dev.json in the data folder.
//
// # Startup
//
// Start checks the ports, locks the folder (dev.lock) and starts n1 with --bootstrap. When n1
// answers, it starts the others with --join (cluster.go). In a new cluster it then creates the
// group on the first nodes and applies the schema, or calls Options.Setup (setup.go). The cluster is
// ready when /readyz and a linearizable query succeed on every node.
//
// After that, dev reports children that exit and optionally restarts them (watch.go). It also
// serves dev restart (control.go), on 127.0.0.1 with the address and token in dev.json.
//
// HTTP uses port, port+1, …, and traffic between nodes uses port+100, port+101, …. The control
// listener takes the next free port. Each node logs to a file next to its data folder.
//
// For dev --watch it finds saved files (saves.go) and reads answers (keyboard.go). A Follower from
// the command schema acts on them.
//
// # Children
//
// On Linux the kernel kills the children when dev dies. They have their own process groups, so
// Ctrl-C only reaches dev, which stops them cleanly. They inherit no descriptor except their log,
// so they never keep dev's output open.
//
// # What it never does
//
// It never applies a schema to an existing cluster, removes data, or writes to standard output.
package dev
