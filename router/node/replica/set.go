package replica

import (
	"time"

	"lockstep/engine/store"
	"lockstep/router"
	"lockstep/router/node/catalog"
	"lockstep/router/node/process"
	"lockstep/txlog"
)

// Logs returns the host of this node's logs. It is nil until they are open.
func (rs *Set) Logs() *txlog.Host { return rs.host }

// BlockCache returns the cache that all stores of this node share.
func (rs *Set) BlockCache() *store.Cache { return rs.cache }

// SetSystem makes a replica of the system group the one that this node reads the catalog from.
func (rs *Set) SetSystem(c *Replica) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.Catalog.Attach(&catalog.Source{Executor: c, Shard: c.Shard, State: c.State, Log: c.Log})
	rs.system, rs.copies[catalog.SystemGroup] = c, c
}

// SetWitnesses notes the witnesses that run on this node, by group.
func (rs *Set) SetWitnesses(running map[string]*txlog.Group) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.witnesses = running
}

// Remove takes a replica out of the set, so that its requests go to other nodes.
func (rs *Set) Remove(c *Replica) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.removeLocked(c)
}

// Lookup finds a group. The system group is not for clients.
func (rs *Set) Lookup(name string) (router.Group, bool) {
	if name == catalog.SystemGroup {
		return nil, false
	}
	if c := rs.Serving(name); c != nil {
		return c, true
	}
	if _, ok := rs.Catalog.Current().Group(name); ok {
		return nil, true
	}
	return nil, false
}

// Serving is this node's copy of a group; nil where it has none, or one that has not got
// what the group had before.
func (rs *Set) Serving(name string) *Replica {
	if c := rs.Get(name); c != nil && c.CaughtUp() && !process.Closed(c.State.Closed()) { // a replica that is taken out of its group closes by itself
		return c
	}
	return nil
}

func (rs *Set) All() []*Replica {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	out := make([]*Replica, 0, len(rs.copies))
	for _, c := range rs.copies {
		out = append(out, c)
	}
	return out
}

func (rs *Set) Get(name string) *Replica {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	return rs.copies[name]
}

// Add gives a copy that was started its place, unless it was condemned
// meanwhile: what it has not applied yet may hold a verdict.
func (rs *Set) Add(c *Replica, replica uint64) bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if rs.mustNotOpenLocked(c.Group, c.Shard, replica) {
		return false
	}
	rs.copies[c.Group] = c
	rs.serving.Store(int32(len(rs.copies)))
	return true
}

// removeLocked takes a copy off the list. n.mu is held.
func (rs *Set) removeLocked(c *Replica) {
	if rs.copies[c.Group] == c {
		delete(rs.copies, c.Group)
		rs.serving.Store(int32(len(rs.copies)))
	}
}

// groups is how many groups share this node's memory, beside the system group.
func (rs *Set) groups() int { return max(int(rs.serving.Load())-1, 1) }

// FlushLoop has every copy flush what it applied before that is too much.
func (rs *Set) FlushLoop() {
	tick := time.NewTicker(flushLook)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			for _, c := range rs.All() {
				c.State.FlushWhenDue()
			}
		case <-rs.Self.Ctx.Done():
			return
		}
	}
}

func (rs *Set) System() *Replica {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	return rs.system
}

// Witnesses are the replicas that are witnesses here, by group.
func (rs *Set) Witnesses() map[string]uint64 {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	out := make(map[string]uint64, len(rs.witnesses))
	for group, w := range rs.witnesses {
		out[group] = w.Replica()
	}
	return out
}

func (rs *Set) WitnessRuns(_ *catalog.Catalog, p catalog.Replica) bool {
	return rs.Witnesses()[p.Group] == p.ID
}
