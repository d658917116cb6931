// Package sqlitefile reads a SQLite database for an import.
//
// [Open] takes a snapshot and lists the tables. [Table.Inspect] reads a table's definition and all its
// values, because SQLite doesn't enforce declared types. It then proposes types, a key and indexes
// that accept every row. [Link] adds the foreign keys that all rows satisfy. [Schema] formats the proposal.
// [Table.Rows] streams the rows as the API's JSON.
//
// The package never changes or creates the database, and never rounds or repairs a value. A rule is
// translated exactly (condition.go, defaults.go), or else listed in Omitted.
package sqlitefile
