// Package bench is the map of the packages that measure Lockstep and inject faults to find bugs.
// Command bench is their command line.
//
// Every figure is backed by checks. Each transaction has an id that its client chose, and a run keeps
// the acknowledged outcome of each. At the end it checks that the data is the result of these
// transactions, that each id still has the same outcome, and that the copies are equal. If a check
// fails, there are no figures.
//
// The runs:
//
//	speed      measures throughput, overload, failovers, schema changes, topics, timers and files
//	trial      injects faults and checks the data: chaos, network, day, upgrade, mixed, storm, sites
//	compare    gives Lockstep and other systems the same transfers and messages
//	peers      starts these other systems
//
// What they are made of, from the top down:
//
//	load       workers that send transactions, the workloads, and the checks of their data
//	messages   numbered messages for topics, and the checks of their deliveries
//	record     a run's settings and its course over time, for the report
//	report     saves results, compares them, and draws the HTML page
//	fault      the faults of nodes and links that the runs choose from (internal)
//	harness    choosing by name, running clients, waiting for the cluster (internal)
//	cluster    starts, kills and damages nodes, or connects to a running cluster
//	wire       cuts, delays and drops packets between nodes
//	tamper     makes a process's disk syncs slow or fail, and its clock jump
//	serial     checks that a history of transactions is strictly serializable
//	check      the results of checks
//	stats      rates, latencies and medians
//	await      sleeping and polling that end with a context
//
// Packages benchtest and runtest have what their tests share. The test in this folder plants bugs
// in lockstep, which the checks of the trials must find (make planted).
//
// They never count a transaction that wasn't acknowledged, never send a transaction with two ids, and
// end only processes that they started.
package bench
