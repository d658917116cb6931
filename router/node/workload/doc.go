// Package workload runs the tasks that this node holds.
package workload
