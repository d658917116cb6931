package reconcile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/txlog"
	"lockstep/txlog/system"
)

// maxSamples limits the copies of a shard that stay after a majority's verdict. A bad build or disk makes each
// successor differ too, although it has executed only the group's log.
const maxSamples = 3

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
	// Redundant means that it differed, but has nothing of its own or is beyond maxSamples.
	Redundant bool `json:"redundant,omitempty"`
	// Dropped means that its deletion has begun.
	Dropped bool `json:"dropped,omitempty"`
	// Dir is the folder with the state of Replica. It is empty if there is nothing to keep, as for a
	// witness or a dropped copy.
	Dir     string `json:"-"`
	Replica uint64 `json:"-"`
	// Earlier is the shard's previous replica, if that is set aside too. It has more if this one never caught up.
	Earlier *LostCopy `json:"-"`
}

// ID names the data for operators.
func (l LostCopy) ID() string {
	if l.Single {
		return datadir.ReplicaName(l.Shard, l.Data)
	}
	return strconv.FormatUint(l.Shard, 10)
}

// isQuarantined reports whether the data is beside its evidence. No recovery looks for a source there.
func (l LostCopy) isQuarantined() bool { return l.Differed && !l.Aside && !catalog.IsSystem(l.Shard) }

func (l LostCopy) covers(r datadir.ReplicaID) bool {
	return l.Shard == r.Shard && (!l.Single || l.Data == r.Replica)
}

// inPlace returns the replicas that are neither wiped nor set aside. A lost one may have only its log left.
func (rc *Reconciler) inPlace() ([]datadir.ReplicaID, error) {
	found, err := rc.Dir.Replicas()
	for _, l := range rc.shardList().Lost {
		r := datadir.ReplicaID{Shard: l.Shard, Replica: l.Data}
		if l.Data == 0 || l.Dropped || l.isQuarantined() || slices.Contains(found, r) {
			continue
		}
		if rc.hasOnlyItsLog(r) {
			found = append(found, r)
		}
	}
	return found, cmp.Or(err, rc.Self.Ctx.Err()) // a stopping node finds no logs
}

func (rc *Reconciler) hasOnlyItsLog(r datadir.ReplicaID) bool {
	return !exists(rc.asideDir(r)) && rc.Replicas.Logs().HasData(r.Shard, r.Replica)
}

// exists takes a folder that can't be read for one that has data.
func exists(path string) bool {
	_, err := os.Stat(path)
	return !errors.Is(err, os.ErrNotExist)
}

// isLostFolder reports whether the named replica belongs into the folder aside, as lost data.
func (rc *Reconciler) isLostFolder(name string) bool {
	return slices.ContainsFunc(rc.shardList().Lost, func(l LostCopy) bool {
		return !l.isQuarantined() && (name == l.ID() || strings.HasPrefix(name, l.ID()+"-"))
	})
}

// isQuarantined reports whether a replica has diverged, and its data is not discarded yet.
func (rc *Reconciler) isQuarantined(r datadir.ReplicaID) bool {
	return slices.ContainsFunc(rc.shardList().Lost, func(l LostCopy) bool { return l.isQuarantined() && l.covers(r) })
}

// listDiverged adds a replica to the lost ones if it has diverged. It returns the evidence, unless nothing is left to do.
func (rc *Reconciler) listDiverged(r datadir.ReplicaID) (*datadir.Evidence, error) {
	if !rc.Replicas.Diverged(r) || catalog.IsSystem(r.Shard) || !rc.Dir.Has(r.Shard, r.Replica) && (rc.isQuarantined(r) || !exists(rc.Dir.QuarantineDir(r))) {
		return nil, nil
	}
	all, err := rc.Dir.Evidence()
	i := slices.IndexFunc(all, func(e *datadir.Evidence) bool { return e.Shard == r.Shard && e.Replica == r.Replica })
	if i < 0 {
		return nil, cmp.Or(err, errors.New("the evidence against a copy is not written yet"))
	}
	e := all[i]
	l := LostCopy{Group: e.Group, Shard: r.Shard, Data: r.Replica, Single: true, Differed: true, Equal: e.EqualRevision, Redundant: e.HasNothingOfItsOwn()}
	if rc.isQuarantined(r) {
		return e, nil
	}
	return e, rc.changeShards(func(list *shardList) {
		list.forget(l)
		samples := slices.DeleteFunc(slices.Clone(list.Lost), func(o LostCopy) bool { return o.Shard != l.Shard || !o.isQuarantined() || o.Redundant })
		l.Redundant = l.Redundant || len(samples) >= maxSamples && !e.Outvoted && !e.Chosen
		list.Lost = append(list.Lost, l)
	})
}

// quarantine takes a diverged replica's data out of its place, as package replica does when it replaces the
// replica. rc.unopened is held.
func (rc *Reconciler) quarantine(ctx context.Context, r datadir.ReplicaID) error {
	e, err := rc.listDiverged(r)
	if e == nil || err != nil {
		return err
	}
	if e.Outvoted && rc.Replicas.Logs().HasData(r.Shard, r.Replica) { // the rest of its log may exist nowhere else
		if err := rc.applyTailInPlace(ctx, r); err != nil && !errors.Is(err, txlog.ErrCompacted) {
			return err
		}
	}
	return rc.Dir.Quarantine(e)
}

// setLostAside moves the state of a lost copy aside without reading it, so that no fault in the state or
// the log holds up the node. It reports whether the replica is such a copy, and may have data.
func (rc *Reconciler) setLostAside(r datadir.ReplicaID) (isAside bool, err error) {
	if !rc.isLostFolder(datadir.ReplicaName(r.Shard, r.Replica)) {
		return false, nil
	}
	if rc.Self.Halted("set aside " + datadir.ReplicaName(r.Shard, r.Replica)) {
		return false, errors.New("halted")
	}
	if err := rc.Dir.SetAside(r); err != nil {
		return false, err
	}
	hasData := func(l LostCopy) bool { return l.Shard == r.Shard && l.Data == r.Replica && !l.isQuarantined() }
	if slices.ContainsFunc(rc.shardList().Lost, hasData) && rc.Replicas.Logs().HasData(r.Shard, r.Replica) {
		// Its state may be gone, and its log may still have every transaction.
		if err := os.MkdirAll(rc.asideDir(r), 0o750); err != nil {
			return false, err
		}
		return true, errors.Join(system.SyncDir(filepath.Dir(rc.asideDir(r))), system.SyncDir(rc.Dir.Path))
	}
	aside, err := rc.Dir.Aside(r.Shard)
	return slices.Contains(aside, r), err
}

// CompleteLost applies the rest of a lost copy's log to its state, and then deletes the log. After any
// error the log stays, because it may have acknowledged transactions that exist nowhere else. The caller
// has the only access to the copy's folder.
func (rc *Reconciler) CompleteLost(ctx context.Context, l LostCopy) error {
	if slices.ContainsFunc(rc.shardList().Lost, func(now LostCopy) bool { return now.ID() == l.ID() && now.Dropped }) {
		return errors.New("it is partly deleted: discard it again")
	}
	r := datadir.ReplicaID{Shard: l.Shard, Replica: l.Replica}
	if l.isQuarantined() || !rc.Replicas.Logs().HasData(r.Shard, r.Replica) { // the rest of that log is the group's
		return rc.Self.Ctx.Err() // a stopping node finds no logs
	}
	if err := rc.applyTail(ctx, r, l.Dir); err != nil {
		return err
	}
	return rc.removeLog(ctx, r)
}

// LostCopies returns the lost data that is set aside. complete means that no more will come of the
// recoveries in the catalog, and of the failovers up to an era.
func (rc *Reconciler) LostCopies(era uint64) (found []LostCopy, complete bool, err error) {
	cat := rc.Catalog.Current()
	complete = rc.listed.Load() >= cat.Breaks()
	list := rc.shardList()
	complete = complete && (list.Era >= era || len(list.Groups) == 0)
	if len(list.Lost) == 0 {
		return nil, complete, nil
	}
	inPlace, err := rc.inPlace()
	if err != nil {
		return nil, false, err
	}
	aside, err := rc.Dir.AllAside()
	if err != nil {
		return nil, false, err
	}
	for _, l := range list.Lost {
		moves := func(r datadir.ReplicaID) bool {
			return l.covers(r) && (rc.Dir.Has(r.Shard, r.Replica) || !l.isQuarantined() && rc.hasOnlyItsLog(r))
		}
		isSeed := func(r datadir.ReplicaID) bool { return rc.Replicas.IsSeed(cat, r) }
		if slices.ContainsFunc(inPlace, moves) || slices.ContainsFunc(aside[l.Shard], isSeed) {
			// Some are still in use: a loser may vote, and a later catalog may have the shard again.
			complete = complete && (l.Differed || cat.GroupOf(l.Shard) != "" && !l.Single)
			continue
		}
		if l.isQuarantined() && !l.Dropped {
			if dir := rc.Dir.QuarantineDir(datadir.ReplicaID{Shard: l.Shard, Replica: l.Data}); exists(dir) {
				l.Dir, l.Replica = dir, l.Data
			}
		}
		for _, r := range list.asideOf(l, aside[l.Shard]) {
			if l.Dropped {
				break
			}
			if l.Dir != "" {
				l.Earlier = new(l)
			}
			l.Dir, l.Replica = rc.asideDir(r), r.Replica
		}
		found = append(found, l)
	}
	return found, complete, nil
}

// DropLost is DropCopy for a whole shard.
func (rc *Reconciler) DropLost(ctx context.Context, shard uint64) error {
	return rc.DropCopy(ctx, LostCopy{Shard: shard})
}

// DropCopy deletes the log and the state of lost data, and then forgets it. It records its intent
// first, so that what a crash leaves is never taken for a complete copy.
func (rc *Reconciler) DropCopy(ctx context.Context, l LostCopy) error {
	aside, err := rc.Dir.Aside(l.Shard)
	if err != nil {
		return fmt.Errorf("delete set-aside data: %w", err)
	}
	err = rc.changeShards(func(list *shardList) {
		aside = list.asideOf(l, aside)
		if i := list.find(l); i >= 0 {
			list.Lost[i].Dropped = true
		}
	})
	if err != nil {
		return err
	}
	for _, r := range aside { // the log goes first, because only the folder names it
		if rc.Replicas.Logs().HasData(r.Shard, r.Replica) {
			err = rc.removeLog(ctx, r)
		}
		if err := cmp.Or(err, rc.Self.Ctx.Err()); err != nil { // a stopping node finds no logs
			return fmt.Errorf("delete the log of set-aside data: %w", err)
		}
	}
	if rc.Self.Halted("discard " + l.ID()) {
		return errors.New("halted")
	}
	if err = rc.wipeAside(aside); l.isQuarantined() {
		err = system.RemoveAll(rc.Dir.QuarantineDir(datadir.ReplicaID{Shard: l.Shard, Replica: l.Data}))
	}
	if err != nil {
		return fmt.Errorf("delete set-aside data: %w", err)
	}
	return rc.changeShards(func(list *shardList) { list.forget(l) })
}

func (rc *Reconciler) asideDir(r datadir.ReplicaID) string {
	return filepath.Join(rc.Dir.Path, datadir.AsideDir, datadir.ReplicaName(r.Shard, r.Replica))
}
