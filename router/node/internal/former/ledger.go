package former

import (
	"slices"
	"strconv"

	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/internal/outvote"
)

// DuplicateIDs is added to a state's last index to name the duplicate that is kept when a snapshot replaces that state.
// No replica has such an id.
const DuplicateIDs = 1_000_000_000_000

// State says what a former copy waits for.
type State int

const (
	// Doubted waits until its group's primary tells whether the group has all that the copy has committed.
	Doubted State = iota + 1
	// Spare waits until its group runs again. A failover has considered it, and has chosen a source with at least as much.
	Spare
	// Lost may have what the cluster lacks. It is offered for salvage, and waits for an operator or a Review.
	Lost
	// Dropping is being deleted. This is stored first, so that what a crash leaves is never taken for a complete copy.
	Dropping
)

// Cause says why a copy stopped. It also tells where the data is: a Diverged or Redundant copy is quarantined beside its
// evidence, where no recovery looks for a source. All others are in the folder aside.
type Cause int

const (
	// Left means that the replica was moved or replaced, or that a snapshot has overwritten its state.
	Left Cause = iota + 1
	// Abandoned means that a recovery or a failover went on without the shard. Only this cause covers all replicas of a shard.
	Abandoned
	// Forgotten means that the catalog went back in time, and knows the group but not this replica.
	Forgotten
	// Outvoted means that the group went on with another history, or that this can't be ruled out.
	Outvoted
	// Diverged means that there is evidence against the replica.
	Diverged
	// Redundant is Diverged for a replica that is not worth keeping. See isRedundant.
	Redundant
)

// Copy is an entry of the ledger.
type Copy struct {
	State State
	// Cause is Left if and only if the copy is Doubted. A Spare is always Abandoned.
	Cause Cause
	// Group is empty while the copy is Doubted.
	Group string
	// Of names the replica. For an Abandoned shard that is the node's last one, or 0 if its log has nothing to keep.
	Of datadir.ReplicaID
	// Era is that of the failover that gave the copy up, or 0.
	Era uint64
	// Equal is a revision at which the copy was equal to its group, or 0.
	Equal uint64
	// Committed is set only while the copy is Doubted. It leaves out the end of the log, which any healthy copy may have alone.
	Committed outvote.Timeline
}

// Doubt returns the entry for a state that must be compared with its group.
func Doubt(r datadir.ReplicaID, committed outvote.Timeline) Copy {
	return Copy{State: Doubted, Cause: Left, Of: r, Committed: committed}
}

// Unconfirmed returns the entry for a state whose group has not confirmed it beyond a revision.
func Unconfirmed(group string, r datadir.ReplicaID, equal uint64) Copy {
	return Copy{State: Lost, Cause: Outvoted, Group: group, Of: r, Equal: equal}
}

// ID names the data for operators.
func (c Copy) ID() string {
	if c.Cause == Abandoned {
		return strconv.FormatUint(c.Of.Shard, 10)
	}
	return datadir.ReplicaName(c.Of.Shard, c.Of.Replica)
}

// IsListed reports whether salvage is in charge of the copy.
func (c Copy) IsListed() bool { return c.State == Lost || c.State == Dropping }

// IsQuarantined reports whether the data belongs beside its evidence.
func (c Copy) IsQuarantined() bool { return c.Cause == Diverged || c.Cause == Redundant }

// Differed reports whether the copy's history or data is not its group's.
func (c Copy) Differed() bool { return c.Cause == Outvoted || c.IsQuarantined() }

// Covers reports whether the entry is about a replica.
func (c Copy) Covers(r datadir.ReplicaID) bool {
	if c.Cause == Abandoned {
		return c.Of.Shard == r.Shard
	}
	return c.Of == r
}

// Version tells which of two catalogs is the later one.
type Version struct {
	Era uint64
	// Catalog is 1 + the catalog's incarnation, or 0 if an earlier release wrote the ledger.
	Catalog  uint64
	Revision uint64
}

// Ledger is what a node remembers about its data. A catalog that went back in time can't tell which data is whose,
// because it doesn't know the groups and copies that were made in the part that it has lost.
type Ledger struct {
	// Version is that of the catalog that Groups and Data were taken from.
	Version Version
	// Groups names the group of each shard that has a replica here. It is nil until the ledger has followed a catalog.
	Groups map[uint64]string
	// Data has the ids of those replicas by shard, except for witnesses.
	Data map[uint64]uint64
	// Reserved has the shards of groups that are open only to the cluster's admins, in order. A shard stays while the node
	// has any of its data, because no state has its group's labels, and listed data outlives its group.
	Reserved []uint64
	// Labels has the last labels of each shard's group, for as long as Reserved would have the shard. They say where a
	// fork of its data may go. A shard is missing if they are unknown.
	Labels map[uint64]map[string]string
	// Copies has the former copies. A replica may have an entry of its own besides that of its shard.
	Copies []Copy
	// OutvotedCatalog is a replica of the catalog that has committed what the leader lacks. Follow makes it a Lost copy
	// when the node has left it.
	OutvotedCatalog datadir.ReplicaID
}

// With returns the ledger with an entry, which replaces any other with its ID.
func (l Ledger) With(c Copy) Ledger {
	l.Copies = l.filter(func(other Copy) bool { return other.ID() != c.ID() })
	l.Copies = append(l.Copies, c)
	return l
}

// Without returns the ledger without an entry, unless that has changed its state meanwhile.
func (l Ledger) Without(c Copy) Ledger {
	l.Copies = l.filter(func(other Copy) bool { return other.ID() != c.ID() || other.State != c.State })
	return l
}

// WithDropping returns the ledger in which a listed copy is being deleted.
func (l Ledger) WithDropping(id string) Ledger {
	l.Copies = slices.Clone(l.Copies)
	for i, c := range l.Copies {
		if c.IsListed() && c.ID() == id {
			l.Copies[i].State = Dropping
		}
	}
	return l
}

// WithParting returns the ledger in which a listed copy may have what its group lacks after a revision. It is then never Redundant.
func (l Ledger) WithParting(id string, equal uint64) Ledger {
	l.Copies = slices.Clone(l.Copies)
	for i, c := range l.Copies {
		if c.State != Lost || c.ID() != id {
			continue
		}
		l.Copies[i].Equal = min(c.Equal, equal)
		if c.Cause == Redundant {
			l.Copies[i].Cause = Diverged
		}
	}
	return l
}

// WithDiverged returns the ledger that lists the replica which some evidence is against.
func (l Ledger) WithDiverged(e *datadir.Evidence) Ledger {
	r := datadir.ReplicaID{Shard: e.Shard, Replica: e.Replica}
	c := Copy{State: Lost, Cause: Diverged, Group: e.Group, Of: r, Equal: e.EqualRevision}
	if isRedundant(l, e) {
		c.Cause = Redundant
	}
	return l.With(c)
}

// WithOutvotedCatalog returns the ledger in which a replica is the OutvotedCatalog, and no longer Doubted.
func (l Ledger) WithOutvotedCatalog(r datadir.ReplicaID) Ledger {
	if earlier := l.OutvotedCatalog; earlier.Shard != 0 && earlier != r {
		l = l.With(Unconfirmed(catalog.SystemGroup, earlier, 0)) // the field has room for only one
	}
	l.OutvotedCatalog = r
	return l.Without(Doubt(r, outvote.Timeline{}))
}

// In returns the entries that are in one of the given states.
func (l Ledger) In(states ...State) []Copy {
	return l.filter(func(c Copy) bool { return slices.Contains(states, c.State) })
}

// Listed returns the listed entry with an ID.
func (l Ledger) Listed(id string) (Copy, bool) {
	return l.find(func(c Copy) bool { return c.IsListed() && c.ID() == id })
}

// SpareOf returns the entry of a shard that is Spare.
func (l Ledger) SpareOf(shard uint64) (Copy, bool) {
	return l.find(func(c Copy) bool { return c.State == Spare && c.Of.Shard == shard })
}

// Reserves reports whether a shard is among the Reserved ones.
func (l Ledger) Reserves(shard uint64) bool { return slices.Contains(l.Reserved, shard) }

// Doubts reports whether a replica is Doubted.
func (l Ledger) Doubts(r datadir.ReplicaID) bool {
	return l.has(func(c Copy) bool { return c.State == Doubted && c.Of == r })
}

// ListsAside reports whether a replica is listed, and belongs into the folder aside.
func (l Ledger) ListsAside(r datadir.ReplicaID) bool {
	return l.has(func(c Copy) bool { return c.IsListed() && !c.IsQuarantined() && c.Covers(r) })
}

// ListsAsDifferent reports whether a replica is listed because it differs from its group.
func (l Ledger) ListsAsDifferent(r datadir.ReplicaID) bool {
	return l.has(func(c Copy) bool { return c.Differed() && c.Of == r })
}

func (l Ledger) quarantines(r datadir.ReplicaID) bool {
	return l.has(func(c Copy) bool { return c.IsQuarantined() && c.Of == r })
}

// ListsLogOf reports whether a replica's log is listed data even without a state.
func (l Ledger) ListsLogOf(r datadir.ReplicaID) bool {
	return l.has(func(c Copy) bool { return c.IsListed() && !c.IsQuarantined() && c.Of == r })
}

// Owns reports whether a replica's folder in aside belongs to an entry. One that is listed by itself doesn't belong to its shard.
func (l Ledger) Owns(c Copy, r datadir.ReplicaID) bool {
	if !c.Covers(r) || c.IsQuarantined() {
		return false
	}
	if c.Cause != Abandoned {
		return true
	}
	own, listed := l.Listed(datadir.ReplicaName(r.Shard, r.Replica))
	return !listed || own.IsQuarantined()
}

func (l Ledger) has(matches func(Copy) bool) bool { return slices.ContainsFunc(l.Copies, matches) }

func (l Ledger) find(matches func(Copy) bool) (Copy, bool) {
	i := slices.IndexFunc(l.Copies, matches)
	if i < 0 {
		return Copy{}, false
	}
	return l.Copies[i], true
}

func (l Ledger) filter(matches func(Copy) bool) (found []Copy) {
	for _, c := range l.Copies {
		if matches(c) {
			found = append(found, c)
		}
	}
	return found
}
