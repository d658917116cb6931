// Package placement compares a group's current assignments with what the policies choose. The
// result is what must change: assignments of tasks, and perhaps the primary.
//
// # How data flows
//
//	log: slots with holder and since ─┐
//	status: candidates, now ──────────┼─► policy.Decide for each task ─► assignments to propose, and a Wish for the primary
//	policies, tasks ──────────────────┘
//
// The supervisor on the group's leader calls Make regularly and proposes the result. Make is a pure
// function. A late or restarted supervisor does no harm: if it proposes an assignment twice, the
// second one is rejected because of its epoch.
//
// A task may have several holders. The slot of the first has the task's name, the others are name#2
// and so on. Each slot is assigned separately and has its own epoch. The primary is always the Raft
// leader, so for the primary there is only a wish.
//
// # What it never does
//
// It reads no clock, proposes nothing, and doesn't know logs, the catalog or the network.
package placement
