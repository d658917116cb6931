package placer

import (
	"slices"
	"sync"
	"time"

	"lockstep/router/node/replica"
)

// paceLog has the recent revisions of a primary with their times, oldest first.
type paceLog struct {
	mu   sync.Mutex
	term uint64
	pace []paceAt
}

// paceAt is when the primary was seen at a revision first.
type paceAt struct {
	at       time.Time
	revision uint64
}

// NoteRevision notes the primary's revision, for how long others are behind.
func NoteRevision(c *replica.Replica) (newTerm bool) {
	s := replica.Local[paceLog](c)
	_, term, _ := c.Log.Leader()
	revision := c.State.Position().Revision
	s.mu.Lock()
	defer s.mu.Unlock()
	if newTerm = s.term != term; newTerm {
		s.term, s.pace = term, nil
	}
	if k := len(s.pace); k > 0 && s.pace[k-1].revision == revision {
		return newTerm
	}
	if len(s.pace) == paceKept {
		s.pace = slices.Delete(s.pace, 0, 1)
	}
	s.pace = append(s.pace, paceAt{time.Now(), revision})
	return newTerm
}

// behind is for how long the primary has had more than a revision.
func (s *paceLog) behind(revision uint64) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range s.pace {
		if s.pace[i].revision > revision {
			return time.Since(s.pace[i].at)
		}
	}
	return 0
}
