// Package jobs runs a group's periodic tasks, verify and backup, on the node that holds them.
//
// The group's log names the holder. The holder computes the next run from the schedule and the
// start of the last run on any node. Any number of missed times causes one run.
//
// # How data flows
//
//	assignments, schedules ─► Runner.Hold ─► due ─► Config.Do ─► result
//	request ───────────────► Runner.Start ───┘          └─► Config.Record ─► history
//
// A request for a running job joins that run. Both the start and the end of a run are recorded, so
// a run whose node died can be recognized. If the node loses the task, a scheduled run is
// cancelled and a requested run continues.
//
// # What it never does
//
// It never reads a log, and never runs the same job twice at once on a node. The caller supplies
// the work.
package jobs
