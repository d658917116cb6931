// Package file keeps a group's files: their names, their content and unfinished uploads. All of it
// is replicated state and changes only through operations in the log. So backups, new copies and
// digests include files without knowing about them.
//
// # How data flows
//
//	Write{Begin} ─► upload ─► Write … ─► Write{Finish} ─► file ─► replaced, removed ─► retired
//	                  │                                     │                             │
//	                  └─ an hour without data               └─ its retention has ended    └─ an hour
//	                                 Housekeep deletes all three, and Cancel an upload
//
// Content is a sequence of pieces under a number of its own, the revision at which its upload
// began. Pieces never change. A file is one small record that points to its content, so a path
// shows the whole old content or the whole new one. Retired content has no path any more, and stays
// for downloads that have begun, unless an upload needs its room under a quota (retired.go).
//
// Each copy hashes each byte once. The state of that hash is part of the upload, so any node can
// continue it. Each piece has the state before it and the hash after it, so it can be verified
// alone (piece.go).
//
// The versions of deployed tasks are files below access.Versions. From format 7 on, each is named by
// its SHA-256 and has no retention (path.go). An older file there may break both rules, so its
// users ask File.IsVersion. Prune removes old ones, unless the task has got another since (prune.go).
//
// # What it never does
//
// It checks no rights and reads no clock. Operations never read pieces.
package file
