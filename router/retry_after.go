package router

import "lockstep/router/api"

// setRetryAfter sets Retry-After on a temporary refusal that has none yet: the time to drain the queue
// after an overload, or to elect a primary if there is none.
func (s *Server) setRetryAfter(p *api.Problem, f *localGroup) {
	if p.RetryAfter != 0 || !p.Temporary() {
		return
	}
	switch p.Code {
	case "overloaded":
		if p.RetryAfter = s.heavy.backlog(); !p.Heavy && f != nil {
			p.RetryAfter = f.Backlog()
		}
		p.RetryAfter = min(p.RetryAfter, maxBacklogAdvice)
	case "no_primary", "no_quorum":
		p.RetryAfter = 2 * s.cfg.Election // the first election may have no winner
	case "diverged":
		p.RetryAfter = divergedAdvice
	case "disk_full":
		p.RetryAfter = diskAdvice
	}
	if p.RetryAfter == 0 {
		p.RetryAfter = laterAdvice
	}
	p.RetryAfter = max(p.RetryAfter, minAdvice)
}
