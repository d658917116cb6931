// Package editor describes the files that users write, as a JSON Schema for their editors. It also
// has the project that lockstep init writes.
//
// # How data flows
//
//	kinds/*.yaml ─► expand ─► one JSON Schema of draft 7, which editors support best
//
// The files in kinds have definitions in JSON Schema, with three abbreviations: doc is description,
// is names another definition, and fields are the only properties that an object may have.
//
// After adding a field to a parser, describe it in kinds and use it in testdata. The tests change
// those examples field by field, and compare the verdicts of the parser and the JSON Schema.
//
// # What it never does
//
// It checks no names and no expressions, and no parser uses it.
package editor
