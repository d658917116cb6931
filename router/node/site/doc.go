// Package site keeps a standby site, and lets it take over. DESIGN.md has the invariants, and what
// a crash leaves at each step.
//
// # How data flows
//
// SetStandby and Switch only write the names of the sites to the catalog (switch.go). Packages admin and
// membership then move the votes, and status.go says what is left.
//
// The node that gets the order for a failover coordinates it (failover.go). It stores the order on the
// nodes of its site, which fences their logs (fence.go). Then it finds the best replicas, and tells the
// node with the best catalog to rebuild that. This node records all groups in the new catalog before
// others can follow it (record.go). Package reconcile does the rest, as for any recovery.
//
// Package salvage then offers what only the old site has.
//
// # What it never does
//
// It never fails over by itself, or while a node of the other site answers.
package site
