// Package lang is the expression language of transactions. It reads CEL, checks it against
// the types in scope, and evaluates it. STDLIB.md lists its functions for users.
//
// An expression must have the same result and the same cost on every replica, whatever
// version of Go or of a library it uses. So only the grammar and the type checker are
// cel-go's. The checked syntax tree is compiled to closures over value.Value, with our own
// functions, costs and faults.
//
// # How data flows
//
//	NewEnv                       the grammar and functions of one language version
//	WithZones, WithFunctions     the same with a schema's zones and functions (defined.go)
//	Scope                        names, types and slots of the variables
//	source, Scope --Compile--> Expr      parse, reject what is too complex to check
//	                                     (complexity.go), type-check, compile (compile.go)
//	                     or  Problem     with place and suggestion (explain.go)
//	Expr, Frame --Eval--> value or Fault
//	source, TextTypes --Converter--> source   with conversions for values that JSON made text
//	source --Inspector--> warnings       on which no outcome depends
//
// Scalars are not allocated, and arithmetic on ints has a fast path (fast.go).
//
// # Null
//
// Types are nullable or not. Computing with a null is a fault at run time, because the
// checker accepts nullable operands. The type of a json value is also checked at run time.
// Scope.UnknownNulls gives comparisons the semantics of SQL, for checks on rows.
//
// # Cost
//
// Evaluating a node costs one unit, which is at most some tens of nanoseconds. The fixed part
// of an expression is charged first and includes both sides of && and ?:. A comprehension
// charges its body for each element. Whatever reads or creates a large value charges for its
// size first. If a value would exceed the limits, it is a fault, before any memory is used.
//
// # Differences from CEL
//
// There is no type(), no Unicode classes or case folding in patterns, no
// construction of named objects and no optional syntax, because these depend on the host or
// the version of a library, or are not needed. Ints and doubles are compared exactly, -0 is
// 0, and a double that is not finite is a fault.
//
// # What it never does
//
// It reads no clock, random numbers, locale or time zone of the host.
// It never iterates over Go maps in
// their random order, folds no constants, and never puts a library's text into a Fault. It
// knows nothing about tables, steps or documents.
package lang
