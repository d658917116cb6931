// Package leadership records and moves the primaries of groups.
//
// A group's primary is its Raft leader. With the first entry of its term it records itself as the
// holder of the primary task (primary.go).
//
// An operator, a policy, a drain or a shutdown can move the primary (handover.go). The primary
// checks that the successor can lead, lets it catch up, and sends it the reason. Then it stops
// proposing, waits for the transactions in flight, and asks Raft to elect the successor. Meanwhile
// new requests wait in the routers (order.Orderer.Pause), then go straight to the new primary. None
// is rejected or left in doubt, because nothing is in flight during the change.
//
// An operator's handover also pins the primary in the catalog, so that spreading leaves it there (pin.go).
//
// The package never evaluates policies or changes a group's members. Failover after a crash doesn't
// depend on it.
package leadership
