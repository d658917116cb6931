// Package supervisor carries out the policies' decisions in the groups that this node leads.
//
// In each round, Run copies changed settings, access rules and the cluster's format into each
// group's log (propagate.go). Then it gives the nodes' status to package placement, orders the
// assignments that change, and hands the group over if another primary is preferred (assign.go).
// Heartbeats carry the holders, and the reasons for vacant tasks (report.go). For an idle group,
// the policies are applied only once per second (idle.go).
//
// The leader also records the policies' input and the assignments, so that another policy can be
// tried on the past (history.go). The format is that of package policy/history:
//
//	history/S.ndjson   status and assignments of shard S while this node led it
//
// The supervisor never runs a task and is never on the path of a transaction. If it stops or errs,
// placement suffers but transactions continue.
package supervisor
