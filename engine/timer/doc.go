// Package timer keeps a group's delayed calls and the state of its schedules. Package engine makes
// the calls, and removes expired rows.
//
// # How data flows
//
//	step later ─► queue by time ─┐
//	schedule's last due time ────┼─► Agenda ─► the primary ─► one operation per call (requests.go)
//	first expiry of each table ──┘
//
// Each call is a transaction of its own. Its operation names the call, or the due time and the one
// before it. The operation checks that against the state, and changes the state together with the
// procedure's writes. So any node may propose it any number of times, and the call happens once.
//
// If the procedure aborts, its writes are undone, but the operation commits: it counts the attempt.
// A delayed call without attempts left stays as a failed call until someone retries or forgets it.
//
// A run over a table (over.go) keeps a cursor in its schedule's state, and each operation moves it past
// a batch of rows. A row whose call aborts or is held is set aside as a delayed call.
//
// An admin can put a call of a fork or a restored group back, with its sender (put.go).
//
// # What it never does
//
// It reads no clock, and knows neither cron nor time zones: the primary logs each due time.
package timer
