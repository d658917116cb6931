package trial

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"lockstep/bench/await"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/harness"
	"lockstep/bench/load"
	"lockstep/bench/record"
	"lockstep/bench/report"
	"lockstep/bench/stats"
)

// Strike is the set of processes that are killed at the same time.
type Strike string

// The kinds of strikes.
const (
	StrikePrimary Strike = "primary"
	StrikeOne     Strike = "one" // any one node
	StrikeTwo     Strike = "two"
	StrikeAll     Strike = "all"
)

// The time until a killed process is restarted, drawn for each process.
const (
	shortestDowntime = 50 * time.Millisecond
	longestDowntime  = time.Second
)

// striker kills and restarts processes, by a plan made from its seed.
type striker struct {
	cluster *cluster.Cluster
	gaps    *load.GapMeter
	every   time.Duration // average time between the end of a strike and the next one
	random  *rand.Rand
	script  []Strike       // the first strikes
	course  *record.Course // records the times

	kills, restarts int // processes
	strikes         map[Strike]int
	longest         []float64 // gap of each strike, in milliseconds
}

func newStriker(c *cluster.Cluster, gaps *load.GapMeter, every time.Duration, seed uint64, script []Strike) *striker {
	return &striker{
		cluster: c, gaps: gaps, every: every, random: rand.New(rand.NewPCG(seed, seed)), script: script,
		strikes: map[Strike]int{},
	}
}

// run makes strikes until the context ends; then all processes run. It calls scripted when the
// script is done.
func (s *striker) run(ctx context.Context, scripted func()) error {
	for _, kind := range s.script {
		if err := s.strike(ctx, kind); err != nil {
			return err
		}
		if err := s.awaitRecovery(ctx); err != nil {
			return err
		}
	}
	scripted()
	for await.Sleep(ctx, s.pause()) {
		if err := s.strike(ctx, s.draw()); err != nil {
			return err
		}
	}
	return nil
}

// pause returns the time until the next strike: a quarter to seven quarters of the average, so that
// some strikes hit a cluster that is still recovering.
func (s *striker) pause() time.Duration {
	return s.every/4 + time.Duration(s.random.Int64N(int64(s.every)*3/2))
}

// draw draws a kind of strike.
func (s *striker) draw() Strike {
	switch n := s.random.IntN(10); {
	case n < 3:
		return StrikePrimary
	case n < 6:
		return StrikeOne
	case n < 8:
		return StrikeTwo
	}
	return StrikeAll
}

// strike kills processes and restarts them after a while.
func (s *striker) strike(ctx context.Context, kind Strike) error {
	victims, err := s.victims(ctx, kind)
	if err != nil {
		return err
	}
	if len(victims) == 0 {
		return nil
	}
	s.note()
	s.strikes[kind]++
	s.kills += s.cluster.Kill(victims...)
	began := time.Now()
	downtime := make([]time.Duration, len(victims))
	for i := range downtime {
		downtime[i] = shortestDowntime + time.Duration(s.random.Int64N(int64(longestDowntime-shortestDowntime)))
	}
	slices.Sort(downtime)
	for i, n := range victims {
		await.Sleep(ctx, time.Until(began.Add(downtime[i]))) // if ctx ends, they are restarted immediately
		if err := s.cluster.Start(n); err != nil {
			return err
		}
		s.restarts++
	}
	s.course.Note(report.Event{What: "kill " + string(kind), Fault: true}, began, time.Now())
	return nil
}

// note records the longest gap since the strike before. If nothing has committed since then, both
// strikes share one gap, which is still open.
func (s *striker) note() {
	if gap := s.gaps.Longest(); len(s.strikes) > 0 && gap > 0 {
		s.longest = append(s.longest, stats.Millis(gap))
	}
	s.gaps.Reset()
}

// victims returns the processes to kill, in random order.
func (s *striker) victims(ctx context.Context, kind Strike) ([]*cluster.Node, error) {
	nodes := slices.Clone(s.cluster.Nodes())
	s.random.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	switch kind {
	case StrikePrimary:
		n, err := s.cluster.PrimaryNode(ctx)
		if ctx.Err() != nil {
			return nil, nil
		}
		if err != nil {
			return nil, fmt.Errorf("looking for the primary to kill: %w", err)
		}
		return []*cluster.Node{n}, nil
	case StrikeOne:
		return nodes[:1], nil
	case StrikeTwo:
		return nodes[:2], nil
	case StrikeAll:
		return nodes, nil
	}
	return nil, fmt.Errorf("strike %q: there are %s, %s, %s and %s", kind, StrikePrimary, StrikeOne, StrikeTwo, StrikeAll)
}

// awaitRecovery waits until every node is ready again and transactions commit.
func (s *striker) awaitRecovery(ctx context.Context) error {
	if err := harness.AwaitReady(ctx, s.cluster); err != nil {
		return err
	}
	return cmp.Or(s.gaps.AwaitCommit(ctx, 0), s.cluster.Fault())
}
