package former

import (
	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/internal/outvote"
	"lockstep/txlog"
)

// Stage is a part of the work on former copies. A node takes all shards through one stage before it begins the next.
type Stage int

const (
	// Stopping stops the replicas that have left. It comes first, so that no request waits for work on another group's files.
	Stopping Stage = iota + 1
	// Clearing takes these replicas out of their places. Their successors start after it.
	Clearing
	// Judging compares the Doubted copies with their groups.
	Judging
	// Pruning deletes what was kept only until a successor works.
	Pruning
	// Completing moves the end of a listed copy's log into its state. Salvage asks for it, and guards the folder meanwhile.
	Completing
	// Discarding deletes a copy that is Dropping. Salvage asks for that too.
	Discarding
)

// View is the cluster as a node sees it.
type View struct {
	Catalog *catalog.Catalog
	Self    txlog.NodeID
	// System is the replica of the catalog that the node follows.
	System datadir.ReplicaID
}

// Facts is what a node knows about one shard.
type Facts struct {
	Stage Stage
	// View has a catalog that the ledger has followed. It is empty in the stages that salvage asks for.
	View
	// CaughtUp means that the catalog has caught up with its leader since the disk was listed.
	CaughtUp bool
	// Cleared means that Clearing is complete for this catalog.
	Cleared bool

	Shard uint64
	// Replicas has each replica of the shard that is on disk or in the ledger, oldest first.
	Replicas []Replica
	// Incomplete is the replica that Completing is about.
	Incomplete datadir.ReplicaID
	// Discard is the ID of the copy that Discarding is about.
	Discard string
	// Successor is the replica that runs here and has got entries from the shard's primary, or 0.
	Successor uint64
	// SecondCopy is HasSecondCopy for the group of a shard that is Spare.
	SecondCopy bool

	// Primary is the answer to AskPrimary. It is nil before that step, and empty if no primary answered.
	Primary *outvote.Timeline
	// Current is the answer to AskIfCurrent. It is nil before that step.
	Current *bool
}

// Folder is the condition of a replica's folder.
type Folder int

// A witness has an Empty folder. One that can't be read counts as Filled.
const (
	Missing Folder = iota
	Empty
	Filled
)

// Replica is what a node has of one replica.
type Replica struct {
	ID datadir.ReplicaID
	// Place is the folder in which the replica runs. Its state moves from there to aside or into quarantine.
	Place       Folder
	Aside       bool
	Quarantined bool
	HasLog      bool
	// Unwiped means that it had its place or any check files when the disk was listed.
	// It also means that only its log is left, if that is listed or its group was deleted or forgotten.
	Unwiped bool
	// Diverged means that there is evidence against it.
	Diverged bool
	// LogTaken means that it was outvoted, and that its state has taken the rest of its log into quarantine.
	LogTaken bool
	// Seed means that a rebuilt group is about to start from its state.
	Seed bool

	Progress
}

// Progress is what has happened to a replica since the disk was listed. It isn't stored, so a crash repeats these steps.
type Progress struct {
	taken uint32 // a bit for each Action
	// Failed means that a step has failed. The replica then waits for the next round, and the others go on.
	Failed bool
}

// After returns the progress after a step that has succeeded.
func (p Progress) After(a Action) Progress {
	p.taken |= 1 << a
	return p
}

// Took reports whether a step has succeeded.
func (p Progress) Took(a Action) bool { return p.taken&(1<<a) != 0 }

// KnowsNode reports whether the catalog lists this node. One that doesn't may still be empty, and is no reason for anything.
func (v View) KnowsNode() bool {
	_, known := v.Catalog.Node(v.Self)
	return known
}

// Assigns reports whether the node should have a replica. That includes one that is away, because it may still vote.
func (v View) Assigns(r datadir.ReplicaID) bool {
	if catalog.IsSystem(r.Shard) {
		return r == v.System
	}
	own, mine := v.ownReplica(v.Catalog.GroupOf(r.Shard))
	return mine && own.ID == r.Replica
}

func (v View) ownReplica(group string) (catalog.Replica, bool) {
	return v.Catalog.Replica(group, v.Self)
}

// Group returns the group that has the shard, or had it before it was rebuilt. The present catalog counts as a group.
func (f Facts) Group() (g catalog.Group, lives bool) {
	if f.Shard == f.System.Shard {
		return catalog.Group{Name: catalog.SystemGroup, Shard: f.Shard}, true
	}
	return f.Catalog.Continuing(f.Shard)
}

// isDeleted reports whether no group has the shard, had it, or is being restored from it.
func (f Facts) isDeleted() bool {
	return f.Shard != f.System.Shard && !f.Catalog.KnowsShardOf(datadir.ReplicaName(f.Shard, 0))
}

// staysInGroup reports whether the node goes on with a replica of a group that has data.
func (f Facts) staysInGroup(group string) bool {
	own, mine := f.ownReplica(group)
	return mine && own.Kind != catalog.KindWitness && !own.Leaving
}

// asideOf returns the set-aside replicas that belong to an entry.
func (f Facts) asideOf(l Ledger, c Copy) (found []Replica) {
	for _, r := range f.Replicas {
		if r.Aside && l.Owns(c, r.ID) {
			found = append(found, r)
		}
	}
	return found
}
