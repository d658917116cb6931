package replica

import (
	"lockstep/engine/store"
	"lockstep/router"
	"lockstep/router/node/catalog"
	"lockstep/router/node/process"
	"lockstep/txlog"
)

// Get returns the open replica of a group, or nil.
func (rs *Set) Get(name string) *Replica {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	return rs.replicas[name]
}

// Serving returns this node's replica of a group, or nil if it has none that has caught up and stays.
func (rs *Set) Serving(name string) *Replica {
	if c := rs.Get(name); c != nil && c.CaughtUp() && c.retiring.Load() == 0 && !process.Closed(c.State.Closed()) { // a removed replica closes by itself
		return c
	}
	return nil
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

// All returns the open replicas in any order, including that of the system group.
func (rs *Set) All() []*Replica {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	out := make([]*Replica, 0, len(rs.replicas))
	for _, c := range rs.replicas {
		out = append(out, c)
	}
	return out
}

// Add adds a started replica to the set. It returns false if the replica has diverged meanwhile,
// which it can find out while it replays its log.
func (rs *Set) Add(c *Replica, replica uint64) bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if rs.mustNotOpenLocked(c.Group, c.Shard, replica) {
		return false
	}
	rs.replicas[c.Group] = c
	rs.serving.Store(int32(len(rs.replicas)))
	return true
}

// Remove takes a replica out of the set, so that its requests go to other nodes.
func (rs *Set) Remove(c *Replica) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.removeLocked(c)
}

func (rs *Set) removeLocked(c *Replica) {
	if rs.replicas[c.Group] == c {
		delete(rs.replicas, c.Group)
		rs.served[c.Shard] = c.CaughtUp() && c.followed.Load()
		rs.serving.Store(int32(len(rs.replicas)))
	}
}

// System returns the replica of the system group, or nil before SetSystem.
func (rs *Set) System() *Replica {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	return rs.system
}

// SetSystem makes a replica of the system group the one that this node reads the catalog from.
func (rs *Set) SetSystem(c *Replica) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.Catalog.Attach(&catalog.Source{Executor: c, Shard: c.Shard, State: c.State, Log: c.Log})
	rs.system, rs.replicas[catalog.SystemGroup] = c, c
}

// Witnesses returns the replica ids of this node's witnesses, by group.
func (rs *Set) Witnesses() map[string]uint64 {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	out := make(map[string]uint64, len(rs.witnesses))
	for group, w := range rs.witnesses {
		out[group] = w.Replica()
	}
	return out
}

// WitnessRuns reports whether this witness runs on this node.
func (rs *Set) WitnessRuns(p catalog.Replica) bool {
	return rs.Witnesses()[p.Group] == p.ID
}

// SetWitnesses notes the witnesses that run on this node, by group.
func (rs *Set) SetWitnesses(running map[string]*txlog.Group) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.witnesses = running
}

// Logs returns the host of this node's logs. It is nil until they are open.
func (rs *Set) Logs() *txlog.Host { return rs.host }

// BlockCache returns the cache that all stores of this node share.
func (rs *Set) BlockCache() *store.Cache { return rs.cache }
