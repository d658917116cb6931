// Package dedup remembers which transactions a group has executed and how they ended. So an id that
// comes again is not executed twice.
//
// # How data flows
//
//	id → Sessions: is a router's id new? → Outcomes.Find → filters → store
//	outcome → Outcomes.AddPacked → batch; Sessions.Mark → batch
//
// Routers number their transactions, so a bitmap for each session tells that an id is new
// ([Sessions]). Clients choose any keys. Bloom filters tell that for nearly all of them ([Filter],
// packed_filter.go).
//
// [Outcomes] appends outcomes to records in the order of their execution (packed.go). Groups in the
// first two formats store each under a key of its own (loose.go). Readers of a snapshot use
// [FindStored].
//
// [Retention] decides how long outcomes stay. It groups them into buckets by a clock of its own, and
// a bucket is dropped as a whole. Ticks move that clock in a quiet group (ticks.go).
//
// [Used] keeps a hash of each committed id that a caller chose, so that it stays used when its outcome has gone.
//
// # What it never does
//
// It reads no clock: time comes from the entries. Filters and the timing of commits
// affect neither an answer nor a stored byte. It doesn't decide what a repeated id gets; the engine does.
package dedup
