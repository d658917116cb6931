// Package value has the values of the transaction language, with their forms in memory, in
// JSON, and in the log and rows.
//
// # How data flows
//
//	request JSON ──FromJSON, Parse…──▶ Value ──AppendBinary──▶ log entry, row
//	                                     │  ◀──DecodeBinary──
//	                                     └──AppendJSON──▶ outcome, row, query result
//
// A Value is an immutable struct of three words. Scalars are stored in it, so that computing
// with them causes no allocation, except for decimals of more than 18 digits. Lists, maps and
// objects have a shared body, so that copying them is cheap.
//
// Each body knows its deep size. So limits can be checked before a value is visited, printed
// or stored. Otherwise a short expression could create gigabytes by doubling a list.
//
// # Determinism
//
// The results depend only on the arguments and are the same on every machine. Maps are
// sorted when they are created: false before true, then numbers by value, then strings by
// bytes. Doubles are printed as in RFC 8785. The package has its own calendar, without time
// zones.
//
// # JSON
//
// An int beyond ±(2^53-1) is written as a string, because many JSON readers would round it.
// But in json values, numbers stay numbers. A result can have both, so integers from JSON
// have a mark (OfJSONInt), which only affects how they are written.
//
// Canonicalizer computes the fingerprint of a request, which tells whether a second request
// with the same id has the same content.
//
// # What it never does
//
// It does not enforce the limits of values: callers check TooLarge. There is no NaN, infinity
// or -0. It keeps no references to its input and never panics because of input from outside.
package value
