// Package salvage shows, forks and discards the data that recoveries, failovers and verdicts have given up.
// Such data may have acknowledged transactions that the cluster lacks.
//
// # How data flows
//
// Package reconcile sets the data aside. Run finds it there (run.go), applies the rest of its log, and notes
// how far it reaches (held.go). A copy that has nothing of its own is deleted (spares.go). All others
// appear in the status (status.go).
//
// Any node takes an operator's request, and asks all nodes what they have (requests.go). The node with the
// best copy does the work (answer.go): it lists the lost transactions (lost.go), or makes a fork (fork.go).
// The node that a group was rebuilt from records where the two histories part (kept.go).
// Timelines (equal.go) and later recoveries can show that a copy has lost more than that (bound.go).
//
// A former catalog may have revocations that the cluster has lost. The node reads the rights of both
// catalogs (rights.go), finds where they part (parting.go, actions.go), compares them (revocations.go, roles.go),
// and repeats what is missing (revoke.go).
//
// A removed node can't answer. The catalog remembers what it had set aside (removed.go), and a Folder reads its
// data without a cluster (folder.go, scratch.go).
//
// An outvoted copy may have parts that other groups have committed. Package repair then lists them as missing (parts.go).
//
// A fork has the last labels of its group, so it keeps its policy and stays reserved for admins (labels.go).
//
// # What it never does
//
// It never puts a lost transaction back into its group, and it never brings back a token, role or task.
package salvage
