package subject

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"lockstep/router/node/catalog"
	"lockstep/router/node/due"
	"lockstep/router/node/process"
	"lockstep/router/node/replica"
)

// resumePoll is how often a step that is held back looks for the end of the pause.
const resumePoll = 250 * time.Millisecond

// Steps are what a subject does although nobody has asked for it. The list calls each again and again, except
// while a restored cluster is paused. A step waits a while if it finds nothing to do. Each may be nil.
//
// A pause can begin while the node runs, but only in a cluster without groups.
type Steps struct {
	// OnNode gets the catalog that showed no pause. A starting node's catalog may be empty or old, so decide
	// by this one whether there is work. The context ends when a pause begins or the node stops.
	OnNode func(context.Context, *catalog.Catalog)
	// OnPrimary is called for each replica that this node leads. It must be short, because nothing interrupts it.
	OnPrimary func(*replica.Replica) error
}

// Check refuses a row with work that the pause doesn't reach, unless the row gives a reason.
func (l List) Check() error {
	for _, s := range l {
		worksInPause := s.Run != nil || s.OnReplica != nil || s.OnCatalog != nil || s.Holder.WhilePaused != nil
		if worksInPause && s.DespitePause == "" {
			return fmt.Errorf("the subject %q would work while a restored cluster is paused: "+
				"move that work to ByItself, or say in DespitePause why it may go on", s.Name)
		}
	}
	return nil
}

// HeldBack returns the rows as a node runs them. Each Hold waits for the end of a pause. Each step of
// ByItself becomes a row of its own, whose loop does the same.
func (l List) HeldBack(self *process.Process, current func() *catalog.Catalog) (rows List) {
	g := gate{self: self, current: current}
	for _, s := range l {
		s.Holder.Hold = g.hold(s.Holder)
		rows = append(rows, s)
		if s.ByItself.OnNode != nil {
			rows = append(rows, g.nodeLoop(s))
		}
		if s.ByItself.OnPrimary != nil {
			rows = append(rows, g.primaryLoop(s))
		}
	}
	return rows
}

// gate lets work through unless the cluster is paused.
type gate struct {
	self    *process.Process
	current func() *catalog.Catalog
}

func (g gate) isClosed() bool { return g.current().Restore.Pauses() }

func (g gate) hold(h Holder) func() {
	return func() {
		work := h.Hold
		if g.isClosed() {
			work = h.WhilePaused
		}
		if work != nil {
			work()
		}
	}
}

func (g gate) primaryLoop(s Subject) Subject {
	loop := func(c *replica.Replica) {
		due.WhilePrimary(g.self, c, s.Name, func() error {
			if g.isClosed() {
				process.Sleep(g.self.Ctx, resumePoll)
				return nil
			}
			return s.ByItself.OnPrimary(c)
		})
	}
	return Subject{Name: s.Name + " on primaries", OnReplica: loop}
}

func (g gate) nodeLoop(s Subject) Subject {
	r := &repeater{gate: g, step: s.ByItself.OnNode}
	return Subject{Name: s.Name + " on the node", Run: r.run, OnCatalog: r.interruptAtPause}
}

// repeater calls one subject's OnNode.
type repeater struct {
	gate
	step func(context.Context, *catalog.Catalog)
	// interrupt ends the latest step. It is set before the catalog is read, so a pause either shows in that
	// catalog or interrupts the step.
	interrupt atomic.Pointer[context.CancelFunc]
}

func (r *repeater) run() {
	for r.self.Ctx.Err() == nil {
		ctx, cancel := context.WithCancel(r.self.Ctx)
		r.interrupt.Store(&cancel)
		cat := r.current()
		if cat.Restore.Pauses() {
			process.Sleep(r.self.Ctx, resumePoll)
		} else {
			r.step(ctx, cat)
		}
		cancel()
	}
}

func (r *repeater) interruptAtPause(cat *catalog.Catalog) {
	interrupt := r.interrupt.Load()
	if interrupt != nil && cat.Restore.Pauses() {
		(*interrupt)()
	}
}
