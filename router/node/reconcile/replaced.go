package reconcile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
)

// ReplacedReplica is what a node has kept of such a copy: in its place while the node does
// not know of another replica, and aside from then on. Its log is there only before that.
type ReplacedReplica struct {
	Replica   uint64 `json:"replica"`
	Revision  uint64 `json:"revision"`
	Applied   uint64 `json:"applied"`
	LastIndex uint64 `json:"last_index"`
	LastTerm  uint64 `json:"last_term"`
}

// End is the last entry that the copy has, in its state or in its log.
func (r *ReplacedReplica) End() uint64 { return max(r.Applied, r.LastIndex) }

// Replaced is what this node has kept of a group's copy that was replaced; nil where
// there is nothing, or it can't be read.
func (rc *Reconciler) Replaced(group string) *ReplacedReplica {
	cat := rc.Catalog.Current()
	g, ok := cat.Group(group)
	p, mine := cat.Replica(group, rc.Self.ID)
	if !ok || !mine || p.Kind == catalog.KindWitness || p.Leaving {
		return nil
	}
	if !rc.unopened.TryLock() {
		return nil // the group is being rebuilt from it
	}
	defer rc.unopened.Unlock()
	var found []*ReplacedReplica
	look := func(dir string, r datadir.ReplicaID) {
		c, err := rc.lookInto(group, dir, r)
		if err != nil {
			rc.Self.Log.Warn("what is kept of a copy that was replaced can't be read", "group", group, "folder", dir, "error", err)
		}
		if err == nil && c.End() > 0 {
			found = append(found, c)
		}
	}
	if r := (datadir.ReplicaID{Shard: g.Shard, Replica: p.ID}); p.Away && rc.Replicas.Get(group) == nil && rc.Dir.Has(r.Shard, r.Replica) {
		look(filepath.Join(rc.Dir.Path, datadir.GroupsDir, datadir.ReplicaName(r.Shard, r.Replica)), r)
	}
	for _, r := range rc.Dir.Aside(g.Shard) {
		look(filepath.Join(rc.Dir.Path, datadir.AsideDir, datadir.ReplicaName(r.Shard, r.Replica)), r)
	}
	if len(found) == 0 {
		return nil
	}
	return slices.MaxFunc(found, func(a, b *ReplacedReplica) int { return cmp.Compare(a.End(), b.End()) })
}

// lookInto opens a state that no log uses, and says how far it is. n.unopened is held.
func (rc *Reconciler) lookInto(group, dir string, r datadir.ReplicaID) (*ReplacedReplica, error) {
	c := &ReplacedReplica{Replica: r.Replica}
	var err error
	if rc.Replicas.Logs().HasData(r.Shard, r.Replica) {
		if c.LastIndex, c.LastTerm, err = rc.Replicas.Logs().LogEnd(r.Shard, r.Replica); err != nil {
			return nil, err
		}
	}
	part := rc.Replicas.OfflineState(group, dir, nil)
	if _, err := part.Open(rc.Self.Ctx.Done()); err != nil {
		return nil, err
	}
	at := part.Position()
	c.Revision, c.Applied = at.Revision, at.Index
	return c, part.Close()
}

// complete has a state take in what its log has beyond it, before that log is dropped and
// the state is put aside: after a crash that may be much. n.unopened is held.
func (rc *Reconciler) complete(ctx context.Context, r datadir.ReplicaID) (err error) {
	dir := filepath.Join(rc.Dir.Path, datadir.GroupsDir, datadir.ReplicaName(r.Shard, r.Replica))
	if entries, err := os.ReadDir(dir); errors.Is(err, os.ErrNotExist) || err == nil && len(entries) == 0 {
		return nil // a witness's
	}
	last, _, err := rc.Replicas.Logs().LogEnd(r.Shard, r.Replica)
	if err != nil {
		return err
	}
	part := rc.Replicas.OfflineState(datadir.ReplicaName(r.Shard, r.Replica), dir, nil)
	if _, err := part.Open(ctx.Done()); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, part.Close()) }()
	if part.Position().Index >= last {
		return nil
	}
	return errors.Join(rc.Replicas.ApplyTail(ctx, part, r), part.Flush())
}

// takeFromAside puts data that was put aside in its place again, where a group is to be
// rebuilt from it: aside only the last copy of a group stays. The same becomes of what was
// made of a backup (restore.go).
func (rc *Reconciler) takeFromAside() error {
	cat := rc.Catalog.Current()
	for _, g := range cat.Groups {
		p, mine := cat.Replica(g.Name, rc.Self.ID)
		if !mine || g.Origin == nil || g.Origin.NodeID != rc.Self.ID || p.ID != p.FirstID || rc.Dir.Has(g.Shard, p.ID) || rc.Dir.Has(g.Origin.Shard, g.Origin.Replica) {
			continue
		}
		name, from := datadir.ReplicaName(g.Origin.Shard, g.Origin.Replica), filepath.Join(rc.Dir.Path, datadir.AsideDir)
		if _, err := os.Stat(filepath.Join(rc.Dir.Path, datadir.RestoresDir, name)); err == nil {
			from = filepath.Join(rc.Dir.Path, datadir.RestoresDir)
		}
		rc.unopened.Lock()
		err := os.Rename(filepath.Join(from, name), filepath.Join(rc.Dir.Path, datadir.GroupsDir, name))
		rc.unopened.Unlock()
		if err == nil {
			err = errors.Join(datadir.SyncDir(filepath.Join(rc.Dir.Path, datadir.GroupsDir)), datadir.SyncDir(from))
		}
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return fmt.Errorf("take the data back that group %s is to be rebuilt from: %w", g.Name, err)
		}
	}
	return nil
}
