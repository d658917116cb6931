package salvage

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"lockstep/engine/partition"
	"lockstep/engine/store"
	"lockstep/router/node/internal/outvote"
	"lockstep/router/node/process"
	"lockstep/router/node/reconcile"
	"lockstep/router/node/timing"
)

const (
	// A copy with a fault is tried again after firstRetry. The pause doubles up to lastRetry, because
	// damage doesn't pass and each try may write to the node's log.
	firstRetry = time.Second
	lastRetry  = 5 * time.Minute
	// closeWait limits the wait for a state that has failed, which closes in the background.
	closeWait = time.Second
)

// heldCopy is data that this node has set aside. Only Run changes it, and requests read the atomic fields.
type heldCopy struct {
	reconcile.LostCopy
	// all has the copies with this id, latest first, including this one. They are deleted together.
	all []*heldCopy
	// turn has an element while a folder of those copies is in use. They share it.
	turn chan struct{}

	// found is never nil.
	found atomic.Pointer[condition]
	// timeline is nil until the state was read.
	timeline atomic.Pointer[outvote.Timeline]
	// spare means that the cluster has all of it, but perhaps only once.
	spare atomic.Bool
	// bound corrects what the ledger and the catalog say that the group has kept.
	bound bound
	// isConfirmed means that the group's timeline has confirmed or corrected Equal.
	isConfirmed atomic.Bool
	// compared is nil unless it is a former catalog that was searched for lost revocations.
	compared atomic.Pointer[comparison]
	// search is about its parts of transactions across groups.
	search partSearch

	// A copy with a fault is inspected again when pause has passed since tried.
	pause time.Duration
	tried time.Time
}

// condition is the result of the latest look at a copy. Once it is whole, it never changes.
type condition struct {
	last       uint64 // the state's revision
	term       uint64 // of its last entry, or 0 if that is unknown
	broken     string // why the state can't be read
	incomplete string // why the rest of the log is not applied
	differed   bool   // it met a verdict against it while a stopped node's folder was read
	hasParts   bool   // it knows of a transaction across groups
}

func (c *condition) isWhole() bool {
	return c.broken == "" && c.incomplete == ""
}

// hasData is false for a witness, and for a copy whose deletion has begun.
func (h *heldCopy) hasData() bool {
	return h.Dir != ""
}

// holds returns the latest copy of each id.
func (s *Salvager) holds() []*heldCopy {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.held)
}

// hold inspects all copies of a shard, and returns the latest.
func (s *Salvager) hold(latest reconcile.LostCopy) *heldCopy {
	var all []*heldCopy
	turn := make(chan struct{}, 1)
	for l := &latest; l != nil; l = l.Earlier {
		h := &heldCopy{LostCopy: *l, turn: turn}
		h.found.Store(&condition{})
		if h.hasData() {
			s.inspect(h)
		}
		all = append(all, h)
	}
	for _, h := range all {
		h.all = all
	}
	return all[0]
}

// inspect applies the rest of a copy's log, and notes what the state has then. The caller has the only
// access to the folder.
func (s *Salvager) inspect(h *heldCopy) {
	var found condition
	if err := s.Reconciler.CompleteLost(s.Self.Ctx, h.LostCopy); err != nil {
		found.incomplete = oneLine(err)
	}
	err := s.open(s.Self.Ctx, h, func(part *partition.Partition) error {
		found.last = part.Position().Revision
		if part.Fault() == nil { // a halted state can't show the end of its log
			found.term = h.LastTerm()
		}
		found.hasParts = hasParts(part)
		h.timeline.Store(new(outvote.TimelineOf(part)))
		return nil
	})
	if err != nil {
		found.broken = oneLine(err)
	}
	h.tried = time.Now()
	h.pause = min(max(2*h.pause, firstRetry), lastRetry)

	before := h.found.Swap(&found)
	if *before == found || s.Self.Ctx.Err() != nil {
		return
	}
	switch {
	case !found.isWhole():
		s.Self.Log.Warn("set-aside data has a fault; it stays until it is discarded, and is tried again",
			"group", h.Group, "folder", h.Dir, "error", cmp.Or(found.incomplete, found.broken))
	case !before.isWhole():
		s.Self.Log.Info("set-aside data is complete now", "group", h.Group, "revision", found.last)
	}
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
		return problem("overloaded", "node %s is reading the set-aside data of group %s, probably for a fork: try again when that is done",
			s.Self.Config.Name, h.Group)
	}
}

// read opens a copy's state. Nothing is applied to it.
func (s *Salvager) read(ctx context.Context, h *heldCopy, work func(*partition.Partition) error) error {
	return s.use(ctx, h, func() error { return s.open(ctx, h, work) })
}

// open is read for a caller that has the only access to the folder.
func (s *Salvager) open(ctx context.Context, h *heldCopy, work func(*partition.Partition) error) error {
	soon, cancel := context.WithTimeout(ctx, closeWait)
	defer cancel()
	var part *partition.Partition
	// If the time runs out, the last attempt's error says more than the timeout.
	failed, _ := process.Await(soon, s.Self, func() (err error, done bool) {
		part, err = s.Replicas.OpenOffline(ctx, h.Group, h.Dir, nil)
		return err, !errors.Is(err, store.ErrLocked)
	})
	if failed != nil {
		return failed
	}
	err := work(part)
	return errors.Join(err, part.Close())
}
