// Package export serves recordings and change feeds.
//
// A recording has an optional frozen state, then the log's entries up to the replica's position,
// then the replica's digests at that position (recording.go). Package recording defines the format.
// A change feed has the row changes and messages of committed transactions (feed.go), filtered by
// the reader's options and access (filter.go).
//
// If this node has no replica of the group, it relays either from another node, on a dedicated
// connection (relay.go).
//
// # What it never does
//
// It never orders an entry or holds back the log. If the data is compacted or the replica is
// replaced, the stream ends with the reason. It never silently skips events that a reader asked
// for.
package export
