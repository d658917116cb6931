// Package history says how much of the past a fork or a backup carries: earlier revisions with their
// deleted rows, ids, messages and drops.
//
// # How data flows
//
// The answer to a fork or a restore has the measures of its state. For a backup, the command asks the
// groups right after it. The notes go to standard error, so that scripts see the same output as without them.
//
// # What it never does
//
// It never fails a command, because the group or the backup exists already. It names what it couldn't measure.
package history
