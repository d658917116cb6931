package clusterbackup

import (
	"context"
	"maps"
	"slices"
	"time"

	"lockstep/router/node/catalog"
)

// chain is a state of a group and its log from there, without a gap. Writer.mu guards it.
type chain struct {
	group             string
	shard, firstShard uint64
	created           time.Time
	absent            time.Time // when its group didn't exist yet, or zero if that is unknown or past
	ctx               context.Context
	cancel            context.CancelFunc

	// These are rounds: the last that listed its group, the one in which its first state began, and the
	// last that proved its history.
	round, begun, watched uint64
	cutIn                 uint64 // the first round whose point has it

	down    string    // why the end of its log is unknown, if it is
	failing time.Time // since when it is down or its states fail, or zero
	givenUp bool      // that has lasted and it has no files, so nobody waits for it

	first   uint64    // the index of its first state
	saved   Position  // how far the files reach; zero until the first state has begun
	current time.Time // the beginning of the last round in which that was the end of the log
	based   bool      // the first state is stored
	broken  bool      // the files have a gap or can't be executed, so another chain must take over
	signed  bool      // the folder has the group's sign for packs
	links   []link    // from the state of its share on

	// The next point may reach cut. tail has the entries from there to scanned, which is less than saved
	// only while an adopted chain reads them again.
	cut, scanned uint64
	tail         []step
	runs         map[string]uint64
	// inPoint is its share of the last point. At first it is nil, or that of the group's former chain with the links former.
	inPoint *Group
	former  []link

	stateIndex uint64 // of the last state
	stateTime  time.Time
	saving     bool // a state is under way
	failure    *stateError
}

// link is a state or a log of a chain, in the file that has it.
type link struct {
	file  *StoredFile
	to    uint64
	state bool
	time  time.Time // of a state
}

// newChain replaces a group's chain. w.mu is held.
func (w *Writer) newChain(group string, shard, firstShard uint64) *chain {
	c := &chain{group: group, shard: shard, firstShard: firstShard, created: w.now, absent: w.listed, runs: map[string]uint64{}}
	c.ctx, c.cancel = context.WithCancel(w.ctx)
	old := w.chains[group]
	w.chains[group] = c
	if old == nil {
		if w.last != nil && slices.Contains(w.last.Missing, group) {
			c.absent = w.last.absent(group)
		}
		return c
	}
	old.cancel()
	if old.firstShard == firstShard {
		c.created, c.absent, c.inPoint, c.failure, c.former = old.created, old.absent, old.inPoint, old.failure, old.former
		c.failing = old.failing
		if old.cut > 0 {
			c.former = old.links
		}
	}
	return c
}

func (c *chain) describe() string { return Describe(c.group) }

// Describe returns the words for a group of a point.
func Describe(group string) string {
	if group == catalog.SystemGroup {
		return "the catalog"
	}
	return "group " + group
}

// share returns the chain's share of a point that takes some steps of its tail.
func (c *chain) share(index uint64, takes int, waitsFor string, began time.Time) *Group {
	g := &Group{Name: c.group, Shard: c.shard, FirstShard: c.firstShard, First: c.first, Index: index, Time: c.current, Saved: c.saved, WaitsFor: waitsFor}
	for i, s := range c.tail[takes:] {
		if g.LeftOut += s.items; i == 0 && (s.blind || s.millis == 0) {
			g.Time = time.Time{}
		} else if at := time.UnixMilli(s.millis).UTC(); i == 0 && at.Before(g.Time) {
			g.Time = at
		}
	}
	if c.inPoint != nil && c.inPoint.Time.After(g.Time) {
		g.Time = c.inPoint.Time
	} else if g.Time.IsZero() {
		g.Time = c.created
	}
	if g.Time.After(began) { // a clock was ahead, and that time must not count as saved from now on
		c.current, g.Time = began, began
	}
	return g
}

// moveTo forgets the steps that a point has taken, and the files that it no longer needs.
func (c *chain) moveTo(index uint64, takes int) {
	if takes > 0 {
		c.tail = slices.Delete(c.tail, 0, takes)
		maps.DeleteFunc(c.runs, func(_ string, at uint64) bool { return at <= index })
	}
	c.cut = index
	if base, ok := c.base(); ok && c.cut > 0 {
		c.links = slices.DeleteFunc(c.links, func(l link) bool { return l != base && l.to <= base.to })
	}
	if len(c.tail) > maxTail {
		c.tail, c.runs = []step{{index: c.scanned, blind: true}}, map[string]uint64{}
	}
}

// base returns the state that its share of the point builds on.
func (c *chain) base() (link, bool) {
	links := c.links
	if c.cut == 0 {
		links = c.former
	}
	for _, l := range slices.Backward(links) {
		if l.state && c.inPoint != nil && l.to <= c.inPoint.Index {
			return l, true
		}
	}
	return link{}, false
}
