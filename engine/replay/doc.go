// Package replay executes a recording (package recording) again, with the real engine and
// stores of its own, on any machine.
//
// # Replay
//
// Run executes every entry in order and compares digests: those of the replica that wrote the
// recording, and those on which a majority of the group's replicas agreed. If they are equal
// at the end, the whole state is the same, so that nobody has to trust the node that wrote
// the file. Otherwise the report has the range of revisions with the first difference.
//
// # Rehearsal
//
// With a new schema document, two replicas execute the history side by side:
//
//	recorded entry ─► replica as recorded ─► replies ──┐
//	                       │ cloned at the start       ├─► compare each transaction,
//	                  replica with the new schema ─────┘   and the state at the end
//
// The second replica executes the same transactions, at the same revision and time and with
// the same seed. Calls are typed again by procedure name and params, inline steps by their
// source. Transactions that can't be typed against the new schema are counted and have no
// effect.
//
// Timers run when they ran in the recording, with the new procedures. So a rehearsal doesn't
// try a new timing, and it makes no run or delayed call that only the new schema has.
//
// Two outcomes are equal if both are commits with the same result and messages, or aborts with
// the same code and message. Two rows are equal if the columns that both schemas have are equal.
// The messages that topics retain, delayed calls and files are compared too.
//
// If the new schema needs a language that the group gets only later in the recording, the second
// replica switches at once.
//
// # Restore
//
// Restore executes a recording up to a revision or a time. The resulting state is the start
// of a new group, in a new incarnation, with the settings and permissions of its cluster
// (engine.Home). Here, a difference of digests is an error.
//
// # What it never does
//
// It reads no clock and needs no other node: the result depends only on the recording, the
// schema and this program. Its memory is limited by caches, the largest entry, and the size of a report.
package replay
