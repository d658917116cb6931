// Package coordinator keeps the coordinating group's records of transactions across groups. Package
// participant is the other side of the protocol, and router/across/PROTOCOL.md describes both.
//
// # How data flows
//
// Each arrow is an operation in the group's log (requests.go), which a Coordinator executes.
//
//	begin ─► preparing ─┬────────────────────┬─ commit ────────► committed ─┬─ finish ─► outcome
//	                    └─ hold ─► prepared ─┴─ abort, expire ─► aborted ───┘
//
// A conclude (conclude.go) is a begin, the group's own part and the decision in one item.
//
// After another group's recovery, a ban (ban.go) shuts out what that group was before.
//
// A record is open until its finish, and is then retained like any outcome. An attempt that ends
// without a Failure leaves no record, so its id can be used again.
//
// # What it never does
//
// It never changes a decision, reads a clock or contacts another group.
package coordinator
