package monitor

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/service"
	"lockstep/router/node/timing"
	"lockstep/txlog"
	"lockstep/txlog/peer"
)

// entitlementPoll is how often a node asks the next peer for its entitlement.
const entitlementPoll = 500 * time.Millisecond

// AskStatus fetches a peer's report now, with this node's entitlement and the peer's addresses for
// other nodes.
func (mon *Monitor) AskStatus(id txlog.NodeID) (answered bool) {
	ctx, cancel := context.WithTimeout(mon.Self.Ctx, timing.StatusWait)
	defer cancel()
	raw, err := mon.Peers.Call(ctx, uint64(id), service.Status, nil)
	if err != nil {
		if mon.Self.Ctx.Err() == nil && NotSent(err) {
			mon.markGone(id)
		}
		return false
	}
	var r NodeReport
	if err := json.Unmarshal(raw, &r); err != nil {
		mon.Self.Log.Warn("a peer's status can't be read", "peer", id.String(), "error", err)
		return true
	}
	mon.noteReport(id, r)
	if !mon.Outdated(id, &r) {
		mon.NoteEntitlement(r.You)
		mon.noteIfForgotten(id, r.You)
	}
	mon.SuggestAddresses(r.Where)
	return true
}

// AskReport fetches and stores a node's current report.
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

// AskAll asks the selected peers for their status and waits for the answers.
func (mon *Monitor) AskAll(cat *catalog.Catalog, selected func(txlog.NodeID) bool) {
	var asking sync.WaitGroup
	for _, row := range cat.Nodes {
		if row.ID != mon.Self.ID && selected(row.ID) {
			asking.Go(func() { mon.AskStatus(row.ID) })
		}
	}
	asking.Wait()
}

// AskSilent asks every silent node for its status, so that a node that has just joined or started
// doesn't count as away.
func (mon *Monitor) AskSilent(cat *catalog.Catalog) {
	mon.AskAll(cat, func(id txlog.NodeID) bool { return !mon.Reachable(id) })
}

// PollPeers asks the peers in turn for this node's entitlement. It ends with the node.
func (mon *Monitor) PollPeers() {
	tick := time.NewTicker(entitlementPoll)
	defer tick.Stop()
	for i := 0; ; i++ {
		select {
		case <-tick.C:
		case <-mon.Self.Ctx.Done():
			return
		}
		if peers := mon.peersToPoll(); len(peers) > 0 {
			mon.AskStatus(peers[i%len(peers)])
		}
	}
}

// peersToPoll returns the other nodes. A node that starts with a removed replica of the catalog can't
// read that, and knows only those that have sent it heartbeats.
func (mon *Monitor) peersToPoll() (peers []txlog.NodeID) {
	nodes := mon.Catalog.Current().Nodes
	if len(nodes) == 0 {
		return slices.Sorted(maps.Keys(mon.LastReports()))
	}
	for _, row := range nodes {
		if row.ID != mon.Self.ID {
			peers = append(peers, row.ID)
		}
	}
	return peers
}

// Broadcast sends this node's report to all reachable peers now.
func (mon *Monitor) Broadcast(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, timing.AnnounceWait)
	defer cancel()
	report := mon.freshReport()
	var calls sync.WaitGroup
	for _, row := range mon.Catalog.Current().Nodes {
		if row.ID != mon.Self.ID && mon.Reachable(row.ID) {
			calls.Go(func() { _, _ = mon.Peers.Call(ctx, uint64(row.ID), service.Status, report) })
		}
	}
	calls.Wait()
}

// AnswerStatus returns this node's current report. The request may contain the sender's.
func (mon *Monitor) AnswerStatus(_ context.Context, from uint64, report []byte) ([]byte, error) {
	if len(report) > 0 {
		mon.receiveReport(from, report)
	}
	r := mon.OwnReport()
	if r.Where = mon.peerAddresses(); mon.Catalog.Current().Sites.Era == r.Era { // You must be of that era
		r.You = mon.EntitlementOf(txlog.NodeID(from))
	}
	return json.Marshal(r)
}

// Nodes that restart with new addresses find each other as long as one can reach another, through
// --join or an unchanged address. A node that is asked for its status lists the addresses of its
// peers, and the asker tries them for the peers that it has lost.

// peerAddresses returns the Raft addresses of the reachable peers, by id.
func (mon *Monitor) peerAddresses() map[string]string {
	out := map[string]string{}
	for _, row := range mon.Catalog.Current().Nodes {
		if addr, ok := mon.Peers.Address(uint64(row.ID)); ok && row.ID != mon.Self.ID && mon.Reachable(row.ID) {
			out[row.ID.String()] = addr
		}
	}
	return out
}

// SuggestAddresses passes on the addresses that a peer has for nodes that this one can't reach.
func (mon *Monitor) SuggestAddresses(where map[string]string) {
	for text, addr := range where {
		if id, err := txlog.ParseNodeID(text); err == nil && id != mon.Self.ID && !mon.Reachable(id) {
			mon.Peers.Suggest(uint64(id), addr)
		}
	}
}

// NotSent reports whether a failed call certainly had no effect.
func NotSent(err error) bool {
	var answer *peer.RemoteError
	if errors.As(err, &answer) {
		return answer.Message == api.ErrNoCopy.Error()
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
