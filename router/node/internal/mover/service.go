package mover

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/engine"
	"lockstep/router/api"
	"lockstep/router/internal/moveroutes"
	"lockstep/router/node/catalog"
	"lockstep/router/node/internal/heal"
	"lockstep/router/node/internal/subject"
	"lockstep/router/node/monitor"
	"lockstep/router/node/placer"
	"lockstep/router/node/process"
	"lockstep/router/node/remote"
	"lockstep/router/node/replica"
	"lockstep/router/node/timing"
	"lockstep/router/settings"
)

const (
	name = "moves"
	// roundEvery is the time between two decisions, unless the catalog changes.
	roundEvery = time.Second
	// restFactor keeps a busy catalog from making the decisions take over 5% of a core.
	restFactor = 20
	// healingRestFactor allows 25% while copies are replaced. Each of them waits for a decision, which takes longer with more groups.
	healingRestFactor = 3
)

// Deps has the other parts that this package uses.
type Deps struct {
	Self     *process.Process
	Catalog  *catalog.Store
	Replicas *replica.Set
	Monitor  *monitor.Monitor
	Remote   *remote.Caller
	Placer   *placer.Placer
	// Fenced says why this node takes no part in its groups, or returns "".
	Fenced func() string
}

// Service moves copies while this node leads the catalog.
type Service struct {
	Deps
	ended *prometheus.CounterVec

	mu   sync.Mutex
	lead lead
}

// lead is what this node knows from one term as the catalog's leader. It is zero on other nodes.
type lead struct {
	shard, term uint64
	watch       heal.Watch
	moves       []api.Move    // of the last round
	took        time.Duration // to decide on them
}

// pause returns the least time until the next decision.
func (l lead) pause() time.Duration {
	rest := restFactor * l.took
	if slices.ContainsFunc(l.moves, replacesLostCopy) {
		rest = healingRestFactor * l.took
	}
	return min(max(rest, timing.Poll), roundEvery)
}

func replacesLostCopy(m api.Move) bool {
	return m.Cause == api.CauseHeal && (m.Status == api.MoveNext || m.Status == api.MoveRunning)
}

// New returns the node's service.
func New(d Deps) *Service { return &Service{Deps: d, ended: newEndedCounter()} }

// Subject returns the service's row.
func (s *Service) Subject() subject.Subject {
	return subject.Subject{
		Name: name, Since: engine.FormatTenants, ChecksFormat: true, // an older cluster may ask what would move
		Routes:     moveroutes.Routes(s),
		Questions:  subject.Questions{opMoves: s.answer},
		Collectors: []prometheus.Collector{collector{s}, s.ended},
		ByItself:   subject.Steps{OnNode: s.step},
		Report:     s.addToReport,
		Troubles:   troubles,
	}
}

// step decides once if this node leads the catalog, and waits for the next round.
func (s *Service) step(ctx context.Context, cat *catalog.Catalog) {
	sys := s.Replicas.System()
	leads := sys != nil && sys.Log.IsLeader() && s.Catalog.PendingRenewal() == nil
	if !leads || cat.Version < catalog.MovesVersion {
		s.setLead(lead{})
		process.Sleep(ctx, roundEvery)
		return
	}
	if err := s.round(ctx, sys, cat); err != nil && ctx.Err() == nil {
		s.Self.Log.Info("could not begin or end a move yet; retrying", "reason", err)
	}
	pause := s.currentLead().pause()
	process.Sleep(ctx, pause)
	ctx, cancel := context.WithTimeout(ctx, roundEvery-pause)
	defer cancel()
	if sys.State.WaitRevision(ctx, cat.Revision+1) == nil {
		s.Catalog.Refresh()
	}
}

func (s *Service) round(ctx context.Context, sys *replica.Replica, cat *catalog.Catalog) error {
	_, term, _ := sys.Log.Leader()
	l := s.currentLead()
	if l.shard != sys.Shard || l.term != term {
		l = lead{shard: sys.Shard, term: term}
	}
	began := time.Now()
	c := s.describeNodes(cat)
	if hasWork(cat, c) {
		c.Groups = s.describeGroups(cat)
	}
	now := time.Now()
	l.watch = l.watch.After(now, c)
	l.watch.Fill(now, c)
	steps := heal.Next(c)
	l.moves, l.took = movesOf(cat, c, steps), time.Since(began)
	s.setLead(l)

	ctx, cancel := context.WithTimeout(ctx, timing.CatalogWait)
	defer cancel()
	return errors.Join(s.carryOut(ctx, sys, cat, steps), s.forgetOverruled(ctx, sys, cat, c))
}

// hasWork is false in the usual cluster, which then spares the status of all its groups.
func hasWork(cat *catalog.Catalog, c *heal.Cluster) bool {
	for i, row := range cat.Nodes {
		mayLoseCopies := !c.Nodes[i].Answers || row.Leaving
		if mayLoseCopies && cat.CountOn(row.ID) > 0 {
			return true
		}
	}
	for _, p := range cat.AllReplicas {
		if p.Replaces != 0 {
			return true
		}
	}
	for i := range cat.Groups {
		g := &cat.Groups[i]
		if _, runs := runningMove(cat, g.Name); runs || g.Settings().Moves == settings.MovesBalance {
			return true
		}
		if len(c.Misplaced(outlineGroup(cat, g))) > 0 {
			return true
		}
	}
	return false
}

func runningMove(cat *catalog.Catalog, group string) (m catalog.Move, runs bool) {
	all := cat.Moves.ByGroup[group]
	if len(all) == 0 || all[len(all)-1].Status != api.MoveRunning {
		return m, false
	}
	return all[len(all)-1], true
}

func (s *Service) currentLead() lead {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.lead
}

func (s *Service) setLead(l lead) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lead = l
}
