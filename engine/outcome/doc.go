// Package outcome defines the results of transactions, as they are stored in a group's
// state, sent between routers and shown to users.
//
// An Outcome is recorded once, when a transaction is executed, and is the same on every
// replica. A Reply is the result of one item of a log entry. The item may have been executed
// by that entry, or by an earlier one, or not at all. Only the first case uses a revision.
//
// # Format
//
// Integers are varints. Text and bytes are preceded by their length as a varint.
//
//	outcome = version:1 status:1 [role [claims]] revision time_ms fingerprint:16 rest
//	role    = text                  (from version 2 on, whose Sender is known)
//	claims  = text                  (only in version 3, whose Sender is a user)
//	rest    = result                (status 1, committed)
//	        | code step message    (status 2, aborted)
//	reply   = kind:1 [outcome]     (only for Executed, Duplicate and Held)
//
// The id is not included. In the store it is the key of the outcome, and routers know it from
// the order of the answers.
package outcome
