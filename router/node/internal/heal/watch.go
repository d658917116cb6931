package heal

import (
	"math"
	"time"

	"lockstep/router/api"
)

// Watch remembers since when nodes answer, copies are lost or misplaced, and new copies stand still. The zero value
// has seen nothing. A leader begins with that, because it can't know what happened while another one decided.
type Watch struct {
	answering map[string]time.Time
	lost      map[place]time.Time
	misplaced map[place]time.Time
	joining   map[place]standing
}

type place struct{ group, node string }

// standing is the best that a new copy has reached, and when. A copy that keeps starting again gets no further.
type standing struct {
	received int64
	lag      uint64 // unknownLag until it has a revision
	since    time.Time
}

const unknownLag = math.MaxUint64

// After returns the watch that has also seen the cluster at this time. What the cluster doesn't show is forgotten.
func (w Watch) After(now time.Time, c *Cluster) Watch {
	next := Watch{map[string]time.Time{}, map[place]time.Time{}, map[place]time.Time{}, map[place]standing{}}
	for i := range c.Nodes {
		if n := &c.Nodes[i]; n.Answers {
			next.answering[n.Name] = since(w.answering, n.Name, now)
		}
	}
	split := c.splitSites()
	for i := range c.Groups {
		g := &c.Groups[i]
		if !g.hasMajority() {
			continue
		}
		for _, m := range c.Misplaced(g) {
			if at := (place{g.Name, m.Node}); !g.on(m.Node).Joining {
				next.misplaced[at] = since(w.misplaced, at, now)
			}
		}
		for _, o := range g.Copies {
			at, n := place{g.Name, o.Node}, c.node(o.Node)
			// An election in the group doesn't begin the wait again, or a policy that often moves primaries would end healing.
			isMissed := !n.Answers && !c.hears(g, o.Node)
			mayBeSplitOff := split[n.Site] && !g.isArriving(&o) // giving up a new copy is safe even then
			if isMissed && !mayBeSplitOff {
				next.lost[at] = since(w.lost, at, now)
			}
			if g.isArriving(&o) {
				next.joining[at] = w.joining[at].after(now, o.Progress)
			}
		}
	}
	return next
}

func since[K comparable](known map[K]time.Time, key K, now time.Time) time.Time {
	if t, ok := known[key]; ok {
		return t
	}
	return now
}

func (s standing) after(now time.Time, p api.Progress) standing {
	if s.since.IsZero() {
		s = standing{lag: unknownLag, since: now}
	}
	if p.ReceivedBytes > s.received {
		s.received, s.since = p.ReceivedBytes, now
	}
	lag := p.Of - min(p.Revision, p.Of)
	if p.Revision > 0 && lag < s.lag {
		s.lag, s.since = lag, now
	}
	return s
}

// Fill sets the cluster's durations.
func (w Watch) Fill(now time.Time, c *Cluster) {
	for i := range c.Nodes {
		c.Nodes[i].Steady = now.Sub(since(w.answering, c.Nodes[i].Name, now))
	}
	for i := range c.Groups {
		g := &c.Groups[i]
		for k := range g.Copies {
			o := &g.Copies[k]
			at := place{g.Name, o.Node}
			o.Lost = now.Sub(since(w.lost, at, now))
			o.Misplaced = now.Sub(since(w.misplaced, at, now))
			if s, ok := w.joining[at]; ok {
				o.Stalled = now.Sub(s.since)
			}
		}
	}
}
