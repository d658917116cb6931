// Package across connects the driver of transactions across groups (package driver) to the
// cluster.
//
// Each step of the driver is a call to one group (groups.go). This node's replica serves it
// (local.go), or else a node that has one (wire.go). Maintain finishes decisions in batches.
// On a primary, it also continues attempts that their drivers have left (service.go).
//
// A primary lists its transactions in doubt in its heartbeats (in_doubt.go). From there they reach
// the status, the metrics and the console of every node.
//
// The package never makes a decision, and logs nothing in groups without open attempts.
package across
