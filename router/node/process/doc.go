// Package process has the identity and lifetime of a running node.
//
// All parts of a node share one Process. They start background work with Go, and report with Fatal
// that the node can't continue. A node stops in three steps: it sets Draining and hands its work
// over, calls Cancel, and then calls Wait.
//
// It never exits the program. The node's owner reads Failed and decides.
package process
