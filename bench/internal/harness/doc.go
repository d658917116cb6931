// Package harness has the steps that many runs share: they choose by name, run clients side by side,
// wait for the cluster, read what processes use, and name checks. It never changes a cluster.
package harness
