// Package reconcile makes the replicas on this node match the catalog.
package reconcile
