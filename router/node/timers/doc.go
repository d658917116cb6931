// Package timers runs the schedules and delayed calls of the groups that this node is the primary of,
// and removes their expired rows.
//
// # How data flows
//
//	Partition.Agenda ─► pace: how much now? ─► timetable.Plan ─► one log entry ─► again
//
// The loop (loop.go) keeps no progress of its own, so a new primary continues where the last one
// stopped. The pace (pace.go) lets a backlog take all the time of a group without clients, but only
// a small share while they write.
//
// A survey (survey.go) reads the state of the timers in the background. It becomes metrics, and the
// troubles that a primary reports for the cluster's status.
//
// # What it never does
//
// It serves no requests, and it logs nothing for a group without pending work. The loop opens no
// view, because that would force a commit.
package timers
