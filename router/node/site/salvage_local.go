package site

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"lockstep/engine/partition"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/process"
	"lockstep/router/node/reconcile"
	"lockstep/router/node/remote"
	"lockstep/router/node/timing"
)

// salvageEvery is how often Run looks for a new catalog.
const salvageEvery = 250 * time.Millisecond

// heldCopy is data that this node has set aside. It never changes, so it is examined once.
type heldCopy struct {
	reconcile.LostCopy
	last   uint64
	broken error
	spare  atomic.Bool   // the cluster has all of it, but perhaps only once
	turn   chan struct{} // has an element while the folder is in use
}

// Run records what failovers have kept, and follows this node's set-aside data, until the node stops.
func (s *Salvager) Run() {
	recorded := map[uint64]bool{}
	for seen := uint64(0); s.Self.Ctx.Err() == nil; process.Sleep(s.Self.Ctx, salvageEvery) {
		cat := s.Catalog.Current()
		if cat.Sites.Era == 0 || cat.Revision == seen {
			continue
		}
		ctx, cancel := context.WithTimeout(s.Self.Ctx, timing.CatalogWait)
		if examined := s.examine(ctx, cat); s.recordKept(ctx, cat, recorded) && examined {
			seen = cat.Revision
		}
		cancel()
	}
}

// examine finds new set-aside data, and deletes what has nothing that the cluster lacks.
func (s *Salvager) examine(ctx context.Context, cat *catalog.Catalog) (complete bool) {
	s.mu.Lock()
	held, era := slices.Clone(s.held), s.era
	s.mu.Unlock()
	var fresh []*heldCopy
	if era < cat.Sites.Era {
		lost, complete, err := s.Reconciler.LostCopies(cat.Sites.Era)
		if err != nil {
			s.Self.Log.Warn("the set-aside data can't be listed; retrying", "error", err)
			process.Sleep(ctx, timing.AskWait)
		}
		if !complete {
			return false
		}
		for _, l := range lost {
			if !slices.ContainsFunc(held, func(h *heldCopy) bool { return h.Shard == l.Shard }) {
				fresh = append(fresh, s.inspect(l))
			}
		}
	}
	complete = true
	dropped := func(h *heldCopy) bool {
		if h.Dir != "" {
			g, _ := cat.Group(h.Group)
			kept, known := keptAtLeast(cat, g, h.Shard)
			if h.spare.Store(known && h.last <= kept && h.broken == nil && h.Incomplete == ""); !h.spare.Load() {
				return false
			}
			if !s.isCopied(ctx, cat, g) {
				complete = false
				return false
			}
		}
		err := s.drop(ctx, h)
		if err != nil {
			complete = false
			s.Self.Log.Info("set-aside data that the cluster has too is not deleted yet; retrying", "group", h.Group, "reason", err)
		}
		return err == nil
	}
	fresh = slices.DeleteFunc(fresh, dropped) // first, so that status never shows these
	for _, h := range held {
		dropped(h)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.held, s.era = append(s.held, fresh...), cat.Sites.Era
	return complete
}

// isCopied reports whether a rebuilt group would survive the loss of its source: this node's replica is
// current, or another one if this node gets none.
func (s *Salvager) isCopied(ctx context.Context, cat *catalog.Catalog, g catalog.Group) bool {
	if p, mine := cat.Replica(g.Name, s.Self.ID); mine && p.Kind != catalog.KindWitness {
		return s.Reconciler.IsCurrent(ctx, cat, g.Name)
	}
	return slices.ContainsFunc(cat.Replicas(g.Name), func(p catalog.Replica) bool {
		node, _ := s.Monitor.PeerReport(p.Node)
		r, ok := node.Groups[g.Name]
		return ok && p.Node != g.Origin.NodeID && s.Monitor.Reachable(p.Node) && !p.Leaving &&
			r.Replica == p.ID && r.Incarnation == g.Incarnation && !r.CatchingUp && !r.Witness && r.Diverged == nil
	})
}

func (s *Salvager) inspect(l reconcile.LostCopy) *heldCopy {
	h := &heldCopy{LostCopy: l, turn: make(chan struct{}, 1)}
	if l.Dir != "" {
		h.broken = s.read(context.Background(), h, func(part *partition.Partition) error {
			h.last = part.Position().Revision
			return nil
		})
	}
	return h
}

func (s *Salvager) describe(h *heldCopy) api.SetAside {
	c := api.SetAside{Group: h.Group, Node: s.Self.Config.Name, Failover: h.Era, Last: h.last, Incomplete: h.Incomplete}
	cat := s.Catalog.Current()
	g, _ := cat.Group(h.Group)
	kept, known := keptAtLeast(cat, g, h.Shard)
	parted, recorded, _ := s.recordedKept(h.Shard) // without it, kept is shown as a lower bound
	c.Kept, c.Unknown, c.AtLeast = kept, !known, known && (!recorded || parted != kept)
	if h.broken != nil {
		c.Error = h.broken.Error()
	}
	return c
}

// use gives work the only access to a copy's folder.
func (s *Salvager) use(ctx context.Context, h *heldCopy, work func() error) error {
	ctx, cancel := context.WithTimeout(ctx, timing.AskWait)
	defer cancel()
	select {
	case h.turn <- struct{}{}:
		defer func() { <-h.turn }()
		return work()
	case <-ctx.Done():
		return &api.Problem{Code: "overloaded", Detail: fmt.Sprintf("node %s is reading the set-aside data of group %s, probably for a fork: try again when that is done", s.Self.Config.Name, h.Group)}
	}
}

// read opens a copy's state. Nothing is applied to it.
func (s *Salvager) read(ctx context.Context, h *heldCopy, work func(*partition.Partition) error) error {
	return s.use(ctx, h, func() error {
		if _, err := os.Stat(h.Dir); err != nil { // it was discarded meanwhile, and Open would create it
			return err
		}
		part := s.Replicas.OfflineState(h.Group, h.Dir, nil)
		if _, err := part.Open(ctx.Done()); err != nil {
			return err
		}
		return errors.Join(work(part), part.Close())
	})
}

func (s *Salvager) drop(ctx context.Context, h *heldCopy) error {
	return s.use(ctx, h, func() error {
		if err := s.Reconciler.DropLost(h.Shard); err != nil {
			return err
		}
		s.Self.Log.Info("deleted set-aside data", "group", h.Group, "failover", h.Era, "revision", h.last)
		s.mu.Lock()
		defer s.mu.Unlock()
		s.held = slices.DeleteFunc(s.held, func(other *heldCopy) bool { return other == h })
		return nil
	})
}

// Answer answers another node's question about this node's set-aside data.
func (s *Salvager) Answer(ctx context.Context, asked remote.Question) (any, error) {
	var q salvageQuestion
	if err := json.Unmarshal([]byte(asked.Document), &q); err != nil {
		return nil, err
	}
	s.Catalog.WaitRevision(ctx, asked.Catalog)
	return s.answer(ctx, q)
}

func (s *Salvager) answer(ctx context.Context, q salvageQuestion) (a salvageAnswer, err error) {
	s.mu.Lock()
	held, era := slices.Clone(s.held), s.era
	s.mu.Unlock()
	if era < q.Era {
		return a, &api.Problem{Code: "starting", Detail: fmt.Sprintf("node %s is still looking at its data from before the failover: try again", s.Self.Config.Name)}
	}
	i := slices.IndexFunc(held, func(h *heldCopy) bool { return h.Shard == q.Shard })
	switch {
	case q.Shard == 0:
		for _, h := range held {
			a.Copies = append(a.Copies, foundCopy{SetAside: s.describe(h), At: s.Self.ID, Shard: h.Shard})
		}
	case i < 0 && q.Discard:
	case i < 0:
		err = &api.Problem{Code: "not_found", Detail: fmt.Sprintf("the set-aside data of group %s was just deleted", q.Group)}
	case q.Discard:
		err = s.drop(ctx, held[i])
	case held[i].broken != nil:
		err = &api.Problem{Code: "invalid", Detail: fmt.Sprintf("node %s can't read its set-aside data of group %s in %s, and tries again when it starts: %v", s.Self.Config.Name, q.Group, held[i].Dir, held[i].broken)}
	default:
		a.Page, err = s.salvage(ctx, held[i], q.SalvageSpec)
	}
	return a, err
}
