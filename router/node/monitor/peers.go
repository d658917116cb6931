package monitor

import (
	"maps"
	"time"

	"lockstep/router/node/catalog"
	"lockstep/router/node/timing"
	"lockstep/txlog"
)

// LastReport is a peer's latest report, and when the peer was last heard.
type LastReport struct {
	Report NodeReport
	at     time.Time // the last contact; zero after a refused connection
	Heard  time.Time // the last contact; never reset
}

// PeerReport returns a peer's last report and whether it is recent.
func (mon *Monitor) PeerReport(id txlog.NodeID) (NodeReport, bool) {
	mon.mu.RLock()
	defer mon.mu.RUnlock()
	h, ok := mon.reports[id]
	return h.Report, ok && time.Since(h.at) < timing.StaleAfter
}

// LastReports returns the last report of each peer, however old it is.
func (mon *Monitor) LastReports() map[txlog.NodeID]LastReport {
	mon.mu.RLock()
	defer mon.mu.RUnlock()
	return maps.Clone(mon.reports)
}

// Reachable reports whether a peer was heard recently.
func (mon *Monitor) Reachable(id txlog.NodeID) bool {
	_, ok := mon.PeerReport(id)
	return ok
}

// AwayFor returns how long a peer has been silent, counted from the first call that found it so.
func (mon *Monitor) AwayFor(id txlog.NodeID) time.Duration {
	mon.mu.Lock()
	defer mon.mu.Unlock()
	if h, ok := mon.reports[id]; ok && time.Since(h.at) < timing.StaleAfter {
		delete(mon.missed, id)
		return 0
	}
	since, ok := mon.missed[id]
	if !ok {
		since = time.Now()
		mon.missed[id] = since
	}
	return time.Since(since)
}

// ReportedRevision returns the revision that a peer last reported for a group.
func (mon *Monitor) ReportedRevision(id txlog.NodeID, group string) uint64 {
	mon.mu.RLock()
	defer mon.mu.RUnlock()
	return mon.reports[id].Report.Groups[group].Revision
}

// ReportedReplica returns the replica id that a peer last reported for a group.
func (mon *Monitor) ReportedReplica(id txlog.NodeID, group string) uint64 {
	mon.mu.RLock()
	defer mon.mu.RUnlock()
	return mon.reports[id].Report.Groups[group].Replica
}

// Outdated notes the failover in a peer's report, and reports whether the peer's catalog is from before
// the latest one. What it says of groups and of this node must then be ignored.
//
// A node that was removed may start with an order that nobody else knows. It counts only if it was carried out.
func (mon *Monitor) Outdated(peer txlog.NodeID, r *NodeReport) bool {
	if _, removed := mon.Catalog.Current().Removed[peer]; removed && r.Failover.Era > r.Era {
		return true
	}
	return mon.Hooks.HeardFailover(r.Failover) > r.Era
}

func (mon *Monitor) noteReport(id txlog.NodeID, r NodeReport) {
	if mon.Outdated(id, &r) {
		r.Groups = nil // its groups may still run, and they aren't this cluster's any more
	}
	if r.hasRivalOf(mon.Catalog.Current()) {
		delete(r.Groups, catalog.SystemGroup) // it would seem to have caught up, and would get a vote that it never uses
	}
	mon.mu.Lock()
	defer mon.mu.Unlock()
	r.count(id)
	mon.reports[id] = LastReport{Report: r, at: time.Now(), Heard: time.Now()}
}

// touch records a heartbeat with an unchanged report.
func (mon *Monitor) touch(id txlog.NodeID) {
	mon.mu.Lock()
	defer mon.mu.Unlock()
	if h, ok := mon.reports[id]; ok {
		h.at, h.Heard = time.Now(), time.Now()
		mon.reports[id] = h
	}
}

// markGone marks a peer as unreachable at once, because nothing listens at its address. The first
// time, it wakes the supervisor, which may be waiting for that to move the peer's tasks.
func (mon *Monitor) markGone(id txlog.NodeID) {
	mon.mu.Lock()
	h, ok := mon.reports[id]
	news := ok && !h.at.IsZero()
	if news {
		h.at = time.Time{}
		mon.reports[id] = h
	}
	mon.mu.Unlock()
	if news {
		mon.Hooks.Reassess()
	}
}
