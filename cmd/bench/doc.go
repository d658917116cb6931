// Command bench measures Lockstep and tries to break it.
//
//	bench throughput   throughput and latency of transfers, reads, SmallBank, YCSB, TPC-C's mix
//	bench overload     throughput under overload
//	bench scaling      throughput by replicas, groups, data, batches and clients
//	bench idle         the cost of an idle group
//	bench compare      the same transfers and messages on other systems
//	bench failover     the gap that clients see during a fault
//	bench schema       a schema change under load
//	bench copy         a new replica under load
//	bench erase        an erasure under load
//	bench topics       topics, and deliveries while nodes are killed
//	bench timers       a schedule through failovers, delayed calls and expiring rows
//	bench files        uploads and downloads, and an upload while nodes are killed
//	bench chaos        checked transfers while processes are killed
//	bench network      the same while links between nodes are cut, lossy or slow
//	bench storm        the same under all kinds of faults, alone and combined
//	bench day          the same during a day of operations on five nodes
//	bench upgrade      the same during rolling upgrades and a rollback
//	bench mixed        the same while a node of another program joins, leads and is killed
//	bench sites        what a standby site costs, a planned switch, and a failover
//	bench mirror       a mirror in PostgreSQL: its load, its delay, and kills
//	bench report       results saved with --out, side by side
//
// Each command turns its flags into the configuration of a run, and prints the result. Without
// --server it starts lockstep processes in a temporary folder, which it removes afterwards. It
// finds the program next to itself or on PATH, and needs no source tree.
//
// Every run ends with checks. The exit code is 0 if all pass, 1 if a check or the run failed, and 2
// for wrong usage. Only the result goes to standard output. Errors and, on a terminal, progress go
// to standard error.
package main
