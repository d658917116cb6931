// Package due lets a group's primary propose work when its time has come.
//
// The engine has no clock, so nothing expires without a log entry. A Schedule reads from the
// group's state what is due next. Step proposes it, or waits until its time or a change of the state.
// All progress is in that state, so a new primary continues where the last one stopped.
//
// # What it never does
//
// It logs nothing while nothing is due, or while a barrier holds the group. It doesn't prevent that
// two primaries propose the same work, so the operation itself must check what is left to do.
package due
