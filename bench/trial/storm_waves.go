package trial

import (
	"context"
	"fmt"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"lockstep/bench/await"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/harness"
	"lockstep/bench/report"
)

// makeWaves makes one wave after another until the time is up or the script is done.
func (s *storm) makeWaves(ctx context.Context) error {
	script := s.Script
	for number := 1; ; number++ {
		var wave []Stroke
		if len(s.Script) == 0 {
			if time.Since(s.began) >= s.Time {
				return nil
			}
			wave = drawWave(s.Seed, number, s.faults, s.Longest)
		} else {
			end := 0
			for end < len(script) && script[end].Wave == script[0].Wave {
				end++
			}
			if wave, script = script[:end], script[end:]; len(wave) == 0 {
				return nil
			}
		}
		if err := s.wave(ctx, wave); err != nil {
			return fmt.Errorf("wave %d: %w", number, err)
		}
		s.result.Waves++
	}
}

// wave makes strokes that overlap, ends them, and waits until transactions commit.
func (s *storm) wave(ctx context.Context, strokes []Stroke) error {
	began := time.Now()
	s.suspects, s.struck = nil, map[*cluster.Node]int{}
	if err := await.Beside(ctx, s.watchSuspects, func(ctx context.Context) error { return s.overlap(ctx, strokes) }); err != nil {
		return err
	}
	for _, n := range s.suspects {
		if err := s.cluster.Revive(ctx, n); err != nil {
			return err
		}
	}
	s.pool.ResetNodes()
	err := s.pool.Gaps.AwaitCommit(ctx, 0)
	var names []string
	for _, k := range strokes {
		names = append(names, k.Fault)
	}
	s.course.Note(report.Event{What: strings.Join(names, ", "), Fault: true}, began, time.Now())
	return err
}

// overlap makes each stroke at its time, and waits until all have ended.
func (s *storm) overlap(ctx context.Context, strokes []Stroke) error {
	g, ctx := errgroup.WithContext(ctx)
	for _, k := range strokes {
		g.Go(func() error {
			await.Sleep(ctx, k.After)
			s.countStroke(k, 1)
			defer s.countStroke(k, -1)
			if err := s.stroke(ctx, k); err != nil {
				return fmt.Errorf("%s: %w", k, err)
			}
			return nil
		})
	}
	return g.Wait()
}

// leftOut is the prefix of the message about a stroke that isn't supported here.
const leftOut = "left out: "

// stroke makes one stroke, and logs it before and after.
func (s *storm) stroke(ctx context.Context, k Stroke) error {
	f, err := harness.Find("fault", k.Fault, stormFaults())
	if err != nil {
		return err
	}
	s.Progress(k.String())
	at := time.Since(s.began).Seconds()
	end, what, err := f.do(ctx, s, k)
	if err == nil && end != nil {
		await.Sleep(ctx, k.For)
		err = end()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !strings.HasPrefix(what, leftOut) {
		s.result.Faults[k.Fault]++
	}
	if err != nil {
		what = "failed: " + err.Error()
	}
	s.OnStroke(strings.ReplaceAll(fmt.Sprintf("%s  # %.1f to %.1f s  %s", k, at, time.Since(s.began).Seconds(), what), "\n", " | "))
	return err
}

// nodes returns the nodes that a stroke affects.
func (s *storm) nodes(k Stroke) (all []*cluster.Node) {
	for _, number := range k.Nodes {
		all = append(all, s.cluster.Nodes()[number-1])
	}
	return all
}

func (s *storm) damaged(what, how string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.result.Damage[what+": "+how]++
}

// refused counts an operator's action that failed during a fault. This is not a failure of the run.
func (s *storm) refused(err error) (what string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.result.Refused++
	return "refused: " + err.Error()
}

// suspectsEvery is how often a storm looks for nodes that have ended by themselves.
const suspectsEvery = 500 * time.Millisecond

// restart restarts a node that has ended by itself. It may do so once more before the wave ends.
func (s *storm) restart(n *cluster.Node) error {
	err := s.cluster.Start(n)
	n.MayEnd(true)
	return err
}

// suspect makes the wave restart the node if it has ended by itself.
func (s *storm) suspect(n *cluster.Node) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.suspects = append(s.suspects, n)
}

// countStroke counts a stroke that begins (1) or ends (-1) at its nodes.
func (s *storm) countStroke(k Stroke, change int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, n := range s.nodes(k) {
		s.struck[n] += change
	}
}

// watchSuspects restarts nodes that end after their fault, as a service manager would, until stop
// is closed. Another stroke of the wave may need them: a drain waits for the node that takes the copies.
func (s *storm) watchSuspects(_ context.Context, stop <-chan struct{}) error {
	tick := time.NewTicker(suspectsEvery)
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
			if err := s.restart(n); err != nil {
				return err
			}
		}
	}
	return nil
}
