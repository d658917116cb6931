// Package feed writes and reads the change feed: the row changes and the messages of committed
// transactions, in the order of their revisions.
//
// # How data flows
//
//	overlay.Change, Buffer → Log → records in the store → Reader → Event
//
// A [Buffer] collects the messages of a transaction. The [Log] appends them and the changed rows to
// the record of the present log entry. A record describes its tables, so it can be read after any
// schema change. [Retention] says when old records go, and the [Extent] which revisions are left.
//
// A [Reader] decodes the records of a snapshot. With the replaced schemas, it gives tables and columns
// their present names (reader.go), and adds an event for each schema change (notices.go). It also
// finds the rows that later transactions have replaced, for reads of earlier revisions (past.go).
//
// # What it never does
//
// It doesn't choose what is recorded or who may see it. It doesn't keep the replaced schemas: the
// engine does, because they also keep dropped tables alive. A damaged record gives an error, never a panic.
package feed
