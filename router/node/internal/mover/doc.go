// Package mover lets copies follow the policies. It is the service around package heal.
//
// # How data flows
//
//	catalog, reports ─► describe ─► heal.Next ─► begin_move, close_move ─► package membership
//	                                    └─► the leader's report ─► status, metrics
//
// Only the catalog's leader decides. The two procedures check again what a decision rests on, and write its entry
// of the audit log. From there on, an automatic move is like one that an operator has asked for. The catalog has
// the records of moves, so a new leader continues them. It only begins to count silence anew.
//
// Every node reports which nodes it misses, and the room on its disk. Questions about moves go to the leader.
//
// # How it meets other features
//
//	tenants          a caller sees the moves of its groups; pausing needs an operator of the cluster
//	schema, holds    a new copy receives them with the group's state, so a move waits for neither
//	fork, restore    the settings go with the others; a restored cluster moves nothing until it is resumed
//	failover         a fenced node begins nothing, and the new site's leader counts from zero
//	recovery         a running move goes on afterwards, so that the group keeps its number of copies
package mover
