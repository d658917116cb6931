// Package typegen generates typed code for a schema's procedures, tables and topics, in TypeScript,
// Python and Go. It also describes the tables for Drizzle.
//
// # How data flows
//
//	schema document with "derived" ──Read──▶ Schema ──TypeScript, Python, Go, Drizzle──▶ one source file
//
// Private procedures are left out. Package outline finds the abort codes.
//
// Params, columns and messages have the types that the document declares. Only the compiler knows
// the types of results, so Read takes them from the field "derived" (structure.go).
//
// The generated code declares types and calls the client of its language, which does all retries.
// The folder support has the parts of it that are the same for every schema.
//
// # Names
//
// Data keeps the names of the schema; only Go's struct fields can't. Other names get the case of
// the language. If the language, the generated code or another name of the schema already uses the
// result, underscores are appended (names.go). Keys of maps in results may be any text, so they
// are quoted where needed and never appear in comments. Indexes, abort codes, one_of and parts get
// their names last, so they never take one that a program already uses.
//
// # What it never does
//
// It reads no files and sends no requests. Its output doesn't depend on the
// group's name, so one file serves all groups that have the schema. It refuses types that it doesn't know.
package typegen
