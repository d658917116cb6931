package router

import (
	"sync"
	"time"

	"lockstep/router/api"
)

// piecePacer lets one piece at a time into a group's log from this node, and pauses after it while
// the group has other work. Transactions wait while a piece is written and applied.
type piecePacer struct {
	once sync.Once
	lock chan struct{}

	// These describe the last piece.
	revision uint64
	writes   int64
	ended    time.Time
	pause    time.Duration
}

// turn calls write when the next piece may go. write returns the piece's revision, and the group's
// count of pieces if it is known.
func (pp *piecePacer) turn(s *Server, deadline time.Time, write func() (revision uint64, writes int64, p *api.Problem)) *api.Problem {
	pp.once.Do(func() { pp.lock = make(chan struct{}, 1) })
	timeout := time.NewTimer(time.Until(deadline))
	defer timeout.Stop()
	select {
	case pp.lock <- struct{}{}:
		defer func() { <-pp.lock }()
	case <-timeout.C:
		return &api.Problem{Code: "overloaded", Detail: "too many uploads to this group are waiting"}
	}
	if wait := time.Until(pp.ended.Add(pp.pause)); wait > 0 {
		s.rest(wait)
	}
	began := time.Now()
	revision, writes, p := write()
	if p == nil {
		pp.note(revision, max(writes, pp.writes+1), began, time.Now())
	}
	return p
}

// note computes the pause from the rate of the transactions between the last two pieces.
func (pp *piecePacer) note(revision uint64, writes int64, began, ended time.Time) {
	others := max(0, int64(revision-pp.revision)-(writes-pp.writes))
	busy := min(1, float64(others)/ended.Sub(pp.ended).Seconds()/busyGroupRate)
	pp.pause = min(time.Duration(busy*piecePauseFactor*float64(ended.Sub(began))), maxPiecePause)
	pp.revision, pp.writes, pp.ended = revision, writes, ended
}
