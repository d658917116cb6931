package router

// setRetryAfter sets Retry-After on a temporary refusal that has none yet: the time to drain the queue
// after an overload, or to elect a primary if there is none.
func (s *Server) setRetryAfter(p *Problem, f *localGroup) {
	if p.retryAfter != 0 || !p.rule().later {
		return
	}
	switch p.Code {
	case "overloaded":
		if p.retryAfter = s.heavy.backlog(); !p.heavy && f != nil {
			p.retryAfter = f.Backlog()
		}
		p.retryAfter = min(p.retryAfter, maxBacklogAdvice)
	case "no_primary", "no_quorum":
		p.retryAfter = 2 * s.cfg.Election // the first election may have no winner
	case "diverged":
		p.retryAfter = divergedAdvice
	case "disk_full":
		p.retryAfter = diskAdvice
	}
	if p.retryAfter == 0 {
		p.retryAfter = laterAdvice
	}
	p.retryAfter = max(p.retryAfter, minAdvice)
}
