// Package schema compiles a schema document to the tables and topics that transactions use.
//
// # How data flows
//
//	YAML or JSON --Parse--> Document --Evolve(old)--> Schema + Change      a new document is applied
//	Document.Canonical + Layout.AppendBinary --Load--> Schema              a store is opened
//
// Users refer to tables, columns and indexes by name, while stored data refers to them by
// number. A [Document] is the user's text in a canonical form, which is logged and hashed. A
// [Layout] has the numbers. It is replicated state, and numbers are never reused. Together
// they give a [Schema], which is the same on every replica.
//
// [Evolve] compares the new document with the old schema and rejects changes that are not
// allowed. The [Change] says which data is deleted, and which tables have rows that must be
// checked before the new schema can be activated.
//
// Tables, columns, indexes and procedures are kept in byte order of their names, because the
// canonical form does not preserve the order of the document. Rows are objects of
// [Table.RowType]: the columns in that order, followed by [RevisionField].
//
// A [Topic] has a number too. Its messages are stored as JSON, which [Topic.Normalize] checks and
// a [Filter] reads.
//
// # What it never does
//
// It does not compile procedures; package program does, which builds on this one. It reads no
// clock and no files, and does not access rows.
package schema
