// Package repair keeps transactions across groups whole when a group is recovered or deleted.
//
// # How data flows
//
// A recovery can lose the end of a group's log, but the other groups keep a manifest of each commit
// as long as they keep ids. So the recovered group asks them all (search.go, answer.go). It records
// again the commits that it coordinated, and lists the parts that it has lost in its own log (take.go).
// Until a group has answered, no new transaction with it is coordinated here: it might be a repetition.
//
// Each group that answers bans the former incarnations, whose nodes may still run (ban.go).
//
// A group also loses entries if a copy is outvoted. The node that keeps that copy starts the same search (outvoted.go).
//
// An operator applies or discards each lost part (missing.go). Package driver ends the
// transactions that were undecided.
//
// # What it never does
//
// It never executes a lost part by itself, because the data may have changed since. It never asks
// for a forked or restored group, which has no share in the original's transactions.
package repair
