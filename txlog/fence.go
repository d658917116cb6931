package txlog

import (
	"maps"
	"slices"

	"github.com/lni/dragonboat/v4/raftpb"
)

// Fence cuts off the groups for which closed returns true, including those that start later. Nil
// ends that. closed must be a pure function.
//
// A fenced replica sends and receives no messages, and knows no leader, even if it is the only voter.
// So it accepts no proposals and confirms no reads. Its log and state can still be read.
func (h *Host) Fence(closed func(shard uint64) bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if closed == nil {
		h.fence.Store(nil)
	} else {
		h.fence.Store(&closed)
	}
	for shard, g := range h.groups {
		g.leaders.hide(h.fenced(shard))
	}
}

// Shards returns the groups that run on this host.
func (h *Host) Shards() []uint64 {
	h.mu.RLock()
	defer h.mu.RUnlock()
	return slices.Sorted(maps.Keys(h.groups))
}

func (h *Host) fenced(shard uint64) bool {
	closed := h.fence.Load()
	return closed != nil && (*closed)(shard)
}

// dropFenced removes the messages of fenced groups.
func (h *Host) dropFenced(messages []raftpb.Message) []raftpb.Message {
	if h.fence.Load() == nil {
		return messages
	}
	return slices.DeleteFunc(messages, func(m raftpb.Message) bool { return h.fenced(m.ShardID) })
}
