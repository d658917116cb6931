package bench

import "time"

// These are the Go client's values: a primary that fails or is slower than shortcutPatience gets no
// transactions directly for shortcutPause.
const (
	shortcutPatience = 200 * time.Millisecond
	shortcutPause    = 5 * time.Second
)

// shortcut sends a worker's single transactions to the group's primary, as the Go client does. Reads
// and batches stay on the worker's own node. Runs with faults don't use it, so that every node has
// clients when it fails.
type shortcut struct {
	on      bool
	known   bool
	primary int
	resume  time.Time // end of the pause after a failure
}

// or returns the primary if it is known, and otherwise the usual node.
func (s *shortcut) or(usual int) int {
	if s.known {
		return s.primary
	}
	return usual
}

// learn reads the result of an attempt.
func (s *shortcut) learn(all *servers, x *exchange, definite bool) {
	if !s.on || x.sent.Before(s.resume) {
		return
	}
	if !definite || time.Since(x.sent) > shortcutPatience {
		s.known, s.resume = false, time.Now().Add(shortcutPause)
		return
	}
	address := x.resp.Header.Peek("Lockstep-Primary")
	for i, host := range all.hosts {
		if host.Addr == string(address) {
			s.known, s.primary = true, i
		}
	}
}

// followPrimary turns the shortcut on or off. The workers must not be running.
func (p *workerPool) followPrimary(on bool) {
	for _, w := range p.workers {
		w.shortcut = shortcut{on: on}
	}
}
