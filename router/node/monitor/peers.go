package monitor

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net"
	"sync"
	"time"

	"lockstep/router"
	"lockstep/router/node/catalog"
	"lockstep/router/node/service"
	"lockstep/router/node/timing"
	"lockstep/txlog"
	"lockstep/txlog/peer"
)

// Nodes that start again with other addresses find each other where one knows another: by --join,
// or for it is itself where the catalog says. Each node that is asked for its status says where it
// meets the others, and who asks takes that for those that it has lost.

// whereabouts are the raft addresses of the nodes that this one hears, by their ids.
func (mon *Monitor) whereabouts() map[string]string {
	out := map[string]string{}
	for _, row := range mon.Catalog.Current().Nodes {
		if addr, ok := mon.Peers.Address(uint64(row.ID)); ok && row.ID != mon.Self.ID && mon.Reachable(row.ID) {
			out[row.ID.String()] = addr
		}
	}
	return out
}

// SuggestAddresses takes what a peer said of where others are.
func (mon *Monitor) SuggestAddresses(where map[string]string) {
	for text, addr := range where {
		if id, err := txlog.ParseNodeID(text); err == nil && id != mon.Self.ID && !mon.Reachable(id) {
			mon.Peers.Suggest(uint64(id), addr)
		}
	}
}

// NotSent tells whether a failed call certainly reached nobody who could do anything.
func NotSent(err error) bool {
	var answer *peer.RemoteError
	if errors.As(err, &answer) {
		return answer.Message == router.ErrNoCopy.Error()
	}
	var op *net.OpError
	if errors.As(err, &op) && op.Op == "dial" {
		return true
	}
	for _, refused := range []error{peer.ErrUnknownNode, peer.ErrUnknownService, peer.ErrWrongNode, peer.ErrWrongCluster, peer.ErrBusy, peer.ErrPlain, peer.ErrSecure, peer.ErrUntrusted} {
		if errors.Is(err, refused) {
			return true
		}
	}
	return false
}

// AskReport is what a node says of itself now.
func (mon *Monitor) AskReport(ctx context.Context, id txlog.NodeID) (r NodeReport, ok bool) {
	ctx, cancel := context.WithTimeout(ctx, timing.StatusWait)
	defer cancel()
	raw, err := mon.Peers.Call(ctx, uint64(id), service.Status, nil)
	if err != nil || json.Unmarshal(raw, &r) != nil {
		return r, false
	}
	mon.noteReport(id, r)
	return r, true
}

// AwayFor is how long a peer has been silent; since this node has watched it, where it
// never said anything.
func (mon *Monitor) AwayFor(id txlog.NodeID) time.Duration {
	mon.heardMu.Lock()
	defer mon.heardMu.Unlock()
	if h, ok := mon.reports[id]; ok && time.Since(h.at) < timing.StaleAfter {
		delete(mon.missed, id)
		return 0
	}
	if mon.missed == nil {
		mon.missed = map[txlog.NodeID]time.Time{}
	}
	since, ok := mon.missed[id]
	if !ok {
		since = time.Now()
		mon.missed[id] = since
	}
	return time.Since(since)
}

// ReportedReplica is which replica of a group a peer last said that it runs.
func (mon *Monitor) ReportedReplica(id txlog.NodeID, group string) uint64 {
	mon.heardMu.RLock()
	defer mon.heardMu.RUnlock()
	return mon.reports[id].Report.Groups[group].Replica
}

// PollPeers asks the peers in turn what their catalog has on this node.
func (mon *Monitor) PollPeers() {
	tick := time.NewTicker(inquireEvery)
	defer tick.Stop()
	for i := 0; ; i++ {
		select {
		case <-tick.C:
		case <-mon.Self.Ctx.Done():
			return
		}
		if nodes := mon.Catalog.Current().Nodes; len(nodes) > 0 {
			if row := nodes[i%len(nodes)]; row.ID != mon.Self.ID {
				mon.AskStatus(row.ID)
			}
		}
	}
}

// AskSilent asks every node that was silent lately for its status: who has just joined,
// or was started, is not taken for one that is away.
func (mon *Monitor) AskSilent(cat *catalog.Catalog) {
	mon.AskAll(cat, func(id txlog.NodeID) bool { return !mon.Reachable(id) })
}

// AskAll asks some of the other nodes for their status, and waits for it.
func (mon *Monitor) AskAll(cat *catalog.Catalog, whom func(txlog.NodeID) bool) {
	var asking sync.WaitGroup
	for _, row := range cat.Nodes {
		if row.ID != mon.Self.ID && whom(row.ID) {
			asking.Go(func() { mon.AskStatus(row.ID) })
		}
	}
	asking.Wait()
}

type LastReport struct {
	Report NodeReport
	at     time.Time // zero where nobody listens there
	Heard  time.Time // likewise, and never forgotten
}

func (mon *Monitor) noteReport(id txlog.NodeID, r NodeReport) {
	mon.heardMu.Lock()
	defer mon.heardMu.Unlock()
	if mon.reports == nil {
		mon.reports = map[txlog.NodeID]LastReport{}
	}
	r.count(id)
	mon.reports[id] = LastReport{Report: r, at: time.Now(), Heard: time.Now()}
}

// touch notes that a peer was heard, and has nothing new to say.
func (mon *Monitor) touch(id txlog.NodeID) {
	mon.heardMu.Lock()
	defer mon.heardMu.Unlock()
	if h, ok := mon.reports[id]; ok {
		h.at, h.Heard = time.Now(), time.Now()
		mon.reports[id] = h
	}
}

// gone notes that nobody listens at a peer's address: no need to wait until its
// silence is long enough.
func (mon *Monitor) gone(id txlog.NodeID) {
	mon.heardMu.Lock()
	defer mon.heardMu.Unlock()
	if h, ok := mon.reports[id]; ok {
		h.at = time.Time{}
		mon.reports[id] = h
	}
}

// PeerReport is what a peer said of itself lately; not ok where it has been silent.
func (mon *Monitor) PeerReport(id txlog.NodeID) (NodeReport, bool) {
	mon.heardMu.RLock()
	defer mon.heardMu.RUnlock()
	h, ok := mon.reports[id]
	return h.Report, ok && time.Since(h.at) < timing.StaleAfter
}

func (mon *Monitor) Reachable(id txlog.NodeID) bool {
	_, ok := mon.PeerReport(id)
	return ok
}

// ReportedRevision is the last that was heard of a peer's copy.
func (mon *Monitor) ReportedRevision(id txlog.NodeID, group string) uint64 {
	mon.heardMu.RLock()
	defer mon.heardMu.RUnlock()
	return mon.reports[id].Report.Groups[group].Revision
}

// AskStatus has a peer say at once what it would say with its next heartbeat.
func (mon *Monitor) AskStatus(id txlog.NodeID) (answered bool) {
	ctx, cancel := context.WithTimeout(mon.Self.Ctx, timing.StatusWait)
	defer cancel()
	raw, err := mon.Peers.Call(ctx, uint64(id), service.Status, nil)
	if err != nil {
		if mon.Self.Ctx.Err() == nil && NotSent(err) {
			mon.gone(id)
		}
		return false
	}
	var r NodeReport
	if err := json.Unmarshal(raw, &r); err != nil {
		mon.Self.Log.Warn("a peer's status can't be read", "peer", id.String(), "error", err)
		return true
	}
	mon.noteReport(id, r)
	mon.NoteEntitlement(r.You)
	mon.SuggestAddresses(r.Where)
	return true
}

// Broadcast says at once to all nodes what they would hear with the next heartbeat.
func (mon *Monitor) Broadcast(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, timing.AnnounceWait)
	defer cancel()
	report := mon.freshReport()
	var told sync.WaitGroup
	for _, row := range mon.Catalog.Current().Nodes {
		if row.ID != mon.Self.ID && mon.Reachable(row.ID) {
			told.Go(func() { _, _ = mon.Peers.Call(ctx, uint64(row.ID), service.Status, report) })
		}
	}
	told.Wait()
}

// AnswerStatus says what this node would say with its next heartbeat; who asks may
// have told the same of itself.
func (mon *Monitor) AnswerStatus(_ context.Context, from uint64, told []byte) ([]byte, error) {
	if len(told) > 0 {
		mon.receiveReport(from, told)
	}
	r := mon.OwnReport()
	r.You, r.Where = mon.EntitlementOf(txlog.NodeID(from)), mon.whereabouts()
	return json.Marshal(r)
}

// LastReports returns the last report of each peer, however old it is.
func (mon *Monitor) LastReports() map[txlog.NodeID]LastReport {
	mon.heardMu.RLock()
	defer mon.heardMu.RUnlock()
	return maps.Clone(mon.reports)
}
