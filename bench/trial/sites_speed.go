package trial

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"lockstep/bench/await"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/fault"
	"lockstep/bench/load"
	"lockstep/bench/stats"
	"lockstep/router/client"
)

// The goals for what a standby costs, and how well it follows.
const (
	latencyGoal   = 1.2
	lagGoalMillis = 1000
	// lagLeastRate is the share of the target rate below which a short lag proves nothing.
	lagLeastRate = 0.9
)

// transfers loads a group for the transfers of bench throughput. They go to the primary.
func (s *twoSites) transfers(ctx context.Context, gs *load.Groups, connections, batch int) error {
	w, err := load.FindWorkload("transfer")
	if err != nil {
		return err
	}
	o := load.Options{Group: s.cluster.Group + "-bank", Groups: 1, Connections: connections, Batch: batch, Size: s.Accounts, Seed: s.Seed, Progress: s.Progress}
	if err := gs.Fill(ctx, s.cluster, w, o); err != nil {
		return err
	}
	gs.All[0].Pool.FollowPrimary(true)
	return s.awaitStandby(ctx)
}

// measure sends transfers at a rate; 0: as many as possible.
func (s *twoSites) measure(ctx context.Context, gs *load.Groups, rate float64) (stats.Figures, error) {
	from := time.Now().Add(s.Time / 5) // after a warm-up
	m, _, err := gs.Work(ctx, rate, from, from.Add(s.Time))
	if err != nil {
		return stats.Figures{}, err
	}
	if m.Committed == 0 {
		return stats.Figures{}, fmt.Errorf("nothing committed for %v", s.Time)
	}
	return m.Figures(false), nil
}

// auditTransfers runs the checks of bench throughput, and compares the copies of both sites.
func (s *twoSites) auditTransfers(ctx context.Context, gs *load.Groups) (check.Results, error) {
	// The audit needs a history. Its clients don't run earlier, because they would change the figures.
	if err := await.Beside(ctx, gs.Observe, func(context.Context) error { return nil }); err != nil {
		return nil, err
	}
	equal, err := s.checkAllCopies(ctx, gs.All[0].Name)
	if err != nil {
		return nil, err
	}
	checks, err := gs.Audit(ctx)
	return append(checks, equal), err
}

// latency measures one client's commits in turns, with the standby running and stopped. Each pair of
// turns gives a ratio, so a machine that slowly changes its speed affects both alike.
func (s *twoSites) latency(ctx context.Context) (check.Results, error) {
	var gs load.Groups
	defer gs.Close()
	if err := s.transfers(ctx, &gs, 1, 1); err != nil {
		return nil, err
	}
	var running, stopped, ratios []float64
	for range s.Turns {
		with, err := s.measure(ctx, &gs, 0)
		if err != nil {
			return nil, err
		}
		s.Progress("stopping the standby")
		var all sync.WaitGroup
		for _, n := range s.west.nodes {
			all.Go(n.Stop)
		}
		all.Wait()
		without, err := s.measure(ctx, &gs, 0)
		if err != nil {
			return nil, err
		}
		running, stopped, ratios = append(running, *with.P50), append(stopped, *without.P50), append(ratios, *with.P50 / *without.P50)
		if err := fault.Start(s.cluster, s.west.nodes...); err != nil {
			return nil, err
		}
		// A comparison ends only when all copies have caught up.
		if equal, err := s.checkAllCopies(ctx, gs.All[0].Name); err != nil || !equal.OK {
			return check.Results{equal}, err
		}
	}
	s.note("median commit, standby running", stats.Median(running), "ms").Runs = running
	s.note("median commit, standby stopped", stats.Median(stopped), "ms").Runs = stopped
	ratio := s.note("running relative to stopped", stats.Median(ratios), "times")
	ratio.Runs = ratios
	ratio.atMost(latencyGoal)
	return s.auditTransfers(ctx, &gs)
}

// lag finds the peak rate, and measures how far the standby is behind at half of it.
func (s *twoSites) lag(ctx context.Context) (check.Results, error) {
	var gs load.Groups
	defer gs.Close()
	if err := s.transfers(ctx, &gs, s.Connections, s.Batch); err != nil {
		return nil, err
	}
	peak, err := s.measure(ctx, &gs, 0)
	if err != nil {
		return nil, err
	}
	// What the peak has left behind must not count.
	m := &lagMeter{twoSites: s, group: gs.All[0].Name}
	if equal, err := s.checkAllCopies(ctx, m.group); err != nil || !equal.OK {
		return check.Results{equal}, err
	}
	var half stats.Figures
	target := *peak.PerSecond / 2
	err = await.Beside(ctx, m.watch, func(ctx context.Context) (err error) {
		half, err = s.measure(ctx, &gs, target)
		return err
	})
	if err != nil {
		return nil, err
	}
	s.note("peak rate", *peak.PerSecond, perSecond)
	s.note("rate while measuring", *half.PerSecond, perSecond)
	s.note("best copy behind, median", stats.Median(m.best), "ms")
	s.note("best copy behind, most", slices.Max(m.best), "ms")
	s.note("last copy behind, median", stats.Median(m.last), "ms")
	s.note("last copy behind, most", slices.Max(m.last), "ms").judgeLag(*half.PerSecond, target)
	s.note("by site status, median", stats.Median(m.reported), "ms")
	s.note("by site status, most", slices.Max(m.reported), "ms").judgeLag(*half.PerSecond, target)
	return s.auditTransfers(ctx, &gs)
}

// judgeLag sets the goal of a lag that was measured at a rate.
func (f *Figure) judgeLag(rate, target float64) {
	least := lagLeastRate * target
	f.judge(fmt.Sprintf("below %d at %.0f %s or more", lagGoalMillis, least, perSecond), f.Value < lagGoalMillis && rate >= least)
}

// lagMeter measures the standby's lag in milliseconds, with this process's clock alone.
type lagMeter struct {
	*twoSites
	group      string
	best, last []float64 // from a write's acknowledgement until one copy has it, and until all have it
	reported   []float64 // by the cluster, of the best copy
}

func (m *lagMeter) watch(ctx context.Context, stop <-chan struct{}) error {
	var copies []*client.Client
	defer func() { cluster.CloseClients(copies) }()
	for _, n := range m.west.nodes {
		one, err := m.cluster.ClientOf(n.HTTP)
		if err != nil {
			return err
		}
		copies = append(copies, one)
	}
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return await.Repeat(ctx, stop, func() error { return m.follow(ctx, copies) }) })
	g.Go(func() error { return await.Repeat(ctx, stop, func() error { return m.ask(ctx) }) })
	return g.Wait()
}

// follow writes a row, and looks for it with local reads at each node of the standby.
func (m *lagMeter) follow(ctx context.Context, copies []*client.Client) error {
	id := "marker-" + load.NewRun() + load.NewRun()
	doc := fmt.Appendf(nil, `{"procedure":"open","params":{"id":%q,"owner":"bench","balance":0}}`, id)
	if _, err := m.cluster.Client().Transact(ctx, m.group, doc, ""); err != nil {
		return fmt.Errorf("writing a marker: %w", err)
	}
	written, took := time.Now(), make([]float64, len(copies))
	ctx, cancel := context.WithTimeout(ctx, cluster.Patience)
	defer cancel()
	g, ctx := errgroup.WithContext(ctx)
	for i, one := range copies {
		g.Go(func() error {
			defer func() { took[i] = stats.Millis(time.Since(written)) }()
			return await.Until(ctx, m.west.nodes[i].Name+" has the marker", func(ctx context.Context) error {
				_, _, err := one.Row(ctx, m.group, "accounts", []string{id}, client.ReadOptions{Consistency: "local"})
				return err
			})
		})
	}
	err := g.Wait()
	m.best, m.last = append(m.best, slices.Min(took)), append(m.last, slices.Max(took))
	return err
}

func (m *lagMeter) ask(ctx context.Context) error {
	status, err := siteStatus(ctx, m.cluster.Client())
	if err != nil {
		return err
	}
	for _, g := range status.Groups {
		if g.Group == m.group && g.Node != "" {
			m.reported = append(m.reported, float64(g.LagMillis))
			await.Sleep(ctx, siteStatusEvery)
			return nil
		}
	}
	return fmt.Errorf("site status shows no standby copy of %s: %+v", m.group, status.Groups)
}
