package placer

import (
	"math"
	"slices"
	"sync"
	"time"

	"lockstep/router/node/catalog"
	"lockstep/router/node/monitor"
	"lockstep/router/node/replica"
	"lockstep/txlog"
)

// revisionSamples is how many samples a primary keeps. The older ones are thinned out.
const revisionSamples = 300

// revisionLog has the recent revisions of a primary with their times, oldest first.
type revisionLog struct {
	mu      sync.Mutex
	term    uint64
	samples []revisionTime
}

// revisionTime is the time at which the primary was first seen at a revision.
type revisionTime struct {
	at       time.Time
	revision uint64
}

// NoteRevision samples the primary's revision, to measure lag in time. It reports whether a new
// term has started.
func NoteRevision(c *replica.Replica) (newTerm bool) {
	s := replica.Local[revisionLog](c)
	_, term, _ := c.Log.Leader()
	revision := c.State.Position().Revision
	s.mu.Lock()
	defer s.mu.Unlock()
	if newTerm = s.term != term; newTerm {
		s.term, s.samples = term, nil
	}
	if k := len(s.samples); k > 0 && s.samples[k-1].revision == revision {
		return newTerm
	}
	if len(s.samples) == revisionSamples {
		s.thin()
	}
	s.samples = append(s.samples, revisionTime{time.Now(), revision})
	return newTerm
}

// thin drops the sample whose loss matters least: its neighbours are closest together for their age.
func (s *revisionLog) thin() {
	now, drop, least := time.Now(), 1, math.Inf(1)
	for i := 1; i < len(s.samples)-1; i++ {
		if gap := float64(s.samples[i+1].at.Sub(s.samples[i-1].at)) / float64(now.Sub(s.samples[i].at)+1); gap < least {
			drop, least = i, gap
		}
	}
	s.samples = slices.Delete(s.samples, drop, drop+1)
}

// AddToReport adds to a primary's report how far the group's standbys are behind in time.
func (pl *Placer) AddToReport(c *replica.Replica, r *monitor.ReplicaReport) {
	for _, p := range pl.Catalog.Current().DataReplicas(c.Group) {
		if p.Kind != catalog.KindStandby || p.Node == pl.Self.ID {
			continue
		}
		if behind := pl.lagTime(c, p.Node); behind > 0 {
			if r.BehindMillis == nil {
				r.BehindMillis = map[uint64]int64{}
			}
			// Unchanged reports aren't sent, so a standby that is away must not change each one.
			if behind > time.Minute {
				behind = behind.Truncate(time.Second)
			}
			r.BehindMillis[p.ID] = behind.Milliseconds()
		}
	}
}

// lagTime returns how far another node's replica is behind the local one. The samples begin at the
// election, so for a standby that was behind before, the time of its state counts.
func (pl *Placer) lagTime(c *replica.Replica, node txlog.NodeID) time.Duration {
	last, _ := pl.Monitor.PeerReport(node) // also if it is old
	has, samples := last.Groups[c.Group], replica.Local[revisionLog](c)
	behind := samples.behind(has.Revision)
	if samples.beganAfter(has.Revision) && has.TimeMillis > 0 {
		return max(behind, pl.Self.Clock.Now().Sub(time.UnixMilli(has.TimeMillis)))
	}
	return behind
}

// beganAfter reports whether the primary was past a revision when it was elected.
func (s *revisionLog) beganAfter(revision uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.samples) > 0 && s.samples[0].revision > revision
}

// behind returns how long the primary has been past a revision.
func (s *revisionLog) behind(revision uint64) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range s.samples {
		if s.samples[i].revision > revision {
			return time.Since(s.samples[i].at)
		}
	}
	return 0
}
