package monitor

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/router/api"
	"lockstep/router/jobs"
	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/heartbeat"
	"lockstep/router/node/process"
	"lockstep/router/node/replica"
	"lockstep/router/node/series"
	"lockstep/txlog"
	"lockstep/txlog/peer"
)

// Monitor exchanges reports with the other nodes and derives the cluster's status from them.
type Monitor struct {
	Deps

	pulse        pulse
	stateChanges *prometheus.CounterVec // by node and state
	entitled     atomic.Pointer[Entitlement]
	forgotten    chan txlog.NodeID // see ForgottenBy
	removedAt    atomic.Int64      // when this node learned of its removal, in Unix nanoseconds

	mu      sync.RWMutex
	reports map[txlog.NodeID]LastReport
	missed  map[txlog.NodeID]time.Time // since when each peer has been silent
}

// New returns a monitor that answers questions. Start begins its heartbeats.
func New(d Deps) *Monitor {
	mon := &Monitor{Deps: d, forgotten: make(chan txlog.NodeID), reports: map[txlog.NodeID]LastReport{}, missed: map[txlog.NodeID]time.Time{}}
	mon.pulse.board, mon.pulse.started = heartbeat.NewBoard(d.Self.Config.Name, catalog.SystemGroup), time.Now()
	mon.ResetEntitlement()
	mon.stateChanges = prometheus.NewCounterVec(prometheus.CounterOpts{Name: "lockstep_supervision_changes_total",
		Help: "How often a node was found available, suspect or unavailable by this one, for any of their groups."}, []string{"peer", "state"})
	return mon
}

// Close ends the heartbeats.
func (mon *Monitor) Close() {
	if beats := mon.pulse.beats.Load(); beats != nil {
		beats.Close()
	}
}

// Collectors returns the metrics. Those of a peer that no longer exists are dropped.
func (mon *Monitor) Collectors(exists func(name string) bool) []prometheus.Collector {
	return []prometheus.Collector{
		newClockMetrics(mon),
		series.Pruned(mon.stateChanges.MetricVec, "peer", exists),
	}
}

// Deps has the other parts that this package uses.
type Deps struct {
	Self     *process.Process
	Dir      *datadir.Dir
	Peers    Peers
	Catalog  Catalog
	Replicas Replicas
	Hooks    Hooks
}

// Peers reaches the other nodes.
type Peers interface {
	Address(node uint64) (string, bool)
	Call(ctx context.Context, node uint64, service byte, request []byte) ([]byte, error)
	Dial(ctx context.Context, node uint64, service byte) (*peer.Conn, error)
	Suggest(node uint64, addr string)
}

// Catalog is implemented by catalog.Store.
type Catalog interface {
	ClusterFormat() uint32
	Current() *catalog.Catalog
	Runs(group, task string) ([]jobs.Run, error)
}

// Replicas is implemented by replica.Set.
type Replicas interface {
	All() []*replica.Replica
	AllRebuilding() map[string]*datadir.Evidence
	Divergence(e *datadir.Evidence) *api.Divergence
	Get(name string) *replica.Replica
	LastEvidence(group string) *datadir.Evidence
	Serving(name string) *replica.Replica
	Stopped(e *datadir.Evidence) bool
	System() *replica.Replica
	Witnesses() map[string]uint64
}

// Hooks are the calls into parts above this one. The node connects them.
type Hooks interface {
	CompletePrimaryReport(c *replica.Replica, r *ReplicaReport)
	CompleteReport(r *NodeReport)
	HeardFailover(f datadir.Failover) (era uint64)
	Reassess()
	SiteTroubles(s *api.ClusterStatus) (troubles []api.Trouble, stopped []string)
}

// subjectHooks are more methods of a node's Hooks, which can't grow because it is released.
type subjectHooks interface {
	CompleteReplicaReport(c *replica.Replica, r *ReplicaReport)
	CompleteStatus(s *api.ClusterStatus, cat *catalog.Catalog, reports []NodeReport)
}
