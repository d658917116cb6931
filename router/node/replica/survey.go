package replica

import (
	"sync"
	"time"

	"lockstep/router/node/process"
)

// Survey keeps what was last read from a replica. It reads in the background, because neither a
// heartbeat nor a scrape may wait for a replica that hangs. Its users keep one in [Local].
type Survey[T any] struct {
	mu      sync.Mutex
	running chan struct{} // closed at the end of the reading; nil: there is none
	ended   time.Time
	found   T
}

// Refresh begins a reading if the last one is older than maxAge. It returns a channel that is closed
// at the end of the reading, or nil if there is none.
func (s *Survey[T]) Refresh(self *process.Process, maxAge time.Duration, read func() T) <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.running == nil && time.Since(s.ended) >= maxAge {
		s.running = make(chan struct{})
		self.GoUnlessStopping(func() {
			found := read()
			s.mu.Lock()
			defer s.mu.Unlock()
			close(s.running)
			s.running, s.ended, s.found = nil, time.Now(), found
		})
	}
	return s.running
}

// Last returns the result of the last reading, or the zero value.
func (s *Survey[T]) Last() T {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.found
}

// Forget drops the result of the last reading.
func (s *Survey[T]) Forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	var none T
	s.found = none
}
