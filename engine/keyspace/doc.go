// Package keyspace says how a replica's state is laid out in an ordered key-value store.
//
// # How data flows
//
// The engine reads through a [Reader] and writes a [Batch]. Package store implements both on disk,
// and this package doesn't import it.
//
// The first byte of a key is its space (keys.go). Rows, index entries and outcomes continue with the
// number of their table, index or bucket ([Prefix]), so one range deletion removes all of them:
//
//	Rows      table, the row's key                  → the row (package rows)
//	Indexes   index, its columns [, the row's key]  → the row's key
//	Outcomes  bucket, kind of id, slice, id         → the outcome (package dedup)
//
// The keys in [Meta] belong to several packages. They are all listed here, so that none collide.
// A subject lays out its own spaces.
//
// # What it never does
//
// It keeps no state and decides nothing. It never changes a layout, because the content digest
// covers every key and value: old logs must replay to the same bytes.
package keyspace
