package speed

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"golang.org/x/sync/errgroup"

	"lockstep/bench/await"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/load"
	"lockstep/testdata/bank"
)

const (
	// maxIdleGroups limits IdleConfig.Groups. Every node has a copy of each.
	maxIdleGroups = 10_000
	// idleCreators is how many groups are created at a time.
	idleCreators = 8
)

// IdleConfig configures a measurement of what groups cost while nobody uses them.
type IdleConfig struct {
	Cluster  cluster.Config // bench must start it itself: no Servers
	Groups   int            // number of groups that are added to the first
	Warmup   time.Duration  // time before each of the two measurements
	Duration time.Duration  // time of each measurement

	// Progress receives messages about the progress; nil: none.
	Progress func(string)
}

// Idle is the result of RunIdle.
type Idle struct {
	Groups int           `json:"groups"`
	Costs  []IdleCost    `json:"costs"` // before, after, and the difference per group
	Checks check.Results `json:"checks"`
}

// IdleCost is what the average node uses.
type IdleCost struct {
	Of         string  `json:"per_node"`
	CPU        float64 `json:"cpu_ms_per_second"` // 10 is 1% of a core
	Memory     float64 `json:"memory_mb"`         // resident
	Goroutines float64 `json:"goroutines"`
	Files      float64 `json:"open_files"`
}

// Validate returns an error that names the first invalid field and the valid values.
func (cfg *IdleConfig) Validate() error {
	switch {
	case len(cfg.Cluster.Servers) > 0:
		return errors.New("idle needs a cluster that nobody else uses: leave the servers out")
	case cfg.Cluster.Group == "":
		return errors.New("the group's name is empty: give one, the added groups are named after it")
	case cfg.Groups < 1 || cfg.Groups > maxIdleGroups:
		return fmt.Errorf("groups %d: must be 1 to %d", cfg.Groups, maxIdleGroups)
	}
	return load.ValidTime(cfg.Warmup, cfg.Duration)
}

// RunIdle measures a cluster with one idle group, adds more groups and measures again.
func RunIdle(ctx context.Context, cfg IdleConfig) (*Idle, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg.Progress, cfg.Cluster.Schema = load.OrDiscard(cfg.Progress), bank.Schema
	return cluster.With(ctx, cfg.Cluster, cfg.Progress, cfg.run)
}

func (cfg *IdleConfig) run(ctx context.Context, c *cluster.Cluster) (*Idle, error) {
	before, err := cfg.measure(ctx, c, "1 group")
	if err != nil {
		return nil, err
	}
	cfg.Progress("creating the groups")
	if err := cfg.eachGroup(ctx, func(ctx context.Context, name string) error {
		_, err := c.EnsureGroup(ctx, name, bank.Schema)
		return err
	}); err != nil {
		return nil, err
	}
	after, err := cfg.measure(ctx, c, fmt.Sprintf("%d groups", 1+cfg.Groups))
	if err != nil {
		return nil, err
	}
	var f check.Finding
	if err := cfg.eachGroup(ctx, c.WaitGroupReady); err != nil {
		f.Add("%v", err)
	}
	result := &Idle{Groups: cfg.Groups, Checks: check.Results{f.Result("groups_answer", "every added group answers on every node")}}
	if err := errors.Join(ctx.Err(), result.Checks.Failure()); err != nil {
		return result, err
	}
	n := float64(cfg.Groups)
	result.Costs = []IdleCost{before, after, {
		Of: "each added group", CPU: (after.CPU - before.CPU) / n, Memory: (after.Memory - before.Memory) / n,
		Goroutines: (after.Goroutines - before.Goroutines) / n, Files: (after.Files - before.Files) / n,
	}}
	return result, nil
}

// eachGroup calls do for each added group.
func (cfg *IdleConfig) eachGroup(ctx context.Context, do func(ctx context.Context, name string) error) error {
	all, ctx := errgroup.WithContext(ctx)
	all.SetLimit(idleCreators)
	for i := range cfg.Groups {
		all.Go(func() error {
			ctx, cancel := context.WithTimeout(ctx, cluster.StartTime)
			defer cancel()
			return do(ctx, fmt.Sprintf("%s-%d", cfg.Cluster.Group, i+1))
		})
	}
	return all.Wait()
}

// measure leaves the cluster alone and returns what its average node used meanwhile.
func (cfg *IdleConfig) measure(ctx context.Context, c *cluster.Cluster, of string) (cost IdleCost, err error) {
	cfg.Progress("measuring " + of)
	var read [2]*usageSnapshot
	for i, pause := range []time.Duration{cfg.Warmup, cfg.Duration} {
		if !await.Sleep(ctx, pause) {
			return cost, context.Cause(ctx)
		}
		if read[i], err = readUsage(ctx, c); err != nil {
			return cost, err
		}
	}
	cost.Of = of
	nodes := float64(len(c.Servers()))
	used, _ := read[1].since(read[0])
	for _, u := range used {
		if u.Process != generator {
			cost.CPU += 1000 * u.Seconds / read[1].began.Sub(read[0].began).Seconds() / nodes
			cost.Memory += u.Memory / nodes
		}
	}
	for _, server := range c.Servers() {
		text, err := c.RequestTo(ctx, server, http.MethodGet, "/metrics", nil)
		if err != nil {
			return cost, err
		}
		parser := expfmt.NewTextParser(model.UTF8Validation)
		families, err := parser.TextToMetricFamilies(bytes.NewReader(text))
		if err != nil {
			return cost, fmt.Errorf("reading the metrics: %w", err)
		}
		for name, sum := range map[string]*float64{"go_goroutines": &cost.Goroutines, "process_open_fds": &cost.Files} {
			all := families[name].GetMetric()
			if len(all) != 1 {
				return cost, fmt.Errorf("a node's metrics have no %s", name)
			}
			*sum += all[0].GetGauge().GetValue() / nodes
		}
	}
	return cost, nil
}
