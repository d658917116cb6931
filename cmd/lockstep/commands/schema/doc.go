// Package schema has the command schema, which shows, checks, tests and changes a group's schema.
// It also has init, which writes a first one.
//
// apply, restore and upgrade share one way to make a change (confirm.go). Without --yes, a change that
// may drop data is first sent so that the group refuses it. They then show its plan, and send it again
// on the condition that the schema is still the same.
//
// check, diff, test and types also work without a cluster. They compile the document with the
// engine, through packages schemachange, schematest and typegen.
//
// On a terminal, no change drops data without a confirmation or --yes.
package schema
