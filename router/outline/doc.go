// Package outline tells tools what tables a schema has, and how its parts depend on each other: which
// tables refer to which, in what order they can be filled, and with which codes a procedure aborts.
//
// [Read] takes the document as a node sends it, in JSON. It never compiles or checks it, so the
// document may be of any language version, and may have only the tables that a caller can see.
package outline
