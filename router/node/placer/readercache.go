package placer

import (
	"strings"
	"sync/atomic"
	"time"

	"lockstep/router/node/monitor"
	"lockstep/router/spread"
	"lockstep/txlog"
)

const (
	// readersEvery is how often a node recomputes the readers. The router measures their load
	// itself.
	readersEvery = 100 * time.Millisecond
	// readersRounds is how often they are recomputed after a group's last read.
	readersRounds = 10
)

// groupReaders has the readers of a group that is being read.
type groupReaders struct {
	set    atomic.Pointer[spread.Set]
	unused atomic.Int32 // rounds of ReadersLoop since the last read
	chosen chosen
}

// Readers returns the replicas that may serve a group's reads, or nil if there is no such group.
// The first call computes them. ReadersLoop then keeps them up to date.
func (pl *Placer) Readers(group string) *spread.Set {
	if known, ok := pl.readers.Load(group); ok {
		r := known.(*groupReaders)
		r.unused.Store(0)
		return r.set.Load()
	}
	r := &groupReaders{}
	if pl.updateReaders(group, r) {
		pl.readers.LoadOrStore(strings.Clone(group), r) // the name may be part of a request's buffer
	}
	return r.set.Load()
}

// ReadersLoop recomputes the readers of the groups that are being read, until the node stops.
func (pl *Placer) ReadersLoop() {
	tick := time.NewTicker(readersEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			pl.refreshReaders()
		case <-pl.Self.Ctx.Done():
			return
		}
	}
}

// refreshReaders is one round of ReadersLoop. It forgets groups that nobody reads, unless a policy
// chose their readers: its next choice depends on the last.
func (pl *Placer) refreshReaders() {
	for group, known := range pl.readers.Range {
		r := known.(*groupReaders)
		if r.chosen == nil && r.unused.Add(1) > readersRounds || !pl.updateReaders(group.(string), r) {
			pl.readers.Delete(group)
		}
	}
}

// updateReaders computes a group's readers. It returns false if there is no such group.
func (pl *Placer) updateReaders(group string, r *groupReaders) bool {
	cat := pl.Catalog.Current()
	g, ok := cat.Group(group)
	if !ok {
		return false
	}
	reports := map[txlog.NodeID]monitor.NodeReport{}
	for _, p := range cat.Replicas(g.Name) {
		if report, ok := pl.Monitor.CachedReport(p.Node); ok {
			reports[p.Node] = report
		}
	}
	states := pl.Monitor.States(g.Name)
	set := pl.readersOf(cat, g.Name, reports, states)
	r.chosen = pl.keepChosen(set, pl.readerInput(time.Now(), cat, g, reports, states), r.chosen)
	r.set.Store(set)
	return true
}
