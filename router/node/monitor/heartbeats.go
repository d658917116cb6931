package monitor

import (
	"context"
	"encoding/json"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/policy/supervision"
	"lockstep/router/node/catalog"
	"lockstep/router/node/heartbeat"
	"lockstep/router/node/service"
	"lockstep/txlog"
	"lockstep/txlog/peer"
	"lockstep/txlog/system"
)

const (
	// nodeBeat is the heartbeat interval between nodes that share only the catalog. A node is suspect
	// after three missed heartbeats, and unavailable after nine.
	nodeBeat = 200 * time.Millisecond
	// This node's report is reused for reportAgePerGroup for each group in it, because a larger one
	// costs more. That is at least reportMinAge, and at most reportMaxAge: just under the default
	// interval of heartbeats.
	reportAgePerGroup = 2 * time.Millisecond
	reportMinAge      = 20 * time.Millisecond
	reportMaxAge      = 95 * time.Millisecond
)

// pulse has the heartbeats and the report that they carry.
type pulse struct {
	beats   atomic.Pointer[heartbeat.Pulse] // nil until the node serves
	board   *heartbeat.Board
	started time.Time

	mu  sync.Mutex
	own *ownReport // see CachedReport
}

// Start enables heartbeats. WatchNodes chooses the peers.
func (mon *Monitor) Start() error {
	beats, err := heartbeat.New(heartbeat.Config{
		Boot: mon.Self.Session, Board: mon.pulse.board, Log: mon.Self.Log,
		Dial: func(ctx context.Context, id uint64) (heartbeat.Conn, error) {
			c, err := mon.Peers.Dial(ctx, id, service.Heartbeat)
			if err != nil {
				return nil, err
			}
			return c, nil
		},
		Refused: system.Refused,
		Report:  mon.reportText,
		Heard:   mon.receiveReport,
		Clock:   mon.ownClock, HeardClock: mon.Self.Clock.Heard,
		Gone: func(id uint64) { mon.markGone(txlog.NodeID(id)) },
		Changed: func(e heartbeat.Event) {
			mon.Hooks.Reassess()
			mon.stateChanges.WithLabelValues(e.Node, string(e.To)).Inc()
			mon.Self.Log.Info("a node is "+string(e.To), "peer", e.Node, "group", e.Group, "was", string(e.From), "reason", e.Text)
		},
	})
	mon.pulse.beats.Store(beats)
	return err
}

// WatchNodes watches the catalog's nodes, and those of each local group by that group's settings.
func (mon *Monitor) WatchNodes(cat *catalog.Catalog) {
	beats := mon.pulse.beats.Load()
	if beats == nil {
		return
	}
	member := func(row catalog.Node) heartbeat.Member {
		return heartbeat.Member{Name: row.Name, Wished: supervision.State(row.State)}
	}
	groups := map[string]heartbeat.Group{}
	all := heartbeat.Group{Config: systemWatch()}
	every := map[txlog.NodeID]time.Duration{}
	for _, row := range cat.Nodes {
		all.Members = append(all.Members, member(row))
		every[row.ID] = nodeBeat
	}
	groups[catalog.SystemGroup] = all
	for _, g := range cat.Groups {
		replicas := cat.Replicas(g.Name)
		mine := false
		set := g.Settings()
		watched := heartbeat.Group{Config: set.Supervision}
		for _, p := range replicas {
			mine = mine || p.Node == mon.Self.ID
			if row, ok := cat.Node(p.Node); ok {
				watched.Members = append(watched.Members, member(row))
			}
		}
		if !mine {
			continue
		}
		groups[g.Name] = watched
		for _, p := range replicas {
			every[p.Node] = min(every[p.Node], set.Supervision.Interval)
		}
	}
	if err := mon.pulse.board.Set(groups); err != nil {
		mon.Self.Log.Warn("not all of the catalog's nodes can be watched", "error", err)
	}
	var peers []heartbeat.Peer
	for _, row := range cat.Nodes {
		if row.ID != mon.Self.ID {
			peers = append(peers, heartbeat.Peer{ID: uint64(row.ID), Name: row.Name, Every: every[row.ID]})
		}
	}
	beats.SetPeers(peers)
	ids := make([]uint64, len(cat.Nodes))
	for i, row := range cat.Nodes {
		ids[i] = uint64(row.ID)
	}
	mon.Self.Clock.Keep(ids)
}

// systemWatch returns the settings by which all nodes watch each other, regardless of their groups.
func systemWatch() supervision.Config {
	return supervision.Config{Interval: nodeBeat, Timeout: 3 * nodeBeat, Retries: 3}
}

// ServeHeartbeats receives a peer's heartbeats.
func (mon *Monitor) ServeHeartbeats(from uint64, c *peer.Conn) {
	if beats := mon.pulse.beats.Load(); beats != nil {
		beats.Serve(from, c)
		return
	}
	_ = c.Close() // this node is still starting
}

// receiveReport stores a peer's report. nil means that it is unchanged.
func (mon *Monitor) receiveReport(from uint64, report []byte) {
	id := txlog.NodeID(from)
	if report == nil {
		mon.touch(id)
		return
	}
	var r NodeReport
	if err := json.Unmarshal(report, &r); err != nil {
		mon.Self.Log.Warn("a peer's status can't be read", "peer", id.String(), "error", err)
		return
	}
	mon.noteReport(id, r)
}

// ownReport is a cached report of this node.
type ownReport struct {
	NodeReport
	until time.Time
	text  func() []byte // encodes it once; nil if that fails
}

// CachedReport is ReportOf for loops over all groups. This node's report covers all groups too, so
// it is built once for the whole loop.
func (mon *Monitor) CachedReport(id txlog.NodeID) (NodeReport, bool) {
	if id != mon.Self.ID {
		return mon.PeerReport(id)
	}
	return mon.cachedOwn(false).NodeReport, true
}

// reportText returns this node's encoded report, built once for all peers.
func (mon *Monitor) reportText() []byte { return mon.cachedOwn(false).text() }

// freshReport rebuilds the report now, also for the next heartbeats.
func (mon *Monitor) freshReport() []byte { return mon.cachedOwn(true).text() }

func (mon *Monitor) cachedOwn(rebuild bool) *ownReport {
	p := &mon.pulse
	p.mu.Lock()
	defer p.mu.Unlock()
	if rebuild || p.own == nil || time.Now().After(p.own.until) {
		r := mon.OwnReport()
		age := min(max(time.Duration(len(r.Groups))*reportAgePerGroup, reportMinAge), reportMaxAge)
		p.own = &ownReport{NodeReport: r, until: time.Now().Add(age), text: sync.OnceValue(func() []byte {
			raw, _ := json.Marshal(r) // after an error, peers keep the last report
			return raw
		})}
	}
	return p.own
}

// stateOf returns a node's state by the group's settings if this node has a replica of the group,
// and otherwise by those of the system group.
func (mon *Monitor) stateOf(group, name string) (supervision.Status, bool) {
	for _, watched := range []string{group, catalog.SystemGroup} {
		for _, s := range mon.pulse.board.Status(watched) {
			if s.Node == name {
				return s, true
			}
		}
	}
	return supervision.Status{}, false
}

// States is stateOf for all nodes.
func (mon *Monitor) States(group string) map[string]supervision.Status {
	out := map[string]supervision.Status{}
	for _, watched := range []string{catalog.SystemGroup, group} {
		for _, s := range mon.pulse.board.Status(watched) {
			out[s.Node] = s
		}
	}
	return out
}

// Settled reports whether a group's nodes have been watched for a full timeout.
func (mon *Monitor) Settled(group string) bool { return mon.pulse.board.Settled(group) }
