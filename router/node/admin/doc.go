// Package admin writes the changes that operators ask for to the catalog.
//
// Package plan first checks a change of groups, replicas or nodes against the known state of the
// cluster. One catalog transaction then records it (change.go). From there others carry it out in
// idempotent steps, and the request can wait for them:
//
//	a group's primary           adds, promotes and removes members (package membership)
//	the system group's leader   moves replicas off draining nodes (drain.go)
//	each node                   starts, stops and wipes its replicas (package reconcile)
//
// A removed node loses its replicas, then its catalog row, then its membership in the system group.
// It learns this from any peer and never uses its data directory again.
//
// The cluster's format is that of the catalog's log, and each group follows it. A new cluster has
// the newest format. An operator raises that of an older cluster (format.go).
//
// The package never changes Raft members or files itself. A request that times out doesn't cancel a
// recorded change.
package admin
