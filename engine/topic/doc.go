// Package topic keeps a group's topics and consumers in an ordered key-value store.
//
// # How data flows
//
//	Append, Receive, Ack, … → program.Typed → the log → Run → Store
//	emit and ack steps → EmitStep, AckStep → Store
//	a snapshot → Reader
//
// A topic is a list of messages with dense offsets, stored many to a record (log.go). The offsets
// that clients see jump after a break in the topic's history (offsets.go). A consumer is a cursor
// in that list. Only messages that the cursor has passed and nobody has acknowledged have a
// record (pending.go), which those of one batch may share (span.go):
//
//	cursor → blocked → delayed → ready → leased → acknowledged
//	                      ↑        ↑       │
//	                      └────────┴───────┴→ dead, until Redrive or Discard
//
// A message skips the states that it does not need. It is blocked while an earlier message with
// its key is pending (line.go). A consumer keeps a copy of each dead message, so these don't hold back
// retention. The copy stays until Redrive or Discard, even if its dead letter has left its topic.
//
// # Time
//
// Delays and retention use tx.now. Leases and ids use a clock that one entry moves by at most a
// second, so leases don't expire during an outage, nor during a barrier. Ids also get the time of ticks. Nothing happens without an
// entry: Reader.Due tells the primary when to log housekeeping (housekeep.go).
//
// # What it never does
//
// It keeps nothing in memory between calls, except compiled filters. It reads no clock and checks no
// rights. It does not undo its writes after an abort; the engine does that.
package topic
