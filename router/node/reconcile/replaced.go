package reconcile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/timing"
	"lockstep/txlog"
)

// ReplacedReplica describes the data of a replica that was replaced while its node was away. Once
// the node learns of a successor, it moves the data aside and deletes the log.
type ReplacedReplica struct {
	// Shard is set if it is from before the last failover, whose source was lost before it was copied.
	Shard     uint64 `json:"shard,omitempty"`
	Replica   uint64 `json:"replica"`
	Revision  uint64 `json:"revision"`
	Applied   uint64 `json:"applied"`
	LastIndex uint64 `json:"last_index"`
	LastTerm  uint64 `json:"last_term"`
	// Term is LastTerm, but is also set when the log is gone. It is 0 if it is unknown.
	Term uint64 `json:"term,omitempty"`
	// Moves means that it is still in its place, and its successor may yet take its data.
	Moves bool `json:"-"`
}

// End returns the last index in the replica's state or log.
func (r *ReplacedReplica) End() uint64 { return max(r.Applied, r.LastIndex) }

// Compare orders two replicas as an election does. Their ends decide if a term is unknown, or if their shards differ.
func (r *ReplacedReplica) Compare(other *ReplacedReplica) int {
	termsCount := r.Shard == other.Shard && r.Term != 0 && other.Term != 0
	if termsCount && r.Term != other.Term {
		return cmp.Compare(r.Term, other.Term)
	}
	return cmp.Compare(r.End(), other.End())
}

// Replaced returns this node's most advanced replaced replica of a group, or nil if it has no
// readable one.
func (rc *Reconciler) Replaced(ctx context.Context, group string) (*ReplacedReplica, error) {
	cat := rc.Catalog.Current()
	g, ok := cat.Group(group)
	p, mine := cat.Replica(group, rc.Self.ID)
	if !ok || !mine || p.Kind == catalog.KindWitness || p.Leaving {
		return nil, nil
	}
	for !rc.unopened.TryLock() {
		select {
		case <-time.After(timing.Poll):
		case <-ctx.Done():
			return nil, errors.New("it is rebuilding or removing a copy")
		}
	}
	defer rc.unopened.Unlock()
	var found []*ReplacedReplica
	look := func(dir string, r datadir.ReplicaID) {
		if rc.ledger().ListsAsDifferent(r) {
			return
		}
		c, err := rc.inspect(group, dir, r)
		if err != nil {
			rc.Self.Log.Warn("can't read the data of a replaced copy", "group", group, "folder", dir, "error", err)
		}
		if err == nil && c.End() > 0 {
			c.Moves = r.Replica < p.ID && rc.Dir.Has(r.Shard, r.Replica)
			found = append(found, c)
		}
	}
	inPlace, err := rc.Dir.Replicas()
	if err != nil {
		return nil, err
	}
	for _, r := range inPlace { // a predecessor stays there while the catalog has no majority
		if r.Shard != g.Shard || rc.Replicas.Get(group) != nil {
			continue
		}
		isReplaced := r.Replica < p.ID || r.Replica == p.ID && p.Away
		if isReplaced && rc.Dir.Has(r.Shard, r.Replica) && !rc.Replicas.Diverged(r) {
			look(rc.placeDir(r), r)
		}
	}
	aside, err := rc.Dir.Aside(g.Shard)
	if err != nil {
		return nil, err
	}
	lookAside := func(aside []datadir.ReplicaID) {
		for _, r := range aside {
			look(rc.asideDir(r), r)
		}
	}
	lookAside(aside)
	if len(found) == 0 && rc.hasSpareOf(g) {
		if aside, err = rc.Dir.Aside(g.Origin.Shard); err != nil {
			return nil, err
		}
		lookAside(aside)
		for _, c := range found {
			c.Shard = g.Origin.Shard
		}
	}
	if len(found) == 0 {
		return nil, nil
	}
	return slices.MaxFunc(found, (*ReplacedReplica).Compare), nil
}

// hasSpareOf reports whether the node still has the shard that a failover has rebuilt a group from.
func (rc *Reconciler) hasSpareOf(g catalog.Group) bool {
	if g.Origin == nil {
		return false
	}
	_, has := rc.ledger().SpareOf(g.Origin.Shard)
	return has
}

// inspect returns the position of a stopped replica. rc.unopened is held.
func (rc *Reconciler) inspect(group, dir string, r datadir.ReplicaID) (*ReplacedReplica, error) {
	c := &ReplacedReplica{Replica: r.Replica}
	var err error
	if rc.Replicas.Logs().HasData(r.Shard, r.Replica) {
		if c.LastIndex, c.LastTerm, err = rc.Replicas.Logs().LogEnd(r.Shard, r.Replica); err != nil {
			return nil, err
		}
	}
	c.Term = cmp.Or(c.LastTerm, keptTerm(dir, r))
	part, err := rc.Replicas.OpenOffline(rc.Self.Ctx, group, dir, nil)
	if err != nil {
		return nil, err
	}
	at := part.Position()
	c.Revision, c.Applied = at.Revision, at.Index
	return c, part.Close()
}

// applyTail returns nil only if the state in dir has durably executed all of its log. After a crash
// the state can be far behind.
func (rc *Reconciler) applyTail(ctx context.Context, r datadir.ReplicaID, dir string) error {
	last, _, err := rc.Replicas.Logs().LogEnd(r.Shard, r.Replica)
	if err != nil {
		return err
	}
	return rc.applyUpTo(ctx, r, dir, last)
}

// errCannotExecute means that a state has stored the rest of its log instead.
var errCannotExecute = errors.New("this program can't execute")

func (rc *Reconciler) applyUpTo(ctx context.Context, r datadir.ReplicaID, dir string, last uint64) (err error) {
	part, err := rc.Replicas.OpenOffline(ctx, datadir.ReplicaName(r.Shard, r.Replica), dir, nil)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, part.Close()) }()
	if part.Position().Index < last {
		if err := part.Flush(); err != nil {
			return err // it failed while it opened, so nothing would end a failed Apply
		}
		tailErr := rc.Replicas.ApplyTail(ctx, part, r)
		flushErr := part.Flush()
		if flushErr != nil && errors.Is(tailErr, txlog.ErrCompacted) {
			return flushErr // alone, because a caller may excuse a compacted log
		}
		if err := errors.Join(tailErr, flushErr); err != nil {
			return err
		}
	}
	// A state that has halted or diverged takes further entries without executing them.
	if f := part.Fault(); f != nil {
		return fmt.Errorf("%w entry %d: %s", errCannotExecute, f.Index, f.Reason)
	}
	v, err := part.View()
	if err == nil {
		v.Close()
	}
	return err
}
