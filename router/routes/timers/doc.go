// Package timers has the routes of a group's schedules and delayed calls.
//
// A GET describes them from a snapshot of a replica (status.go). A change is an operation of package
// engine/timer: it goes through the group's log, and runs once for each idempotency key. The answer
// describes the state after it.
//
// The package has no state and never fires a timer. Package node/timers does that.
package timers
