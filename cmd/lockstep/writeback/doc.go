// Package writeback copies rows, delayed calls and files from a restored or forked group back to the original one.
//
// [Run] first checks that the chosen tables fit the target's schema. Then it reads the source a
// page at a time, looks up the same keys in the target, and writes with ordinary transactions. So
// checks, unique indexes, roles and the change feed apply, and the target stays in use.
//
// Each write expects the revision that the row had when it was compared, so a concurrent write
// always wins. A batch that is refused is halved until the rows at fault are found.
//
// With DeleteExtra, it deletes the selected rows that the source lacks (extra.go). It deletes children
// first, and each transaction checks that no other row refers to the deleted ones (delete.go). So nothing
// cascades into another tenant's rows, or into restored ones.
//
// [Restore] adds delayed calls and files, and names what it leaves out. A call keeps its sender, and
// the target checks it against its present schema. Calls and files are written under conditions too.
//
// Its writes pass the target's quota if the caller could raise it.
// Holds make its requests wait, and its requests are retried after a failover, like any others. It
// neither pauses nor resumes timers. The package keeps no state. An interrupted run is simply repeated.
package writeback
