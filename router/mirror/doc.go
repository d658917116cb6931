// Package mirror keeps a schema in PostgreSQL equal to the tables of a group.
//
// # How data flows
//
//	feed with layouts ─► batch (follow.go) ─► rows (apply.go) ────────┐
//	                       └─► layout ─► plan (plan.go) ─► reshape.go ├─► one transaction, with the position
//	table streams at one revision ─► COPY (load.go) ──────────────────┘
//
// The target has the position and the definitions of the mirror's tables (target.go). Each transaction
// moves the position only if it is still the expected one, and ends at a revision of the group. So a
// change is applied once, whatever is killed. A lock keeps a second mirror out (connection.go).
//
// Users add triggers, foreign keys and policies. So the mirror reads back what it has written, and looks for
// other writes before it commits (effects.go). Each statement has a deadline (watchdog.go).
//
// A first load, a schema change and a reload are one mechanism: compare the stored definitions with a
// layout, and load the tables whose rows can't be derived.
//
// # How it meets other features
//
//   - Rights: it copies whole tables, so its feed, the one with layouts, withholds those with row conditions.
//   - Holds: the changes of a prepared part are in the feed when it commits.
//   - Pauses: it only reads, so nothing in the group stops it. Rows expire in a paused group too.
//   - Restore, recovery and failover of sites give the group another history. The mirror then waits for
//     consent, because the target may have the only copy of lost transactions. So it does if the group's
//     disks went back (history.go). A fork is another group.
//   - Failover of nodes: the client continues the feed at another one.
//
// # What it never does
//
// It never writes to the group. It never changes a table that it didn't create, never drops what users
// have built on its tables, and never changes a value unless an option says so (values.go).
package mirror
