package txlog

import (
	"slices"
	"sync"

	"github.com/lni/dragonboat/v4"
)

// knownVoters caches the members that a replica knows from its own log.
type knownVoters struct {
	mu      sync.Mutex
	changes uint64 // value of eventQueueOf.changesOf when it was read
	voters  []uint64
	version uint64
}

// KnownVoters returns the voting members with data, as this replica's log has them. It needs no
// majority, unlike Members. version is Membership.Version, 0 if the replica hasn't joined yet. If
// replicas disagree, the highest version is the latest.
func (g *Group) KnownVoters() (voters []uint64, version uint64) {
	k, changes := &g.known, g.host.events.changesOf(g.id).Load()
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.version != 0 && k.changes == changes {
		return k.voters, k.version
	}
	info := g.host.nh.GetNodeHostInfo(dragonboat.NodeHostInfoOption{SkipLogInfo: true})
	if info == nil {
		return k.voters, k.version // the host is closing
	}
	for _, s := range info.ShardInfoList {
		if s.ShardID != g.id || s.ReplicaID != g.replica || s.Pending {
			continue
		}
		voters := make([]uint64, 0, len(s.Replicas))
		for replica := range s.Replicas {
			voters = append(voters, replica)
		}
		slices.Sort(voters)
		k.voters, k.version, k.changes = voters, s.ConfigChangeIndex, changes
	}
	return k.voters, k.version
}
