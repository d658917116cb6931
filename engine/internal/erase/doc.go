// Package erase keeps a group's erasures. Package engine checks their conditions and sweeps the state.
//
// # How data flows
//
//	begin ─► marked ─► settled ─► swept ─► ready ─► done
//	              step        step     ready     done
//
// An erasure concerns all that was deleted or overwritten up to its mark. It is settled when the work that
// was under way at the mark has ended: transactions across groups, and the removal of expired rows.
// From there on, that later point counts.
//
// The sweep begins when no drop, replaced schema or schema change from before that point is left. It strips
// dead columns from rows, and clears cursors and error texts. One sweep serves all erasures that can use it.
//
// An erasure is ready when the outcomes, the change feed, message ids and removed files from before have
// ended in their own time. Then no live key or value has deleted data, except what the engine lists as
// leftovers. It is done when all nodes have cleaned their disks.
//
// # Other features
//
// Only the group runs these operations, and they concern all tenants. Each checks its own conditions, so a
// new primary may repeat any of them. A barrier holds them, but paused timers don't. Schema changes go on
// during a sweep. A recovery and a restore of the cluster keep the erasures. A fork has none, and neither has a
// single group that is restored from a backup, because that is a fork too.
//
// # What it never does
//
// It ends no retention early, and deletes nothing that a client can still read or use. A finished run keeps
// a digest of its params, so whoever has the disk can still test a guess of them.
package erase
