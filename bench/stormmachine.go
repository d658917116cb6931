package bench

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"time"

	"lockstep/bench/tamper"
)

// Faults of a node's machine: slow or failing disk syncs, a jumping clock, too little memory.

// drawOf returns the random numbers for a stroke. The same line of the list gives the same numbers.
func drawOf(k Stroke) *rand.Rand { return rand.New(rand.NewPCG(uint64(k.Wave), uint64(k.After))) }

// slowSyncs delays each sync of a node by the same time.
func slowSyncs(_ context.Context, s *storm, k Stroke) (func() error, string, error) {
	if s.cluster.Syncs() == nil {
		return nil, leftOut + tamper.ErrSyncs.Error(), nil
	}
	late := drawTime(drawOf(k), longestSync)
	set := func(how tamper.How) {
		for _, n := range s.nodes(k) {
			s.cluster.Syncs().Set(n.PID(), how)
		}
	}
	set(tamper.How{Late: late})
	return func() error { set(tamper.How{}); return nil }, fmt.Sprintf("each by %v", late), nil
}

// failingTime is how long a node may keep running after a sync has failed.
const failingTime = 10 * time.Second

// failSyncs makes all syncs of a node fail. The node must notice: it must reject what it can't
// store, or end with a message.
func failSyncs(ctx context.Context, s *storm, k Stroke) (func() error, string, error) {
	if s.cluster.Syncs() == nil {
		return nil, leftOut + tamper.ErrSyncs.Error(), nil
	}
	n := s.nodes(k)[0]
	from, err := n.logSize()
	if err != nil {
		return nil, "", err
	}
	n.mayEnd(true)
	s.suspect(n)
	pid, before := n.PID(), s.cluster.Syncs().Failed()
	s.cluster.Syncs().Set(pid, tamper.How{Fail: true})
	return func() error {
		failed := s.cluster.Syncs().Failed() - before
		if failed == 0 {
			s.cluster.Syncs().Set(pid, tamper.How{})
			s.damaged(k.Fault, "nothing was to be synced")
			return nil
		}
		for patience := time.Now().Add(failingTime); n.PID() != 0; rest(ctx, pollEvery) {
			if time.Now().After(patience) {
				return fmt.Errorf("%d syncs of %s failed, but it continues", failed, n.Name)
			}
		}
		said, err := n.logSince(from)
		if err != nil {
			return err
		}
		if !strings.Contains(said, "input/output error") {
			return fmt.Errorf("%s ended without reporting that its disk fails:\n%s", n.Name, said[:min(len(said), shownLogBytes)])
		}
		s.damaged(k.Fault, "the node ended and said why")
		return s.again(n)
	}, "", nil
}

// jumpClocks makes the clocks of nodes jump, each by a different time, from seconds to years,
// forwards or back. At the end they jump back.
func jumpClocks(_ context.Context, s *storm, k Stroke) (func() error, string, error) {
	if !s.Cluster.clocks {
		return nil, leftOut + tamper.ErrClock.Error(), nil
	}
	random := drawOf(k)
	var what []string
	for _, n := range s.nodes(k) {
		ahead := time.Duration(math.Pow(longestJump.Seconds(), random.Float64())) * time.Second
		if random.IntN(2) == 0 {
			ahead = -ahead
		}
		if err := n.setClock(ahead); err != nil {
			return nil, "", err
		}
		what = append(what, fmt.Sprintf("%s by %v", n.Name, ahead))
	}
	return func() error {
		for _, n := range s.nodes(k) {
			if err := n.setClock(0); err != nil {
				return err
			}
		}
		return nil
	}, strings.Join(what, ", "), nil
}

// setClock sets the difference between a node's clock and the machine's, if the node runs.
func (n *Node) setClock(ahead time.Duration) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.run == nil || !n.running() {
		return nil
	}
	return n.clock.Set(ahead)
}

// leaveLittleMemory runs a node with so little memory that it collects garbage all the time.
func leaveLittleMemory(_ context.Context, s *storm, k Stroke) (func() error, string, error) {
	nodes := s.nodes(k)
	again := func(more ...string) error {
		nodes[0].stop()
		nodes[0].setEnvironment(more...)
		return s.startAll(nodes)
	}
	return func() error { return again() }, littleMemory, again("GOMEMLIMIT=" + littleMemory)
}

// leaveNoMemory limits a node to the memory that it has. It ends when it needs more.
func leaveNoMemory(_ context.Context, s *storm, k Stroke) (func() error, string, error) {
	n := s.nodes(k)[0]
	n.mayEnd(true)
	s.suspect(n)
	free, err := limitMemory(n.PID())
	if err != nil {
		return nil, leftOut + err.Error(), nil
	}
	return func() error {
		if n.PID() == 0 {
			s.damaged(k.Fault, "the node ended")
			return s.again(n)
		}
		s.damaged(k.Fault, "the node went on")
		return free()
	}, "", nil
}
