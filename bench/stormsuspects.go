package bench

import (
	"context"
	"time"
)

// tendEvery is how often a storm looks for nodes that have ended by themselves.
const tendEvery = 500 * time.Millisecond

// again restarts a node that has ended by itself. It may do so once more before the wave ends.
func (s *storm) again(n *Node) error {
	err := s.cluster.Start(n)
	n.mayEnd(true)
	return err
}

// suspect makes the wave restart the node if it has ended by itself.
func (s *storm) suspect(n *Node) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.suspects = append(s.suspects, n)
}

// strike counts a stroke that begins (1) or ends (-1) at its nodes.
func (s *storm) strike(k Stroke, change int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, n := range s.nodes(k) {
		s.struck[n] += change
	}
}

// tendSuspects restarts nodes that end after their fault, as a service manager would, until stop
// is closed. Another stroke of the wave may need them: a drain waits for the node that takes the copies.
func (s *storm) tendSuspects(_ context.Context, stop <-chan struct{}) error {
	tick := time.NewTicker(tendEvery)
	defer tick.Stop()
	for {
		select {
		case <-stop:
			return nil
		case <-tick.C:
		}
		if err := s.restartSuspects(); err != nil {
			return err
		}
	}
}

func (s *storm) restartSuspects() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, n := range s.suspects {
		if s.struck[n] == 0 && n.PID() == 0 {
			if err := s.again(n); err != nil {
				return err
			}
		}
	}
	return nil
}
