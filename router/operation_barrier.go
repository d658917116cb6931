package router

import (
	"time"

	"lockstep/engine/entry"
	"lockstep/router/api"
)

// awaitBarrier waits as long as a transaction would, and reports whether the way is free.
func (s *Server) awaitBarrier(rq *Request, f *localGroup) bool {
	for began, pause := time.Now(), heldPauseMin; f.HasOpenBarrier(); pause = min(2*pause, heldPauseMax) {
		if time.Since(began) > heldPatience || time.Until(rq.Deadline) < pause+heldPauseMax || !s.rest(pause) {
			return false
		}
	}
	return true
}

// refuseByBarrier refuses an operation, unless it is a retry of one that has an outcome.
func (s *Server) refuseByBarrier(rq *Request, f *localGroup, op *Operation, result any) (revision uint64, p *api.Problem) {
	held := rowHeld()
	held.Detail = "a transaction across groups holds the group: send it again; lockstep status lists the transactions in doubt"
	if op.Key == "" {
		return 0, held
	}
	id := entry.ParseID(op.Key)
	id.Caller = rq.Caller.Who().Name
	held.Unknown = f.Pending(id)
	if p := s.linearize(f, rq.Deadline, s.patience(rq.Deadline)); p != nil {
		return 0, p
	}
	if revision, p = rq.Recall(op, result); revision == 0 && p == nil {
		p = held
	}
	return revision, p
}
