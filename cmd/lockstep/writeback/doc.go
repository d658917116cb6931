// Package writeback copies rows from a restored or forked group back to the original one.
//
// [Run] first checks that the chosen tables fit the target's schema. Then it reads the source a
// page at a time, looks up the same keys in the target, and writes with ordinary transactions. So
// checks, unique indexes, roles and the change feed apply, and the target stays in use.
//
// Each write expects the revision that the row had when it was compared, so a concurrent write
// always wins. A batch that is refused is halved until the rows at fault are found.
//
// The package never deletes a row and keeps no state. An interrupted run is simply repeated.
package writeback
