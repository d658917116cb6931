// Package doubts lists a group's transactions in doubt for its primary's heartbeats. From there they
// reach the status, the metrics and the console of every node.
//
// It only reads. Package crossing resolves these transactions.
package doubts
