// Package backup has the commands that copy a group's history and check it: backup, restore, replay,
// verify and group fork.
//
// A recording is a group's state, the log after it and its digests. A backup is a recording that a
// node has stored. replay export fetches a recording (recording.go). replay and backup verify execute
// one on this machine, through engine/replay. restore checks the files and sends them to a node as
// one recording. A cut names revisions that several groups had at one instant (cut.go).
//
// restore and fork never change an existing group.
package backup
