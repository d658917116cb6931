// Package taskrun starts a run of a group's task verify or backup, and shows its progress.
//
// lockstep task run and lockstep backup cut use it. It never cancels a run: if the command gives up,
// the run continues on its node.
package taskrun
