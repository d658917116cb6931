// Package order takes a transaction from the router to its outcome, exactly once.
//
// # The idea
//
// A transaction may be sent any number of times, because its id is executed only once. So the
// orderer never waits to find out what happened to an attempt. If the primary changes, a connection
// breaks or the log reports an unknown result, everything unanswered is sent again at once, under
// the same id, to the current primary.
//
// Only the answer to the client must be exact. One number per transaction is enough for that: its
// doubt, the number of attempts that may have been proposed. If the deadline passes and doubt is
// zero, nothing happened. Otherwise the outcome is unknown.
//
// # How data flows
//
//	Submit ─► waiting ─┬─ this node is primary ─► batch ─► Log.Propose ─► Applied ─► Done
//	                   └─ another node is ─────► frame ═► that node's waiting … ═► Done
//
// There is no goroutine or timer per transaction. Each goroutine that changes something (a caller
// of Submit, the one that applies entries, the reader of a connection, the clock) checks under one
// lock whether something can be sent, and sends it itself.
//
//   - On the primary, everything that waits goes into one entry as soon as the pipeline has room
//     for it, which is one entry unless the nodes are far apart. The entry may wait a moment for
//     clients that were just answered and are about to send again (gather.go). It ends at a
//     number of items, of bytes and of estimated time to execute, and where the schema version
//     changes.
//   - On another node, many transactions go to the primary in one frame, by the same rule, and
//     many replies come back in one frame. The primary never forwards them: if it isn't primary
//     any more, it says so at once.
//
// Waiting transactions are queued per caller, and callers take turns (fairqueue.go). So a caller
// that floods the group delays only itself.
//
// The orderer learns of a new leader from Log.Watch, from Log.Leader at every tick, and from peers
// that answer "not primary". For a planned handover, Pause stops proposals until nothing is in
// flight. New requests wait and go to the next primary.
//
// Everything is limited: requests and bytes under way, those accepted from peers, items and bytes
// of entries and frames, answers that a peer hasn't read. Beyond a limit a request is refused with
// ErrOverloaded before anything happens.
//
// # What it never does
//
// It never executes a transaction. It answers each request exactly once. It never returns a
// definite error for a request that may have been proposed, and it never blocks the goroutine that
// applies entries.
package order
