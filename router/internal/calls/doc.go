// Package calls counts what a group's procedures and SQL statements use.
//
// Each replica has a [Table]. It counts the transactions that the replica has proposed and the reads
// that it has run, so the sum of all tables has each call once. [Merge] makes that sum from a [Report]
// of each node. A call of a known name takes no lock unless it aborts, is slow or nears its budget.
//
// A SQL statement that writes counts on the node that evaluates it, once for each evaluation. What the log
// then does for its transaction counts as "(execute)".
//
// A table is bounded, and is never stored or replicated. It checks no rights: package callroutes does.
package calls
