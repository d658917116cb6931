package placer

import (
	"slices"
	"sync"
	"time"

	"lockstep/router/node/replica"
)

// revisionSamples is how many samples a primary keeps: one minute's worth under load.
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
		s.samples = slices.Delete(s.samples, 0, 1)
	}
	s.samples = append(s.samples, revisionTime{time.Now(), revision})
	return newTerm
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
