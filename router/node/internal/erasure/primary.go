package erasure

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/program"
	"lockstep/router/node/process"
	"lockstep/router/node/replica"
	"lockstep/txlog"
)

const (
	// lookPause is the time between two looks at a group's erasures, and roundPause between two rounds of questions.
	lookPause  = 10 * time.Second
	roundPause = 2 * time.Second
)

// lead is what a primary remembers of its group's erasures. Only its one loop writes it.
type lead struct {
	// dueMillis is when the oldest unfinished erasure should be done, or 0.
	dueMillis atomic.Int64
	// confirmed is the mark that all nodes have confirmed in the last round.
	confirmed uint64
	// ownRevision is that of its last operation. isAlone means that all revisions from the last mark to there were such.
	ownRevision uint64
	isAlone     bool
}

// step takes the next step of a group's erasures, or waits a while.
func (s *Service) step(c *replica.Replica) error {
	if c == s.Replicas.System() {
		return s.stepDeleted(s.Self.Ctx)
	}
	if c.State.Position().Format < engine.FormatTenants {
		process.Sleep(s.Self.Ctx, lookPause)
		return nil
	}
	all, op, err := nextStep(c)
	if err != nil {
		return err
	}
	l := replica.Local[lead](c)
	l.dueMillis.Store(0)
	if open := unfinished(all); len(open) > 0 {
		l.dueMillis.Store(dueTime(c, open[0]).UnixMilli())
	}
	switch {
	case op != nil:
		return s.operate(c, *op)
	case s.repeats(c, all):
		begin, err := s.beginOperation(s.Self.Ctx, c)
		if err == nil {
			err = s.operate(c, begin)
		}
		l.isAlone = err == nil
		return err
	case all.Ready.Mark > all.Done.Mark:
		return s.collect(c, l, all.Ready)
	}
	process.Sleep(s.Self.Ctx, sooner(s.Self, c.Group, lookPause))
	return nil
}

// sooner shortens a pause in tests.
func sooner(self *process.Process, group string, pause time.Duration) time.Duration {
	return pause / self.Config.Overrides.SpeedOf(group)
}

func nextStep(c *replica.Replica) (all engine.Erasures, op *program.Typed, err error) {
	view, err := c.State.View()
	if err != nil {
		return all, nil, err
	}
	defer view.Close()
	if all, err = view.Erasures(); err == nil && len(all.Waiting) > 0 {
		op, _, err = view.NextErasureStep()
	}
	return all, op, err
}

// unfinished returns the erasures that aren't done, oldest first.
func unfinished(all engine.Erasures) []engine.Erasure {
	if all.Ready.Mark > all.Done.Mark {
		return slices.Concat([]engine.Erasure{all.Ready}, all.Waiting)
	}
	return all.Waiting
}

// latest returns the erasure that began last, or the zero one.
func latest(all engine.Erasures) engine.Erasure {
	if open := unfinished(all); len(open) > 0 {
		return open[len(open)-1]
	}
	return all.Done
}

func (s *Service) operate(c *replica.Replica, op program.Typed) error {
	began := time.Now()
	o, err := c.Operate(s.Self.Ctx, op)
	l := replica.Local[lead](c)
	l.ownRevision, l.isAlone = o.Revision, l.isAlone && o.Revision == l.ownRevision+1
	process.Sleep(s.Self.Ctx, min(time.Since(began), roundPause)) // a long sweep leaves time for clients
	return err
}

// repeats reports whether the setting erase_every asks for a new erasure.
func (s *Service) repeats(c *replica.Replica, all engine.Erasures) bool {
	g, _ := s.Catalog.Current().Group(c.Group)
	every := g.Settings().EraseEvery
	if every == 0 || c.State.Compiled() == nil {
		return false
	}
	l := replica.Local[lead](c)
	isIdle := l.isAlone && l.ownRevision == c.State.Position().Revision // so it has deleted nothing since
	return !isIdle && s.Self.Clock.Now().Sub(time.UnixMilli(latest(all).BeganMillis)) >= every
}

// collect asks all nodes to clean their files, and ends the erasure when they have.
func (s *Service) collect(c *replica.Replica, l *lead, e engine.Erasure) error {
	if err := extendLog(s.Self.Ctx, c, e); err != nil {
		return err
	}
	if err := s.Catalog.CatchUp(s.Self.Ctx); err != nil { // a new node may have got a copy
		return err
	}
	cat := s.Catalog.Current()
	q := question{Group: c.Group, Shard: c.Shard, Erasure: e, Clean: true, DeletedForks: forksOf(cat, c.Group, e).deleted}
	answers := s.askAll(s.Self.Ctx, cat, q)
	switch {
	case slices.ContainsFunc(answers, func(a answer) bool { return !a.Confirmed }):
		l.confirmed = 0
		process.Sleep(s.Self.Ctx, roundPause)
	case l.confirmed != e.Mark:
		// A node may have got the old log after its answer, from one that has answered later. A second round shows that.
		l.confirmed = e.Mark
	default:
		return s.operate(c, engine.FinishErasure(e.Mark))
	}
	return nil
}

// extendLog adds empty entries to a quiet group's log, until that can be dropped up to the mark.
func extendLog(ctx context.Context, c *replica.Replica, e engine.Erasure) error {
	at := c.State.Position()
	if at.Incarnation != e.Incarnation {
		return nil
	}
	for index := at.Index; index < e.Index+txlog.DropMargin; index++ {
		if err := c.Tick(ctx, entry.Tick{}); err != nil {
			return err
		}
	}
	return nil
}
