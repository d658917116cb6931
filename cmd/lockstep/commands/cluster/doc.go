// Package cluster has the commands for operators: group, node, partition, cluster, status, top and
// hold.
//
// Slow changes, such as draining a node, are a [cli.Operation]: they show progress and are safe to
// repeat. status prints the cluster's own diagnosis. top also samples the metrics of each node, and
// computes rates from two samples.
//
// These commands never keep state of their own. The cluster finishes an operation even if its command
// has ended. Only cluster restart needs its command; package rolling does its work.
package cluster
