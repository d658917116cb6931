package site

import (
	"context"
	"io"
	"sync"

	"lockstep/engine/partition"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/internal/outvote"
	"lockstep/router/node/internal/salvage"
	"lockstep/router/node/monitor"
	"lockstep/router/node/process"
	"lockstep/router/node/reconcile"
	"lockstep/router/node/remote"
	"lockstep/router/node/replica"
	"lockstep/txlog"
)

// This file keeps released names working, so the types of the fields must not change. Package salvage does the work.

// OpSalvage is the question that Salvager.Answer answers.
const OpSalvage = salvage.Op

// Salvager shows, forks and discards the data that failovers, recoveries and verdicts have given up.
// Set its fields before the first call.
//
// Deprecated: Every node runs its own. Use the methods SetAside and Salvage of package client.
type Salvager struct {
	Self     *process.Process
	Catalog  salvageCatalog
	Replicas interface {
		Get(name string) *replica.Replica
		OpenOffline(ctx context.Context, group, dir string, diverged func(partition.Finding)) (*partition.Partition, error)
	}
	Monitor Monitor
	Remote  interface {
		AskNode(ctx context.Context, at txlog.NodeID, q remote.Question, into any) error
	}
	Backup interface {
		Restore(ctx context.Context, spec api.RestoreSpec, recording io.Reader) (api.Restored, error)
	}
	Reconciler lostShards
	Singles    lostSingles
	Guard      interface {
		TimelineOfPrimary(ctx context.Context, cat *catalog.Catalog, group string, shard uint64) outvote.Timeline
	}

	once  sync.Once
	inner *salvage.Salvager
}

type salvageCatalog interface {
	salvage.Catalog
	View() (*partition.View, error)
}

type lostShards = interface {
	CompleteLost(ctx context.Context, l reconcile.LostCopy) error
	DropLost(ctx context.Context, shard uint64) error
	IsCurrent(ctx context.Context, cat *catalog.Catalog, group string) bool
	LostCopies(era uint64) (found []reconcile.LostCopy, complete bool, err error)
}

type lostSingles = interface {
	DropCopy(ctx context.Context, l reconcile.LostCopy) error
}

// lostData joins two fields of Salvager into a salvage.Reconciler.
type lostData struct {
	lostShards
	lostSingles
}

func (s *Salvager) forward() *salvage.Salvager {
	s.once.Do(func() {
		s.inner = &salvage.Salvager{
			Self: s.Self, Catalog: s.Catalog, Replicas: s.Replicas, Monitor: s.Monitor, Remote: s.Remote, Backup: s.Backup,
			Reconciler: lostData{s.Reconciler, s.Singles}, Guard: s.Guard,
		}
	})
	return s.inner
}

// Run follows this node's set-aside data, until the node stops.
func (s *Salvager) Run() { s.forward().Run() }

// AddToReport adds the data that this node has set aside.
func (s *Salvager) AddToReport(r *monitor.NodeReport) { s.forward().AddToReport(r) }

// Troubles tells of the set-aside data of all nodes that answer.
func (s *Salvager) Troubles() []api.Trouble { return s.forward().Troubles() }

// Answer answers another node's question about this node's set-aside data.
func (s *Salvager) Answer(ctx context.Context, asked remote.Question) (any, error) {
	return s.forward().Answer(ctx, asked)
}

// SetAside lists the set-aside data of all nodes.
func (s *Salvager) SetAside(ctx context.Context) (api.SetAsideList, error) {
	return s.forward().SetAside(ctx)
}

// Salvage lists the transactions that only the most advanced copy has. With spec.As it first forks that copy.
func (s *Salvager) Salvage(ctx context.Context, spec api.SalvageSpec) (api.Salvage, error) {
	return s.forward().Salvage(ctx, spec)
}

// Discard deletes a group's set-aside data on all nodes that answer.
func (s *Salvager) Discard(ctx context.Context, spec api.SalvageSpec) (api.SetAsideList, error) {
	return s.forward().Discard(ctx, spec)
}
