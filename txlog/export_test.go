package txlog

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/cockroachdb/pebble"
	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/raftpb"
)

// KeepOn replaces the file system of a host.
func KeepOn(c *Config, fs config.IFS) { c.fs = fs }

// AsBefore makes a host create its files as earlier versions did.
func AsBefore(c *Config) { c.workers = formerStepWorkers }

// LargeFrom sets the size from which on an entry is large.
func LargeFrom(c *Config, size int) { c.largeBytes = size }

// Votes reports whether a replica takes itself for a voter.
func Votes(g *Group) bool { return g.votes() }

// ExpireRetentions has the effect of retainTime passing.
func ExpireRetentions(g *Group) {
	g.compactor.mu.Lock()
	defer g.compactor.mu.Unlock()
	g.compactor.retained = nil
}

// Retains reports whether a replica keeps its log from an entry on for another replica.
func Retains(g *Group, from uint64) bool {
	g.compactor.mu.Lock()
	defer g.compactor.mu.Unlock()
	return slices.ContainsFunc(g.compactor.retained, func(r retention) bool { return r.from <= from })
}

// PauseEnds returns the channel that ends the pause of a new link of a host. The link sends nothing.
func PauseEnds(h *Host) (<-chan struct{}, error) {
	l, err := h.transport.GetConnection(h.transport.ctx, NodeID(0xbad).target())
	if err != nil {
		return nil, err
	}
	return l.(*link).gathering.asked, nil
}

// KnownFollowers counts a host's notes about replicas on other hosts.
func KnownFollowers(h *Host) int {
	h.withheld.mu.Lock()
	defer h.withheld.mu.Unlock()
	return len(h.withheld.copies) + len(h.withheld.gotState)
}

// AsIfMadeOn changes a directory as if it had been made under another host name.
func AsIfMadeOn(dir, name string) error {
	status, _ := readStatus(diskFS(), dir)
	err := os.Rename(filepath.Join(dir, status.Hostname), filepath.Join(dir, name))
	status.Hostname = name
	return errors.Join(err, os.WriteFile(filepath.Join(dir, statusFile), withStatusSum(raftpb.MustMarshal(&status)), 0o600))
}

// ReadRound returns after how long a read is first repeated.
func ReadRound(g *Group) time.Duration { return g.host.readRound() }

// LoseHeldCommit makes a replica forget the commit index that is not on disk, as a kill would.
func LoseHeldCommit(g *Group) {
	s := g.host.store
	s.mu.Lock()
	defer s.mu.Unlock()
	s.of(replicaKey{g.id, g.replica}).held = raftpb.State{}
}

// LoseEntries removes all of a replica's entries behind the library's back.
func LoseEntries(h *Host, shard, replica uint64) error {
	return h.store.RemoveEntriesTo(shard, replica, 1<<40)
}

// AppendInDoubt adds an entry to a stopped replica's log, like one whose commit it has not heard of.
func AppendInDoubt(h *Host, shard, replica uint64) (index uint64, err error) {
	_, state, err := h.headOf(replicaKey{shard, replica})
	if err != nil {
		return 0, err
	}
	last, _, err := h.LogEnd(shard, replica)
	if err != nil {
		return 0, err
	}
	entries := []raftpb.Entry{{Index: last + 1, Term: state.Term, Cmd: []byte("in doubt")}}
	return last + 1, h.store.ILogDB.SaveRaftState([]raftpb.Update{{ShardID: shard, ReplicaID: replica, State: state, EntriesToSave: entries}}, h.store.own)
}

// RecordSnapshot records a snapshot as the library does for one of its own, or for one that it has received.
func RecordSnapshot(h *Host, shard, replica, index uint64, received bool) error {
	updates := []raftpb.Update{{ShardID: shard, ReplicaID: replica, Snapshot: raftpb.Snapshot{Index: index, Term: 1}}}
	if received {
		return h.store.ILogDB.SaveRaftState(updates, h.store.own)
	}
	return h.store.SaveSnapshots(updates)
}

// PebbleOf returns the database of a host's log.
func PebbleOf(h *Host) (*pebble.DB, error) { return h.store.large().pebble() }

// StoreFolder returns the folder with a host's store, large entries and snapshots.
func StoreFolder(h *Host) string { return h.store.large().dir }

// InterruptWipe does only the first write of RemoveData, as far as it matters: the store forgets the replica.
func InterruptWipe(h *Host, shard, replica uint64) error {
	db, err := PebbleOf(h)
	if err != nil {
		return err
	}
	return db.Delete(storeKey("\x06\x06\x00\x00", replicaKey{shard, replica}), pebble.Sync)
}

// Retain makes a replica keep its log from an entry on, as for one that it sends the state.
func Retain(g *Group, from uint64) { g.compactor.retain(from, retainTime) }

// BlockRemovalOfStates acts like a replica that is starting.
func BlockRemovalOfStates(h *Host) (release func()) {
	h.listingSnapshots.RLock()
	return h.listingSnapshots.RUnlock
}
