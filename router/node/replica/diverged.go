package replica

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"lockstep/engine/partition"
	"lockstep/router/api"
	"lockstep/router/node/datadir"
	"lockstep/router/node/process"
	"lockstep/router/node/timing"
	"lockstep/txlog"
	"lockstep/txlog/loglimit"
)

// saveRetry is the pause between attempts to save evidence.
const saveRetry = 100 * time.Millisecond

// rebuild tracks a diverged replica of this node until it is replaced.
type rebuild struct {
	evidence *datadir.Evidence
	saved    chan struct{} // closed when the evidence is on disk
	stopped  chan struct{} // closed when its replica is stopped
}

// quarantine is called when a replica finds that it has diverged, possibly on the goroutine that
// applies entries. The replica stops serving at once and is stopped in the background. quarantine
// returns when the evidence is on disk, so that the replica is never opened again.
func (rs *Set) quarantine(c *Replica, replica uint64, f *partition.Finding) {
	e := datadir.NewEvidence(c.Group, rs.Self.Config.Name, c.Shard, replica, f)
	r := &rebuild{evidence: e, saved: make(chan struct{}), stopped: make(chan struct{})}
	// The log may not lead to this state again. On a full disk a flush would wait, and the evidence with it.
	if f.Unreadable == nil && !rs.Self.Meter.Sample().DiskLow {
		if err := c.State.Flush(); err != nil {
			rs.Self.Log.Warn("the data of a copy that differs lacks its last changes", "group", c.Group, "error", err)
		}
	}
	err := rs.Dir.SaveEvidence(e)
	if err == nil {
		close(r.saved)
	}
	rs.mu.Lock()
	rs.rebuilds[c.Group] = r
	rs.diverged[datadir.ReplicaName(c.Shard, replica)] = true
	rs.removeLocked(c) // requests go to other nodes

	rs.mu.Unlock()
	rs.Self.GoUnlessStopping(func() { // if the node is stopping, the replica stops with it
		defer close(r.stopped)
		rs.stopDiverged(c, r)
	})
	rs.timings.divergences.WithLabelValues(c.Group, f.Kind).Inc()
	loglimit.Exempt(rs.Self.Log).Error("this node's copy differs from the others; it is no longer served and will be rebuilt from a good one",
		"group", c.Group, "replica", replica, "reason", e.Reason, "evidence", rs.Dir.CheckFile(e.Shard, e.Replica, datadir.EvidenceSuffix),
		"own_running", e.Own.Running, "majority_running", e.Majority.Running, "own_content", e.Own.Content, "majority_content", e.Majority.Content)
	if err != nil {
		rs.Self.Log.Error("evidence can't be written; the copy's log is paused until it is: make room on the disk", "group", c.Group, "error", err)
		rs.retrySave(c, r)
	}
}

// retrySave tries to save the evidence until that succeeds or the replica is closed.
func (rs *Set) retrySave(c *Replica, r *rebuild) {
	tick := time.NewTicker(saveRetry)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-c.State.Closed():
			return
		}
		if rs.Dir.SaveEvidence(r.evidence) == nil {
			close(r.saved)
			return
		}
	}
}

// stopDiverged hands over leadership, ends waiting requests and stops the replica.
func (rs *Set) stopDiverged(c *Replica, r *rebuild) {
	e := r.evidence
	<-c.Started // the divergence may be found during Start
	if c.Log == nil {
		return // it could not be started
	}
	ctx, cancel := context.WithTimeout(context.Background(), timing.StopWait)
	defer cancel()
	if c.Log.IsLeader() {
		if err := rs.handOverTo(ctx, c, e.Agreed); err != nil {
			rs.Self.Log.Warn("a group was not handed over; its other copies elect a primary", "group", c.Group, "error", err)
		}
	}
	// Waiting requests go to the new primary under the same ids.
	if o := c.Orderer(); o != nil {
		if err := o.Close(ctx); err != nil {
			rs.Self.Log.Warn("some requests were not answered before the copy stopped", "group", c.Group, "error", err)
		}
	}
	select {
	case <-r.saved: // until then its log is blocked and can't be stopped
	case <-rs.Self.Ctx.Done():
		return
	}
	if e.Chosen {
		// An operator chose a minority. This replica must still vote on membership changes, or it could
		// never be replaced.
		rs.awaitRemoval(c, e)
	}
	ctx, cancel = context.WithTimeout(context.Background(), timing.StopWait)
	defer cancel()
	if err := rs.Logs().StopGroup(ctx, c.Shard); err != nil && !errors.Is(err, txlog.ErrNoGroup) && rs.Self.Ctx.Err() == nil {
		rs.Self.Log.Error("a diverged copy can't be stopped", "group", c.Group, "error", err)
	}
}

// handOverTo makes one of the given replicas the leader.
func (rs *Set) handOverTo(ctx context.Context, c *Replica, replicas []uint64) error {
	members, err := c.Log.Members(ctx)
	if err != nil {
		return err
	}
	last := errors.New("none of the copies that agree is reachable")
	for _, replica := range replicas {
		m, ok := members.Find(replica)
		if !ok || !m.Voting || m.Witness || m.Node == rs.Self.ID || !rs.Hooks.Reachable(m.Node) {
			continue
		}
		if last = c.Log.Transfer(ctx, m.Node); last == nil {
			return nil
		}
	}
	return last
}

// awaitRemoval waits until this replica is removed. It has no timeout, because the group may have no
// majority without it. A removed replica gets no more messages, so its own log may never tell.
func (rs *Set) awaitRemoval(c *Replica, e *datadir.Evidence) {
	ctx := rs.Self.Ctx
	tick := time.NewTicker(timing.Poll)
	defer tick.Stop()
	for ctx.Err() == nil && !rs.Hooks.ReportedRemoved(c) {
		asking, cancel := context.WithTimeout(ctx, timing.AskWait)
		if c.Log.IsLeader() { // the losers may elect one of themselves, and it would change no members
			_ = rs.handOverTo(asking, c, e.Agreed) // the next round tries again
		}
		members, err := c.Log.Members(asking)
		cancel()
		if _, in := members.Find(e.Replica); (err == nil && !in || errors.Is(err, txlog.ErrClosed)) && !rs.Self.Halted("learn of removal") {
			return
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
		}
	}
}

// loadEvidence finds the replicas that must not be opened after a restart.
func (rs *Set) loadEvidence() error {
	all, err := rs.Dir.Evidence()
	if err != nil {
		return err
	}
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for _, e := range all {
		rs.diverged[datadir.ReplicaName(e.Shard, e.Replica)] = true
		rs.evidence = append(rs.evidence, e)
	}
	return nil
}

// ReplaceDiverged takes the next steps to replace diverged replicas. Each step can be repeated
// after a crash.
func (rs *Set) ReplaceDiverged(ctx context.Context) error {
	rs.resume()
	var errs []error
	for group, r := range rs.allRebuilds() {
		done, err := rs.replaceOne(ctx, r)
		if err != nil {
			errs = append(errs, fmt.Errorf("rebuild the copy of group %s: %w", group, err))
		}
		if done {
			rs.mu.Lock()
			if rs.rebuilds[group] == r {
				delete(rs.rebuilds, group)
			}
			rs.evidence = append(rs.evidence, r.evidence)
			rs.mu.Unlock()
		}
	}
	return errors.Join(errs...)
}

// resume continues the rebuilds that a restart interrupted: the catalog still names a replica that
// must not be opened.
func (rs *Set) resume() {
	cat := rs.Catalog.Current()
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for _, p := range cat.AllReplicas {
		g, ok := cat.Group(p.Group)
		if p.Node != rs.Self.ID || !ok || rs.rebuilds[p.Group] != nil || !rs.diverged[datadir.ReplicaName(g.Shard, p.ID)] {
			continue
		}
		for _, e := range rs.evidence {
			if e.Shard == g.Shard && e.Replica == p.ID {
				r := &rebuild{evidence: e, saved: make(chan struct{}), stopped: make(chan struct{})}
				close(r.saved)
				close(r.stopped) // it was never started
				rs.rebuilds[p.Group] = r
			}
		}
	}
}

func (rs *Set) allRebuilds() map[string]*rebuild {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	return maps.Clone(rs.rebuilds)
}

// replaceOne is done when the catalog has a new replica id and the old data is moved aside. The new
// replica then starts like any missing one.
func (rs *Set) replaceOne(ctx context.Context, r *rebuild) (done bool, err error) {
	e := r.evidence
	if !process.Closed(r.saved) {
		return false, nil
	}
	if !e.Chosen && !process.Closed(r.stopped) || rs.Self.Halted("replace") {
		return false, nil
	}
	// A failover or a recovery numbers the group's replicas anew, so the old id may name a sound one.
	var replica uint64
	cat := rs.Catalog.Current()
	if g, ok := cat.Group(e.Group); ok && g.Shard == e.Shard {
		if replica, err = rs.Catalog.ReplaceReplica(ctx, cat, e.Group, rs.Self.ID, e.Replica); err != nil {
			return false, err
		}
	}
	if !process.Closed(r.stopped) || rs.Self.Halted("aside") {
		return false, nil
	}
	if err := rs.setAside(ctx, e); err != nil {
		return false, err
	}
	rs.Self.Log.Info("a copy that differed is replaced", "group", e.Group, "replica", e.Replica, "by", replica, "data", e.Data)
	return true, nil
}

// setAside quarantines a stopped replica's data. An outvoted one first executes the rest of its log, which
// may have been acknowledged and exists nowhere else.
func (rs *Set) setAside(ctx context.Context, e *datadir.Evidence) error {
	if e.Outvoted && rs.Dir.Has(e.Shard, e.Replica) {
		if err := rs.completeOutvoted(ctx, e); err != nil {
			return fmt.Errorf("complete the outvoted copy: %w", err)
		}
	}
	return rs.Dir.Quarantine(e)
}

// completeOutvoted lets a stopped state take the rest of its log. Each attempt keeps its progress.
func (rs *Set) completeOutvoted(ctx context.Context, e *datadir.Evidence) (err error) {
	dir := filepath.Join(rs.Dir.Path, datadir.GroupsDir, datadir.ReplicaName(e.Shard, e.Replica))
	part, err := rs.OpenOffline(ctx, e.Group, dir, nil)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, part.Close()) }()
	err = rs.ApplyTail(ctx, part, datadir.ReplicaID{Shard: e.Shard, Replica: e.Replica})
	if errors.Is(err, txlog.ErrCompacted) {
		err = nil // a snapshot has replaced the log
	}
	return errors.Join(err, part.Flush())
}

// ClearReplaced cleans up after replaced replicas. It moves data aside that a crash left in place.
// Package reconcile removes their logs.
func (rs *Set) ClearReplaced(ctx context.Context) {
	for _, e := range rs.allEvidence() {
		if rs.Rebuilding(e.Group) != nil {
			continue
		}
		if err := rs.setAside(ctx, e); err != nil {
			rs.Self.Log.Warn("a replaced copy's data is still in its place", "group", e.Group, "error", err)
			continue
		}
		c := rs.Get(e.Group)
		hasSuccessor := c != nil && c.Shard == e.Shard && c.Log.Replica() != e.Replica
		if hasSuccessor && rs.Logs().HasData(e.Shard, e.Replica) {
			rs.Dir.ForgetCompared(e.Shard, c.Log.Replica())
		}
	}
}

func (rs *Set) allEvidence() []*datadir.Evidence {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	return slices.Clone(rs.evidence)
}

// LastEvidence returns this node's newest evidence for a group, or nil.
func (rs *Set) LastEvidence(group string) *datadir.Evidence {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if r := rs.rebuilds[group]; r != nil {
		return r.evidence
	}
	var last *datadir.Evidence
	for _, e := range rs.evidence {
		if e.Group == group && (last == nil || e.Found.After(last.Found)) {
			last = e
		}
	}
	return last
}

// Divergence converts evidence for the status.
func (rs *Set) Divergence(e *datadir.Evidence) *api.Divergence {
	return &api.Divergence{
		Found: e.Found, Kind: e.Kind, Reason: e.Reason, EqualRevision: e.EqualRevision, Revision: e.Revision,
		Replica: e.Replica, Evidence: rs.Dir.CheckFile(e.Shard, e.Replica, datadir.EvidenceSuffix),
	}
}

// AllRebuilding returns the evidence against each replica that is being replaced, by group.
func (rs *Set) AllRebuilding() map[string]*datadir.Evidence {
	all := map[string]*datadir.Evidence{}
	for group, r := range rs.allRebuilds() {
		all[group] = r.evidence
	}
	return all
}

// Stopped reports whether a diverged replica has left the log or is about to. Only the loser of an
// operator's choice stays until it is removed.
func (rs *Set) Stopped(e *datadir.Evidence) bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	r := rs.rebuilds[e.Group]
	return !e.Chosen || r == nil || process.Closed(r.stopped)
}

// Diverged reports whether a replica on disk was found to differ from the majority.
func (rs *Set) Diverged(r datadir.ReplicaID) bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	return rs.diverged[datadir.ReplicaName(r.Shard, r.Replica)]
}

// ForgetEvidence drops the evidence against a replica that was wiped.
func (rs *Set) ForgetEvidence(r datadir.ReplicaID) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.evidence = slices.DeleteFunc(rs.evidence, func(e *datadir.Evidence) bool { return e.Shard == r.Shard && e.Replica == r.Replica })
}

// MustNotOpen reports whether a replica has diverged, or its predecessor has not stopped yet.
func (rs *Set) MustNotOpen(group string, shard, replica uint64) bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	return rs.mustNotOpenLocked(group, shard, replica)
}

func (rs *Set) mustNotOpenLocked(group string, shard, replica uint64) bool {
	return rs.diverged[datadir.ReplicaName(shard, replica)] || rs.rebuilds[group] != nil
}

// Rebuilding returns the evidence against a group's replica while it is being replaced, or nil.
func (rs *Set) Rebuilding(group string) *datadir.Evidence {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if r := rs.rebuilds[group]; r != nil {
		return r.evidence
	}
	return nil
}
