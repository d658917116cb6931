// Package reconcile makes the replicas on this node match the catalog.
//
// # How data flows
//
// Run reads the local catalog, then rebuilds, wipes and starts replicas and witnesses. Every step
// can be repeated, so it continues after a crash. On the system group's leader, LeadCatalog also
// upgrades the catalog's schema and drives changes to voters and draining nodes.
//
// A leaving replica votes until the primary removes it. Then its row is deleted, and it is a former copy.
// Package internal/former decides whether such a copy is deleted, kept or offered for salvage. This package
// gathers the facts for that (facts.go), and takes the steps (steps.go). Run asks for them in each round
// (rounds.go), and salvage asks for those of lost data (lost.go).
//
// A standby takes over the log and the state of its predecessor on this node (inherit.go). It follows
// at once, so a failover can use it. It serves and can be promoted only when package verify has compared
// it with a voter. Unfit data is set aside, and the standby is sent the state. So is the catalog always.
//
// A starting node asks all known nodes whether the catalog was rebuilt, and catches up before it
// opens replicas. If the catalog has no majority, it waits only a few seconds, because groups must
// work without the catalog.
//
// # Files
//
//	groups/S-R     replica R of shard S; empty for a witness, because no folder means data loss
//	aside/S-R      a replaced replica; earlier ones of the shard are wiped when a successor has caught up, and all with the group
//	shards.json    the ledger: the names of the shards' groups, and the former copies
//	formers.json   a JSON array of the shards that rebuilt groups had before
//
// # What it never does
//
// It never wipes a replica unless the catalog has caught up and lists this node. It never creates
// a data replica from a stale catalog, or a joining one that its policy forbids, and it never reopens a former shard.
// If a newer version wrote a catalog that it can't read, it logs why and leaves all replicas as they are.
package reconcile
