// Package participant has what a group keeps when it takes part in a transaction across groups.
// Package engine executes its operations. Package coordinator is the other side of the protocol.
//
// A [Prepare] runs a part, sets its changes aside in a [Prepared] record, and marks what it
// used. A [Decide] applies or discards these changes and leaves a [Receipt]. It can't fail,
// because the marks have kept everything as the part saw it.
//
// A recovery may lose parts that were committed. A [Report] lists each such [Loss], and a
// [Repair] takes it off the list.
//
// # Marks
//
// Marks are the locks of two-phase locking, with intention locks on tables and on the group.
// Nothing waits inside the log: whatever meets a mark is undone and gets the reply
// outcome.Held, and its sender tries again. A [Set] is rebuilt from the records at each start.
// Operations pass the marks too, unless their subject has to end a barrier.
//
// # Claims
//
// Overlapping parts could hold a table for ever. So a held request leaves a claim, which
// holds back new conflicting prepares until the request gets through or stops trying.
// Claims are replicated state. They only affect who goes first, never correctness.
package participant
