// Package schemachange tells a person what a new schema would change.
//
// [Compare] compiles two documents and returns a [Review], with the dangerous changes first. It needs
// no cluster, so lockstep schema diff and schema check --against work offline. lockstep dev calls
// [MakeOffer], which adds what only the group knows and asks whether to apply the file.
//
// It never applies a schema without the person's consent.
package schemachange
