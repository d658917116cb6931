package site

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"lockstep/engine/partition"
	"lockstep/engine/store"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/internal/outvote"
	"lockstep/router/node/process"
	"lockstep/router/node/reconcile"
	"lockstep/router/node/remote"
	"lockstep/router/node/timing"
)

const (
	// salvageEvery is how often Run looks for a new catalog.
	salvageEvery = 250 * time.Millisecond
	// A copy with a fault is tried again after firstRetry. The pause doubles up to lastRetry, because
	// damage doesn't pass and each try may write to the node's log.
	firstRetry = time.Second
	lastRetry  = 5 * time.Minute
	// closeWait limits the wait for a state that has failed, which closes in the background.
	closeWait = time.Second
)

// heldCopy is data that this node has set aside.
type heldCopy struct {
	reconcile.LostCopy
	found atomic.Pointer[condition]
	spare atomic.Bool   // the cluster has all of it, but perhaps only once
	turn  chan struct{} // has an element while a folder of the shard is in use
	all   []*heldCopy   // the shard's copies, latest first

	timeline atomic.Pointer[outvote.Timeline]
	parted   atomic.Pointer[uint64]     // its last revision that is known to be in the group's history, if it may have been outvoted
	compared atomic.Pointer[comparison] // only of a former catalog

	// Only Run uses these.
	pause time.Duration
	tried time.Time
}

// condition is the result of the latest look at a copy. Once it is whole, it never changes.
type condition struct {
	last       uint64
	broken     string // why the state can't be read
	incomplete string // why the rest of the log is not applied
}

func (c *condition) isWhole() bool { return c.broken == "" && c.incomplete == "" }

// Run records what recoveries have kept, and follows this node's set-aside data, until the node stops.
func (s *Salvager) Run() {
	recorded := map[uint64]bool{}
	for seen := new(catalog.Catalog); s.Self.Ctx.Err() == nil; process.Sleep(s.Self.Ctx, salvageEvery) {
		cat := s.Catalog.Current()
		fresh, listed := s.findFresh(cat)
		if mended := s.retry(); cat != seen || mended || fresh != nil {
			ctx, cancel := context.WithTimeout(s.Self.Ctx, timing.CatalogWait)
			seen = nil
			if examined := s.examine(ctx, cat, fresh); s.recordKept(ctx, cat, recorded) && examined {
				seen = cat
			}
			cancel()
		}
		if listed {
			s.mu.Lock()
			s.era, s.breaks = cat.Sites.Era, cat.Breaks()
			s.mu.Unlock()
		}
	}
}

// findFresh inspects the set-aside data that s.held lacks.
func (s *Salvager) findFresh(cat *catalog.Catalog) (fresh []*heldCopy, complete bool) {
	held := s.holds() // first, so that what is being discarded doesn't seem fresh
	lost, complete, err := s.Reconciler.LostCopies(cat.Sites.Era)
	if err != nil && s.Self.Ctx.Err() == nil {
		s.Self.Log.Warn("the set-aside data can't be listed; retrying", "error", err)
		process.Sleep(s.Self.Ctx, timing.AskWait)
	}
	known := map[string]bool{}
	for _, h := range held {
		known[h.ID()] = true
	}
	for _, l := range lost {
		if !known[l.ID()] {
			fresh = append(fresh, s.hold(l))
		}
	}
	return fresh, complete
}

// hold inspects all copies of a shard, and returns the latest.
func (s *Salvager) hold(latest reconcile.LostCopy) *heldCopy {
	var all []*heldCopy
	turn := make(chan struct{}, 1)
	for l := &latest; l != nil; l = l.Earlier {
		h := &heldCopy{LostCopy: *l, turn: turn}
		if h.found.Store(&condition{}); l.Dir != "" {
			s.inspect(h)
		}
		all = append(all, h)
	}
	for _, h := range all {
		h.all = all
	}
	return all[0]
}

// isSpare reports whether the cluster has all that a copy has.
func (h *heldCopy) isSpare(cat *catalog.Catalog) bool {
	kept, known := h.kept(cat)
	found := h.found.Load()
	return h.Redundant || found.isWhole() && (known && !h.Single && found.last <= kept || h.Group == catalog.SystemGroup && found.last == 0)
}

// kept returns a revision up to which the cluster has a copy's history. known is false if it has none of it.
func (h *heldCopy) kept(cat *catalog.Catalog) (revision uint64, known bool) {
	if parted := h.parted.Load(); parted != nil {
		return *parted, true
	}
	if c := h.compared.Load(); c != nil {
		return c.kept, c.continued || h.Single
	}
	if h.Single {
		return h.Equal, true
	}
	g, _ := cat.Group(h.Group)
	return cat.KeptAtLeast(g, h.Shard)
}

// sharesHistory reports whether the group's timeline shows that copies which seem to be spares have its transactions,
// and not others under the same revisions. If it doesn't, they are no spares any more.
func (s *Salvager) sharesHistory(ctx context.Context, cat *catalog.Catalog, latest *heldCopy) bool {
	var group outvote.Timeline
	shares := true
	for _, h := range latest.all {
		own := h.timeline.Load()
		if own == nil || own.Revision == 0 || h.Redundant {
			continue
		}
		if c := s.Replicas.Get(h.Group); c != nil {
			group = outvote.TimelineOf(c.State)
		} else if g, _ := cat.Group(h.Group); group.Reigns == nil {
			group = s.Guard.TimelineOfPrimary(ctx, cat, g.Name, g.Shard)
		}
		if group.Reigns == nil {
			return false
		}
		if shared := own.Shares(group); shared < own.Revision {
			h.parted.Store(&shared)
			h.spare.Store(false)
			shares = false
		}
	}
	return shares
}

// needed returns the copies of h's shard that aren't spares. A shard without any is deleted without asking.
func (h *heldCopy) needed() []*heldCopy {
	return slices.DeleteFunc(slices.Clone(h.all), func(c *heldCopy) bool { return c.spare.Load() })
}

// retry inspects the copies with a fault whose pause is over. It reports whether one is whole now.
func (s *Salvager) retry() (mended bool) {
	for _, latest := range s.holds() {
		for _, h := range latest.all {
			if h.found.Load().isWhole() || time.Since(h.tried) < h.pause {
				continue
			}
			select {
			case h.turn <- struct{}{}:
				if slices.Contains(s.holds(), latest) {
					s.inspect(h)
				}
				<-h.turn
				mended = mended || h.found.Load().isWhole()
			default: // it is being read
			}
		}
	}
	return mended
}

func (s *Salvager) holds() []*heldCopy {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.held)
}

// examine adds fresh to the set-aside data, and deletes what has nothing that the cluster lacks.
func (s *Salvager) examine(ctx context.Context, cat *catalog.Catalog, fresh []*heldCopy) (complete bool) {
	held := s.holds()
	complete = true
	dropped := func(h *heldCopy) bool {
		if h.Dir != "" {
			for _, c := range h.all { // each time, because a later recovery may keep less
				if err := s.revokeAgain(ctx, c); err != nil {
					complete = false
					s.Self.Log.Info("a former catalog is not searched for lost revocations yet; retrying", "reason", err)
				}
				c.spare.Store(c.isSpare(cat))
			}
			if len(h.needed()) > 0 {
				return false
			}
			if !s.isCopied(ctx, cat, h.Group) || !s.sharesHistory(ctx, cat, h) {
				complete = false
				return false
			}
		}
		err := s.drop(ctx, h, nil)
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
	s.held = append(s.held, fresh...)
	return complete
}

// isCopied reports whether a rebuilt group would survive the loss of its source: this node's replica is
// current, or another one if this node gets none.
func (s *Salvager) isCopied(ctx context.Context, cat *catalog.Catalog, group string) bool {
	if group == catalog.SystemGroup {
		return s.Catalog.CatchUp(ctx) == nil
	}
	g, _ := cat.Group(group)
	if p, mine := cat.Replica(g.Name, s.Self.ID); mine && p.Kind != catalog.KindWitness {
		return s.Reconciler.IsCurrent(ctx, cat, g.Name)
	}
	return g.Origin == nil || slices.ContainsFunc(cat.Replicas(g.Name), func(p catalog.Replica) bool {
		node, _ := s.Monitor.PeerReport(p.Node)
		r, ok := node.Groups[g.Name]
		return ok && p.Node != g.Origin.NodeID && s.Monitor.Reachable(p.Node) && !p.Leaving &&
			r.Replica == p.ID && r.Incarnation == g.Incarnation && !r.CatchingUp && !r.Witness && r.Diverged == nil
	})
}

// inspect applies the rest of a copy's log, and notes what the state has then. The caller has the only
// access to the folder.
func (s *Salvager) inspect(h *heldCopy) {
	var found condition
	if err := s.Reconciler.CompleteLost(s.Self.Ctx, h.LostCopy); err != nil {
		found.incomplete = oneLine(err)
	}
	if err := s.open(s.Self.Ctx, h, func(part *partition.Partition) error {
		found.last = part.Position().Revision
		h.timeline.Store(new(outvote.TimelineOf(part)))
		return nil
	}); err != nil {
		found.broken = oneLine(err)
	}
	h.tried, h.pause = time.Now(), min(max(2*h.pause, firstRetry), lastRetry)
	switch before := h.found.Swap(&found); {
	case *before == found || s.Self.Ctx.Err() != nil:
	case !found.isWhole():
		s.Self.Log.Warn("set-aside data has a fault; it stays until it is discarded, and is tried again", "group", h.Group, "folder", h.Dir, "error", cmp.Or(found.incomplete, found.broken))
	case !before.isWhole():
		s.Self.Log.Info("set-aside data is complete now", "group", h.Group, "revision", found.last)
	}
}

// oneLine makes joined errors fit into a table.
func oneLine(err error) string { return strings.ReplaceAll(err.Error(), "\n", "; ") }

func (s *Salvager) describe(h *heldCopy) api.SetAside {
	found := h.found.Load()
	c := api.SetAside{Group: h.Group, Node: s.Self.Config.Name, ID: h.ID(), Cause: api.ByRecovery, Failover: h.Era, Last: found.last, Error: found.broken, Incomplete: found.incomplete}
	if h.Differed {
		c.Cause = api.ByDivergence
	} else if h.Era > 0 {
		c.Cause = api.ByFailover
	}
	cat := s.Catalog.Current()
	kept, known := h.kept(cat)
	parted, recorded := cat.KeptAtMost[h.Shard] // without it, kept is shown as a lower bound
	c.Kept, c.Unknown, c.AtLeast = kept, !known, known && (!recorded || parted != kept || h.Single)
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
	return s.use(ctx, h, func() error { return s.open(ctx, h, work) })
}

// open is read for a caller that has the only access to the folder.
func (s *Salvager) open(ctx context.Context, h *heldCopy, work func(*partition.Partition) error) error {
	var part *partition.Partition
	soon, cancel := context.WithTimeout(ctx, closeWait)
	defer cancel()
	failed, _ := process.Await(soon, s.Self, func() (err error, done bool) {
		part, err = s.Replicas.OpenOffline(ctx, h.Group, h.Dir, nil)
		return err, !errors.Is(err, store.ErrLocked)
	})
	if failed != nil {
		return failed
	}
	return errors.Join(work(part), part.Close())
}

// drop deletes all copies of h's shard, unless through is set and one that isn't a spare has a later revision.
func (s *Salvager) drop(ctx context.Context, h *heldCopy, through *uint64) error {
	return s.use(ctx, h, func() error {
		var last uint64
		for _, c := range h.needed() {
			last = max(last, c.found.Load().last)
		}
		if through != nil && last > *through {
			return &api.Problem{Code: "changed", Group: h.Group, Detail: fmt.Sprintf("%s has just read group %s up to revision %d, and only %d was confirmed: look at it with lockstep group salvage %[2]s, and repeat the command", s.Self.Config.Name, h.Group, last, *through)}
		}
		var err error
		if h.Single {
			err = s.Singles.DropCopy(ctx, h.LostCopy)
		} else {
			err = s.Reconciler.DropLost(ctx, h.Shard)
		}
		if err != nil {
			return err
		}
		s.Self.Log.Info("deleted set-aside data", "group", h.Group, "id", h.ID(), "revision", max(last, h.found.Load().last))
		s.mu.Lock()
		defer s.mu.Unlock()
		s.held = slices.DeleteFunc(s.held, func(other *heldCopy) bool { return other.ID() == h.ID() })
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
	held, behind := slices.Clone(s.held), s.era < q.Era || s.breaks < q.Breaks
	s.mu.Unlock()
	if behind {
		return a, &api.Problem{Code: "starting", Detail: fmt.Sprintf("node %s is still looking at its former data: try again", s.Self.Config.Name)}
	}
	if q.Shard == 0 {
		return salvageAnswer{Copies: s.list(held)}, nil
	}
	var copies []*heldCopy
	for _, h := range held {
		copies = append(copies, h.all...)
	}
	i := slices.IndexFunc(copies, func(h *heldCopy) bool {
		return h.Shard == q.Shard && h.Replica == q.Replica && (q.ID == "" || q.ID == h.ID())
	})
	switch {
	case i < 0 && q.Discard:
	case i < 0:
		err = &api.Problem{Code: "not_found", Detail: fmt.Sprintf("the set-aside data of group %s was just deleted", q.Group)}
	case q.Discard && slices.ContainsFunc(copies[i].all, (*heldCopy).awaitsComparison):
		err = s.stillComparing()
	case q.Discard:
		err = s.drop(ctx, copies[i], q.Through)
	case copies[i].found.Load().broken != "":
		err = &api.Problem{Code: "invalid", Detail: fmt.Sprintf("node %s can't read its set-aside data of group %s in %s, and keeps trying: %s", s.Self.Config.Name, q.Group, copies[i].Dir, copies[i].found.Load().broken)}
	default:
		a.Page, err = s.salvage(ctx, copies[i], q.SalvageSpec)
	}
	return a, err
}

// list describes each copy that may have more than the cluster, or the latest of a shard that has none.
func (s *Salvager) list(held []*heldCopy) (found []foundCopy) {
	for _, latest := range held {
		copies := latest.needed()
		if len(copies) == 0 {
			copies = []*heldCopy{latest}
		}
		for _, h := range copies {
			found = append(found, foundCopy{SetAside: s.describe(h), At: s.Self.ID, Shard: h.Shard, Replica: h.Replica})
		}
	}
	return found
}
