package txlog

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"
)

// DropMargin is how many entries a log must have after the index that is given to DropThrough. The
// cut is where the next file of large entries begins, and a snapshot must follow it.
const DropMargin = largeFileIndexes + 1

// DropThrough syncs the state, and durably drops this replica's entries up to and including index,
// however few there are. Up to 63 later ones go too. Their bytes stay on disk until Host.Scrub.
//
// It waits until the replica has applied DropMargin entries after index. A leader also waits for a
// replica that is catching up from those entries, which would otherwise be sent the state again. If
// ctx ends, the error says what was missing, and another call continues.
func (g *Group) DropThrough(ctx context.Context, index uint64) error {
	if g.witness {
		return nil // it has only indexes, terms and members, and the library can't shorten its log
	}
	last := min(index, math.MaxUint64-largeFileIndexes) // the cut must not overflow to 0
	d := dropping{Group: g, cut: last - last%largeFileIndexes + largeFileIndexes}
	for wait := g.host.ticks(1); ; wait = min(2*wait, dropRetry) {
		missing, err := d.step(ctx)
		if err == nil && missing == "" {
			return nil
		}
		if err == nil && !g.pause(ctx, nil, wait) {
			err = fmt.Errorf("%s: %w", missing, ended(ctx))
		}
		if err != nil {
			return fmt.Errorf("txlog: dropping the entries of group %d through %d: %w", g.id, index, err)
		}
	}
}

// dropRetry is the longest pause between two steps of DropThrough.
const dropRetry = time.Second

// dropping is one call of DropThrough.
type dropping struct {
	*Group
	cut     uint64 // the first entry that stays on disk
	applied uint64 // at the last step
}

// step does what can be done now. It returns what is still missing, or nothing if the entries are gone.
func (d *dropping) step(ctx context.Context) (missing string, err error) {
	user := d.user.Load()
	log, err := d.host.nh.GetLogReader(d.id)
	if user == nil || err != nil || closed(d.stopping) {
		return "", ErrClosed
	}
	requests, err := snapshotRequestsOf(*user)
	if err != nil {
		return "", err
	}
	var snapshot raftpb.Snapshot
	err = d.host.withLog(func(*logStore) error {
		snapshot = log.Snapshot()
		if snapshot.Index == 0 {
			return nil
		}
		return snapshot.Unref()
	})
	if err != nil {
		return "", err
	}
	first, last := log.GetRange()
	switch {
	case last < d.cut:
		return fmt.Sprintf("the log ends at entry %d, and must go beyond %d", last, d.cut), nil
	case first <= d.cut && d.neededByOthers():
		return "another replica is still catching up from them", nil
	case snapshot.Index < d.cut:
		if err := d.syncState(ctx, requests); err != nil {
			return "", err
		}
		return fmt.Sprintf("the state has not been synced beyond entry %d", d.cut), nil
	case first <= d.cut:
		requests.compactTo(d.cut)
		return "Raft still uses them", nil
	}
	err = d.host.changeLog(d.id, func(s *logStore) error {
		key := replicaKey{d.id, d.replica}
		if !s.large().isLoaded(key, &snapshot) {
			missing = "a state that was received is still being loaded"
			return nil
		}
		return s.large().dropBefore(key, d.cut)
	})
	return missing, err
}

// neededByOthers reports whether a leader keeps the entries for a replica that still lacks some.
func (d *dropping) neededByOthers() bool {
	at := d.leaders.current()
	if !at.Self || !d.compactor.retains(d.cut) {
		return false
	}
	return slices.ContainsFunc(d.host.registry.replicas(d.id), func(replica uint64) bool {
		return replica != d.replica && d.host.withheld.confirmed(replicaKey{d.id, replica}, at.Term) < d.cut
	})
}

// syncState asks for a snapshot, unless the replica is busy with entries before the cut. It may also
// rest before the cut, because the state machine sees neither the library's entries nor a snapshot's index.
func (d *dropping) syncState(ctx context.Context, requests snapshotRequests) error {
	before := d.applied
	d.applied = d.machine.applied.Load()
	if d.applied != before && d.applied < d.cut {
		return nil
	}
	// A state that Raft has refused may occupy the folder that the snapshot needs.
	err := d.host.withLog(func(s *logStore) error {
		return d.host.unlessListing(func() error { return s.large().removeUnusedStates(replicaKey{d.id, d.replica}) })
	})
	if errors.Is(err, ErrClosed) {
		return err
	}
	d.compactor.flush()
	requests.allowAgain()
	if d.compactor.compact(ctx, d.cut) {
		return nil // Scrub reports a state that can't be removed
	}
	return err
}
