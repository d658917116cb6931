package former

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"lockstep/router/callers"
	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
)

// News is a catalog that the node is about to act on, and what the node has at that moment.
type News struct {
	View
	// InPlace has the replicas whose folder is in its place. Aside has those that are set aside, by shard.
	InPlace []datadir.ReplicaID
	Aside   map[uint64][]datadir.ReplicaID
	// TookOver means that the catalog's failover chose among this node's copies too.
	TookOver bool
	// Rebuilt means that the node has left a catalog that was rebuilt without it. Only a new ledger can't tell that by itself.
	Rebuilt bool
}

// Change says how a catalog differs from the one that a ledger had followed.
type Change int

const (
	// Unchanged means that there is nothing to store.
	Unchanged Change = iota
	// Advanced means that the catalog continues the previous one. So a group that it lacks was deleted.
	Advanced
	// WentBack means that the catalog may lack a part of the previous one. So a group that it lacks may be forgotten.
	WentBack
)

// Follow returns the ledger for a catalog that knows the node. It lists all data that this catalog has given up.
// The result must be on disk before the node creates or removes any replica by that catalog.
func (l Ledger) Follow(n News) (Ledger, Change) {
	version := Version{Era: n.Catalog.Sites.Era, Catalog: n.Catalog.Incarnation + 1, Revision: n.Catalog.Revision}
	leftOutvoted := l.HasLeftOutvoted(n.System)
	if l.Version.isAfter(version) && !leftOutvoted {
		return l, Unchanged // the catalog is behind after a restart, and a shard that the ledger forgot would be wiped
	}
	failedOver := version.Era > l.Version.Era
	recovered := l.Version.Catalog != 0 && version.Catalog > l.Version.Catalog
	recoveredEarlier := l.Groups == nil && n.Rebuilt

	t := transition{News: n, old: l, next: l}
	t.wentBack = leftOutvoted || failedOver || recovered || recoveredEarlier
	if failedOver {
		t.era = version.Era
	}
	t.next.Version = version
	t.noteReplicas()
	if leftOutvoted {
		t.listOutvotedCatalog()
	}
	for _, shard := range t.shards() {
		t.listShard(shard)
	}
	t.noteLabels()

	sameReplicas := maps.Equal(t.next.Groups, l.Groups) && maps.Equal(t.next.Data, l.Data)
	sameCopies := len(t.next.Copies) == len(l.Copies) // a catalog that advances only adds entries
	sameLabels := slices.Equal(t.next.Reserved, l.Reserved) && maps.EqualFunc(t.next.Labels, l.Labels, maps.Equal)
	switch {
	case t.wentBack:
		return t.next, WentBack
	case sameReplicas && sameCopies && sameLabels && version.Catalog == l.Version.Catalog:
		return l, Unchanged
	}
	return t.next, Advanced
}

// HasLeftOutvoted reports whether the node follows another replica of the catalog than OutvotedCatalog, which isn't listed yet.
func (l Ledger) HasLeftOutvoted(system datadir.ReplicaID) bool {
	return l.OutvotedCatalog.Shard != 0 && l.OutvotedCatalog != system
}

func (v Version) isAfter(other Version) bool {
	switch {
	case v.Era != other.Era:
		return v.Era > other.Era
	case v.Catalog != other.Catalog && v.Catalog != 0:
		return v.Catalog > other.Catalog
	}
	return v.Revision > other.Revision
}

// transition is one call of Follow.
type transition struct {
	News
	old, next Ledger
	wentBack  bool
	era       uint64 // of the failover between the two ledgers, or 0
}

func (t *transition) noteReplicas() {
	t.next.Groups = map[uint64]string{}
	t.next.Data = map[uint64]uint64{}
	for _, g := range t.Catalog.Groups {
		own, mine := t.ownReplica(g.Name)
		if !mine {
			continue
		}
		t.next.Groups[g.Shard] = g.Name
		if own.Kind != catalog.KindWitness {
			t.next.Data[g.Shard] = own.ID
		}
	}
}

func (t *transition) noteLabels() {
	shards := slices.AppendSeq(t.shards(), maps.Keys(t.next.Groups))
	for _, c := range t.next.Copies {
		shards = append(shards, c.Of.Shard)
	}
	slices.Sort(shards)
	t.next.Reserved = nil
	t.next.Labels = map[uint64]map[string]string{}
	for _, shard := range slices.Compact(shards) {
		g, lives := t.Catalog.Continuing(shard)
		if t.old.Reserves(shard) || callers.IsReserved(g.Labels) {
			t.next.Reserved = append(t.next.Reserved, shard)
		}
		// A catalog that went back in time may have given the shard to another group.
		isOfOther := t.next.has(func(c Copy) bool { return c.IsListed() && c.Of.Shard == shard && c.Group != g.Name })
		if lives && !isOfOther {
			t.next.Labels[shard] = map[string]string{}
			maps.Copy(t.next.Labels[shard], g.Labels)
		} else if labels, known := t.old.Labels[shard]; known {
			t.next.Labels[shard] = labels
		}
	}
}

func (t *transition) listOutvotedCatalog() {
	r := t.old.OutvotedCatalog
	t.next.OutvotedCatalog = datadir.ReplicaID{}
	// Its folder is gone if the catalog was rebuilt from it.
	if slices.Contains(t.InPlace, r) || slices.Contains(t.Aside[r.Shard], r) {
		t.list(Unconfirmed(catalog.SystemGroup, r, 0))
	}
}

// shards returns those that the node had by the old ledger, or has on disk.
func (t *transition) shards() []uint64 {
	shards := slices.Collect(maps.Keys(t.old.Groups))
	shards = slices.AppendSeq(shards, maps.Keys(t.Aside))
	for _, r := range t.InPlace {
		shards = append(shards, r.Shard)
	}
	slices.Sort(shards)
	return slices.Compact(shards)
}

// listShard adds an entry if the catalog has given up the shard, or this node's replica of it.
func (t *transition) listShard(shard uint64) {
	c := Copy{
		State: Lost,
		Cause: Abandoned,
		Group: cmp.Or(t.old.Groups[shard], fmt.Sprint("shard-", shard)),
		Of:    datadir.ReplicaID{Shard: shard, Replica: t.old.Data[shard]},
		Era:   t.era,
	}
	g, lives := t.Catalog.Continuing(shard)
	spare, isSpare := t.old.SpareOf(shard)
	switch {
	case lives && g.Shard == shard:
		replicaIsGone := c.Of.Replica != 0 && c.Of.Replica != t.next.Data[shard]
		if t.wentBack && replicaIsGone {
			c.Cause = Forgotten
			t.list(c)
		}
	case isSpare:
		if t.wentBack && !lives { // or else Clearing would take the group for deleted
			spare.State = Lost
			t.list(spare)
		}
	case catalog.IsSystem(shard):
		// Until the rebuilt catalog has arrived, the node may have to return to its former one.
		if shard != t.System.Shard && t.Catalog.Shard == t.System.Shard {
			c.Group = catalog.SystemGroup
			t.list(c)
		}
	case t.failoverConsidered(c):
		c.State = Spare
		t.list(c)
	case lives:
		c.Group = cmp.Or(t.old.Groups[shard], g.Name) // two histories of the catalog can give one shard to different groups
		source := datadir.ReplicaID{Shard: g.Origin.Shard, Replica: g.Origin.Replica}
		if g.Origin.NodeID == t.Self && source == c.Of {
			c.Of.Replica = 0 // the group has all of that log
		}
		t.list(c)
	case t.wentBack:
		t.list(c)
	default:
		// An operator has deleted the group.
	}
}

// failoverConsidered reports whether a failover has just rebuilt a copy's group from its shard, and could have chosen that copy.
func (t *transition) failoverConsidered(c Copy) bool {
	if t.era == 0 || !t.TookOver {
		return false
	}
	g, _ := t.Catalog.Group(c.Group)
	return g.Origin != nil && g.Origin.Shard == c.Of.Shard
}

// list adds an entry, unless its data is listed already.
func (t *transition) list(c Copy) {
	if _, listed := t.next.Listed(c.ID()); listed {
		return
	}
	if c.Cause == Abandoned && t.isListedSingly(c) {
		return
	}
	t.next = t.next.With(c)
}

// isListedSingly reports whether all that the node has of a shard is set aside, and has entries of its own.
func (t *transition) isListedSingly(c Copy) bool {
	shard := c.Of.Shard
	if t.old.Groups[shard] != "" || slices.ContainsFunc(t.InPlace, c.Covers) {
		return false
	}
	return !slices.ContainsFunc(t.Aside[shard], func(r datadir.ReplicaID) bool { return t.next.Owns(c, r) })
}
