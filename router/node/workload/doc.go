// Package workload runs the tasks that this node holds and answers requests about tasks.
//
// # How data flows
//
// The catalog's table tasks has the definitions. Each group's log has the assignments: holder,
// epoch and reason. A status combines both, from the local replica or from a node that has one.
//
// Run calls the holder of each service (subject.Holder). Those of [Runner.Subjects] pass this node's
// assignments to package tasks (commands, webhooks and mirrors), package jobs (backup and verify) and
// package push. A push task is defined by its consumer, in the group's own state.
//
// A group's primary unassigns deleted tasks. A stopping node ends and
// releases its tasks before it hands over its groups.
//
// A definition with a program is first stored in its group as a version (versions.go). The task's row
// then gets a rollout (deploy.go), which the group's primary drives (rollouts.go, package rollout).
// Only the first step writes to the group, so a hold delays a deployment, but no rollout. Forks and
// restored groups have the versions, but no row. Every write of a row is a compare-and-set, and no
// other part writes one; the row goes with its group.
//
// From format 8 on, a holder assigns its slot to itself again to fence a former version (fence.go). That
// needs no catalog and passes a barrier. Like a failover, it waits for prepared parts with expect_task.
//
// # What it never does
//
// It never chooses a holder; package supervisor does. It never runs a command or calls a
// host that the node's configuration does not list.
package workload
