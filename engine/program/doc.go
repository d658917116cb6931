// Package program compiles and runs the step language of procedures, inline transactions
// and queries. LANGUAGE.md describes each step for users.
//
// Names, types and places are resolved at compile time. So a run only walks over a list of
// steps with compiled expressions, and allocates hardly anything but the rows that it makes.
//
// # How data flows
//
//	schema.Document --Build--> Compiled                       when a schema is applied
//	JSON --ParseTransaction--> Typed                          at the router, once
//	Typed --(log entry)--> Procs[i] or Inline(Source),
//	        DecodeParams --Run(State)--> result or Abort      at every replica
//	JSON --ParseQuery--> Program, params --Run--> result      at the replica that answers
//
// An inline transaction is logged as canonical text with the types of its params. So every
// replica compiles the same text, and can cache the result.
//
// An [Operation] is logged in the same way, but has a Go function instead of steps. This package
// knows none: the package of each subject declares its own.
//
// A SQL transaction is logged as an [Evaluation]: what a node has read, and the rows that it wants written.
//
// A run reads and writes rows only through [State] and never commits or rolls back. An
// [Abort] means that the transaction must have no effect: the caller undoes its changes. An
// error means that the state could not be read or written, and is never an outcome.
//
// Queries run in the same way, with additional options ([Extras]): a larger budget, pages
// (page.go) and a trace (trace.go).
//
// # What it never does
//
// It reads no clock, no random numbers and no environment. It has no unlimited work: all
// limits are in limits.go. Limits and costs are part of the language version, because
// exceeding them is an outcome. Package schema does not depend on this package.
package program
