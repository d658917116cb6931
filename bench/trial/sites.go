package trial

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/harness"
	"lockstep/bench/load"
	"lockstep/bench/record"
	"lockstep/bench/report"
	"lockstep/bench/wire"
)

const (
	// maxSiteGroups and maxSiteBytes are more than six nodes on one machine handle well.
	maxSiteGroups = 100
	maxSiteBytes  = 64 << 30
)

// SitesConfig configures the scenarios of a cluster with a standby site.
type SitesConfig struct {
	Cluster     cluster.Config // bench must start it itself: no Servers
	Only        []string       // from SiteScenarios; none: all
	RoundTrip   time.Duration  // between the sites
	Time        time.Duration  // of each measurement, and of the load before a change
	Turns       int            // of latency, each with and without the standby
	Connections int            // of lag and switch
	Batch       int            // transfers in a request of lag
	Accounts    int
	DataBytes   int64 // further data of switch
	Groups      int   // of failover, return and cut-off
	Seed        uint64

	// Progress receives messages about the progress. OnGoal receives each figure as a line when its
	// scenario has passed. nil: none.
	Progress func(string)
	OnGoal   func(string)
}

// siteScenario runs on a new cluster whose standby has caught up.
type siteScenario struct {
	name string
	run  func(*twoSites, context.Context) (check.Results, error)
}

func (s siteScenario) String() string { return s.name }

func siteScenarios() []siteScenario {
	return []siteScenario{
		{"latency", (*twoSites).latency},
		{"lag", (*twoSites).lag},
		{"switch", (*twoSites).switchAndBack},
		{"failover", (*twoSites).failover},
		{"return", (*twoSites).oldSiteReturns},
		{"cut-off", (*twoSites).cutOff},
	}
}

// SiteScenarios returns the names of the scenarios.
func SiteScenarios() []string { return harness.Names(siteScenarios()) }

// Validate returns an error that names the first invalid field and the valid values.
func (c *SitesConfig) Validate() error {
	for _, name := range c.Only {
		if _, err := harness.Find("scenario", name, siteScenarios()); err != nil {
			return err
		}
	}
	switch {
	case len(c.Cluster.Servers) > 0:
		return errors.New("sites need nodes that bench started itself: leave the servers out")
	case c.RoundTrip < 0 || c.RoundTrip > wire.MaxDelay:
		return fmt.Errorf("round trip %v: must be 0 to %v", c.RoundTrip, wire.MaxDelay)
	case c.Time < shortestFault || c.Time > longestFault:
		return fmt.Errorf("time %v: must be %v to %v", c.Time, shortestFault, longestFault)
	case c.Turns < 1 || c.Turns > load.MaxRepeat:
		return fmt.Errorf("turns %d: must be 1 to %d", c.Turns, load.MaxRepeat)
	case c.Batch < 1 || c.Batch > load.MaxBatch:
		return fmt.Errorf("batch %d: must be 1 to %d", c.Batch, load.MaxBatch)
	case c.DataBytes < 0 || c.DataBytes > maxSiteBytes:
		return fmt.Errorf("data of %d bytes: must be 0 to %d GiB", c.DataBytes, maxSiteBytes>>30)
	case c.Groups < 2 || c.Groups > maxSiteGroups:
		return fmt.Errorf("groups %d: must be 2 to %d", c.Groups, maxSiteGroups)
	}
	return load.ValidWork(c.Connections, c.Accounts)
}

// Sites is the result of RunSites. It has no figures if a check failed.
type Sites struct {
	Profile   string        `json:"profile"`
	RoundTrip string        `json:"round_trip"`
	Figures   []Figure      `json:"figures,omitempty"`
	Checks    check.Results `json:"checks"`

	record record.Run
}

// RunSites runs each scenario on a new cluster of two sites, whose nodes have a network namespace
// each. It returns wire.ErrUnavailable if the system has no such namespaces. An error of type
// *check.Error comes with the result. After any failure, that cluster's folder is kept.
func RunSites(ctx context.Context, cfg SitesConfig) (*Sites, error) {
	c := &cfg.Cluster
	c.Schema, c.Apart, c.WireSeed, c.Profile = sitesSchema(), true, cfg.Seed, "lan"
	c.Sites, c.Nodes, c.Copies = []string{"east", "west"}, 2*cluster.DefaultNodes, cluster.DefaultNodes
	cfg.Progress, cfg.OnGoal = load.OrDiscard(cfg.Progress), load.OrDiscard(cfg.OnGoal)
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	result := &Sites{Profile: c.Profile, RoundTrip: cfg.RoundTrip.String()}
	result.record = record.New(record.NewCourse(), c, cfg.Connections, cfg.Seed,
		"what it does", "transfers in two sites of three nodes", "round trip between the sites", result.RoundTrip,
		"data", fmt.Sprintf("%s, and %d MiB more for the switch", record.Accounts(cfg.Accounts), cfg.DataBytes>>20),
		"groups of a failover", strconv.Itoa(cfg.Groups), "each measurement lasts", cfg.Time.String())
	for _, scenario := range siteScenarios() {
		if len(cfg.Only) > 0 && !slices.Contains(cfg.Only, scenario.name) {
			continue
		}
		if err := cfg.runOne(ctx, scenario, result); err != nil {
			if result.Figures = nil; !errors.As(err, new(*check.Error)) {
				result = nil
			}
			return result, fmt.Errorf("scenario %s: %w", scenario.name, err)
		}
	}
	return result, nil
}

func (cfg SitesConfig) runOne(ctx context.Context, scenario siteScenario, result *Sites) error {
	progress := cfg.Progress
	cfg.Progress = func(text string) { progress(scenario.name + ": " + text) }
	_, err := cluster.With(ctx, cfg.Cluster, cfg.Progress, func(ctx context.Context, c *cluster.Cluster) (_ *Sites, err error) {
		if result.record.Version, err = c.Version(ctx); err != nil {
			return nil, err
		}
		s, err := newTwoSites(ctx, &cfg, c)
		if err != nil {
			return nil, err
		}
		checks, err := scenario.run(s, ctx)
		if err != nil {
			return nil, errors.Join(err, c.Fault())
		}
		return result, s.hand(scenario.name, checks, &result.Checks, &result.Figures, cfg.OnGoal)
	})
	return err
}

// Report shows the figures, and those with a goal once more.
func (r *Sites) Report(ctx context.Context) report.Result {
	return withGoals(r.record.Report(ctx, "two sites", r.Checks), r.Figures)
}
