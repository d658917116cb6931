package txlog

import (
	"errors"
	"maps"
	"sync"

	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/raftio"
)

var errUnknownReplica = errors.New("no node is known for this replica")

// registry knows the node of each replica. It returns targets, not addresses. The address is looked
// up when the node is dialled, so it may change while the group runs.
type registry struct {
	mu      sync.RWMutex
	nodes   map[replicaKey]NodeID
	targets map[NodeID]string // saves formatting a target for every message

	// voters has the voters with data by group and replica, as the replicas on this host have applied them.
	voters map[uint64]map[uint64]string
	// rest has the other replicas of those groups. Its maps are replaced, never changed.
	rest map[uint64]map[uint64]NodeID
	// voting has the nodes of voters.
	voting map[NodeID]bool
	// removed has the former members. A late message of one adds it to nodes again.
	removed map[replicaKey]bool
}

type replicaKey struct{ shard, replica uint64 }

var _ raftio.INodeRegistry = (*registry)(nil)

func newRegistry() *registry {
	return &registry{nodes: map[replicaKey]NodeID{}, targets: map[NodeID]string{}, removed: map[replicaKey]bool{}}
}

// Create makes the registry its own factory.
func (r *registry) Create(string, uint64, config.TargetValidator) (raftio.INodeRegistry, error) {
	return r, nil
}

func (r *registry) Close() error { return nil }

// Add is called for members of a group and for senders of messages. A replica never moves to
// another node, so a known one isn't changed.
func (r *registry) Add(shard, replica uint64, target string) {
	if _, known := r.node(shard, replica); known {
		return
	}
	node, ok := parseTarget(target)
	if !ok {
		return
	}
	key := replicaKey{shard, replica}
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, known := r.nodes[key]; !known {
		r.nodes[key], r.targets[node] = node, node.target()
	}
}

func (r *registry) Remove(shard, replica uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.nodes, replicaKey{shard, replica})
	r.removed[replicaKey{shard, replica}] = true
}

func (r *registry) RemoveShard(shard uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for key := range r.nodes {
		if key.shard == shard {
			delete(r.nodes, key)
		}
	}
	maps.DeleteFunc(r.removed, func(key replicaKey, _ bool) bool { return key.shard == shard })
}

// Resolve returns the target twice: as the address, and as the key by which connections are shared.
// All groups share one connection per peer, so that one frame has the heartbeats of many groups.
func (r *registry) Resolve(shard, replica uint64) (string, string, error) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	node, ok := r.nodes[replicaKey{shard, replica}]
	if !ok {
		return "", "", errUnknownReplica
	}
	target := r.targets[node]
	return target, target, nil
}

func (r *registry) node(shard, replica uint64) (NodeID, bool) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	node, ok := r.nodes[replicaKey{shard, replica}]
	return node, ok
}

// replica returns a group's replica on a node. If there were several, it is the one with the
// highest id, because ids only grow.
func (r *registry) replica(shard uint64, node NodeID) (uint64, bool) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	found := uint64(0)
	for key, n := range r.nodes {
		if key.shard == shard && n == node {
			found = max(found, key.replica)
		}
	}
	return found, found != 0
}

func (r *registry) setVoters(voters map[uint64]map[uint64]string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.voters, r.rest = voters, map[uint64]map[uint64]NodeID{}
	r.voting = map[NodeID]bool{}
	for _, targets := range voters {
		for _, target := range targets {
			node, _ := parseTarget(target)
			r.voting[node] = true
		}
	}
	for key, node := range r.nodes {
		if _, voter := voters[key.shard][key.replica]; voter || len(voters[key.shard]) == 0 || r.removed[key] {
			continue
		}
		if r.rest[key.shard] == nil {
			r.rest[key.shard] = map[uint64]NodeID{}
		}
		r.rest[key.shard][key.replica] = node
	}
}

// hasVote reports whether a node may have a voter with data in a group of this host.
func (r *registry) hasVote(node NodeID) bool {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.voting[node] || len(r.voting) == 0
}

// others returns a group's replicas without a vote, and its witnesses. The registry can't tell them apart.
func (r *registry) others(shard uint64) map[uint64]NodeID {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.rest[shard]
}

// replicas returns the known members of a group.
func (r *registry) replicas(shard uint64) (found []uint64) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	for key := range r.nodes {
		if key.shard == shard && !r.removed[key] {
			found = append(found, key.replica)
		}
	}
	return found
}

// withOneVoter returns the groups that have one voter with data, and other replicas.
func (r *registry) withOneVoter() (shards []uint64) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	for shard := range r.rest {
		if len(r.voters[shard]) == 1 {
			shards = append(shards, shard)
		}
	}
	return shards
}

// voter reports whether a replica is a voter with data, and whether its group's voters are known.
func (r *registry) voter(key replicaKey) (voter, known bool) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	_, voter = r.voters[key.shard][key.replica]
	return voter, len(r.voters[key.shard]) > 0
}

// votes reports whether a replica with data must be taken for a voter.
func (r *registry) votes(key replicaKey) bool {
	voter, known := r.voter(key)
	return voter || !known
}

// rank returns a replica's position among those of its group that can lead, in ascending order, not
// counting the replica without.
func (r *registry) rank(shard, replica, without uint64) uint64 {
	r.mu.RLock()
	defer r.mu.RUnlock()
	before := uint64(0)
	for voter := range r.voters[shard] {
		if voter < replica && voter != without {
			before++
		}
	}
	return before
}
