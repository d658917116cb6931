// Package transfer has the commands that move many rows: import, export and group write-back.
//
// It has their flags, questions and reports. Packages importer, exporter and writeback move the rows.
//
// An import reads a file (import.go), the folder of an export (import_folder.go) or a SQLite database
// (import_sqlite.go). It can first add the tables that the group lacks (import_schema.go). Then it
// passes each table to importRun.table, in the order of their references (import_references.go).
//
// An import never drops data. An export never replaces a file with a partial one.
package transfer
