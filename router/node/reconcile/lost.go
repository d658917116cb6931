package reconcile

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/internal/former"
)

// LostCopy is a replica that a failover, a recovery or a verdict has given up. It may have transactions
// that the cluster lacks.
type LostCopy struct {
	Group string `json:"group"`
	Shard uint64 `json:"shard"`
	// Era is that of the failover, or 0.
	Era uint64 `json:"era"`
	// Data is the id that it had last, or 0 for a witness.
	Data uint64 `json:"data,omitempty"`
	// Single means that only the replica Data is lost. Otherwise all replicas of the shard are.
	Single bool `json:"single,omitempty"`
	// Differed means that its history or its data is not the group's. Equal is a revision at which they were equal.
	Differed bool   `json:"differed,omitempty"`
	Equal    uint64 `json:"equal,omitempty"`
	// Aside means that it had left its group before that was found, so it has no evidence.
	Aside bool `json:"aside,omitempty"`
	// Redundant means that it differed, but has nothing of its own or is one of too many.
	Redundant bool `json:"redundant,omitempty"`
	// Dropped means that its deletion has begun.
	Dropped bool `json:"dropped,omitempty"`
	// Dir is the folder with the state of Replica. It is empty if there is nothing to keep, as for a
	// witness or a dropped copy.
	Dir     string `json:"-"`
	Replica uint64 `json:"-"`
	// Reserved means that its group is or was open only to the cluster's admins.
	Reserved bool `json:"-"`
	// Labels are the last ones of its group, or nil if they are unknown.
	Labels map[string]string `json:"-"`
	// Earlier is the shard's previous replica, if that is set aside too. It has more if this one never caught up.
	Earlier *LostCopy `json:"-"`
}

// ID names the data for operators.
func (l LostCopy) ID() string { return l.Entry().ID() }

// Entry returns the copy as the ledger has it.
func (l LostCopy) Entry() former.Copy {
	row := former.Row{
		Group: l.Group, Shard: l.Shard, Era: l.Era, Data: l.Data, Equal: l.Equal,
		Single: l.Single, Differed: l.Differed, Aside: l.Aside, Redundant: l.Redundant, Dropped: l.Dropped,
	}
	return row.Copy()
}

func lostCopyOf(c former.Copy) LostCopy {
	r := c.Row()
	return LostCopy{
		Group: r.Group, Shard: r.Shard, Era: r.Era, Data: r.Data, Equal: r.Equal,
		Single: r.Single, Differed: r.Differed, Aside: r.Aside, Redundant: r.Redundant, Dropped: r.Dropped,
	}
}

// LostCopies returns the lost data that is set aside. complete means that no more will come of the
// recoveries in the catalog, and of the failovers up to an era.
func (rc *Reconciler) LostCopies(era uint64) (found []LostCopy, complete bool, err error) {
	cat := rc.Catalog.Current()
	knowsRecoveries := rc.listed.Load() >= cat.Breaks() // before the ledger is read, so that it has them
	ledger := rc.ledger()
	knowsFailovers := ledger.Version.Era >= era || len(ledger.Groups) == 0
	complete = knowsRecoveries && knowsFailovers
	listed := ledger.In(former.Lost, former.Dropping)
	if len(listed) == 0 {
		return nil, complete, nil
	}
	unwiped, err := rc.unwiped()
	if err != nil {
		return nil, false, err
	}
	// This comes before the look at aside. Otherwise a state that moves in between would be missed in both places,
	// and salvage would drop its entry as one without data.
	moving := map[string]bool{}
	for _, c := range listed {
		moving[c.ID()] = rc.isMoving(c, unwiped)
	}
	aside, err := rc.Dir.AllAside()
	if err != nil {
		return nil, false, err
	}
	isSeed := func(r datadir.ReplicaID) bool { return rc.Replicas.IsSeed(cat, r) }
	for _, c := range listed {
		if moving[c.ID()] || slices.ContainsFunc(aside[c.Of.Shard], isSeed) {
			complete = complete && mayStayInUse(cat, c)
			continue
		}
		found = append(found, rc.locate(ledger, c, aside[c.Of.Shard]))
	}
	return found, complete, nil
}

// isMoving reports whether some of a listed copy's data is still in its place.
func (rc *Reconciler) isMoving(c former.Copy, unwiped []datadir.ReplicaID) bool {
	for _, r := range unwiped {
		if !c.Covers(r) {
			continue
		}
		if exists(rc.placeDir(r)) {
			return true
		}
		if !c.IsQuarantined() && rc.hasOnlyItsLog(r) {
			return true
		}
	}
	return false
}

// mayStayInUse reports whether nobody should wait for a listed copy: a loser may vote, and a later catalog may have a shard again.
func mayStayInUse(cat *catalog.Catalog, c former.Copy) bool {
	// A node that briefly returned to its former catalog has listed the present catalog's shard as abandoned.
	isInUse := cat.GroupOf(c.Of.Shard) != "" || c.Of.Shard == cat.Shard
	shardIsBack := c.Cause == former.Abandoned && isInUse
	return c.Differed() || shardIsBack
}

// locate returns a listed copy with its folders.
func (rc *Reconciler) locate(ledger former.Ledger, c former.Copy, aside []datadir.ReplicaID) LostCopy {
	l := lostCopyOf(c)
	l.Reserved = ledger.Reserves(c.Of.Shard)
	l.Labels = ledger.Labels[c.Of.Shard]
	if c.State == former.Dropping {
		return l
	}
	if c.IsQuarantined() && exists(rc.Dir.QuarantineDir(c.Of)) {
		l.Dir = rc.Dir.QuarantineDir(c.Of)
		l.Replica = c.Of.Replica
	}
	for _, r := range aside {
		if !ledger.Owns(c, r) {
			continue
		}
		if l.Dir != "" {
			l.Earlier = new(l)
		}
		l.Dir = rc.asideDir(r)
		l.Replica = r.Replica
	}
	return l
}

// CompleteLost applies the rest of a lost copy's log to its state, and then deletes the log. After any
// error the log stays, because it may have acknowledged transactions that exist nowhere else. The caller
// has the only access to the copy's folder.
func (rc *Reconciler) CompleteLost(ctx context.Context, l LostCopy) error {
	if now, _ := rc.ledger().Listed(l.ID()); now.State == former.Dropping {
		return errors.New("it is partly deleted: discard it again")
	}
	if l.Entry().IsQuarantined() {
		return nil // the rest of that log is the group's
	}
	ro, err := rc.newRound(former.View{}, nil)
	if err != nil {
		return err
	}
	r := datadir.ReplicaID{Shard: l.Shard, Replica: l.Replica}
	return rc.advance(ctx, ro, former.Facts{Stage: former.Completing, Shard: l.Shard, Incomplete: r})
}

// RecordParting records that a listed copy may have what its group lacks after a revision.
func (rc *Reconciler) RecordParting(id string, equal uint64) error {
	return rc.changeLedger(func(l former.Ledger) former.Ledger { return l.WithParting(id, equal) })
}

// DropLost is DropCopy for a whole shard.
func (rc *Reconciler) DropLost(ctx context.Context, shard uint64) error {
	return rc.DropCopy(ctx, LostCopy{Shard: shard})
}

// DropCopy deletes the log and the state of lost data, and then forgets it. It records its intent
// first, so that what a crash leaves is never taken for a complete copy.
func (rc *Reconciler) DropCopy(ctx context.Context, l LostCopy) error {
	ro, err := rc.newRound(former.View{}, nil)
	if err != nil {
		return fmt.Errorf("delete set-aside data: %w", err)
	}
	err = rc.changeLedger(func(ledger former.Ledger) former.Ledger { return ledger.WithDropping(l.ID()) })
	if err != nil {
		return err
	}
	return rc.advance(ctx, ro, former.Facts{Stage: former.Discarding, Shard: l.Shard, Discard: l.ID()})
}
