// Package monitor knows the status of nodes and groups.
package monitor
