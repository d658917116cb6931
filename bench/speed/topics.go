package speed

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"lockstep/bench/await"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/fault"
	"lockstep/bench/internal/harness"
	"lockstep/bench/load"
	"lockstep/bench/messages"
	"lockstep/bench/stats"
	"lockstep/router/client"
)

// TopicsConfig configures three measurements of topics. Each has a new cluster.
type TopicsConfig struct {
	Cluster     cluster.Config // bench must start it itself: no Servers
	Connections int            // number of workers, or of senders
	Seed        uint64

	Messages int           // to pass through shared workers; 0: leave this part out
	Kills    int           // of nodes, meanwhile
	Lease    time.Duration // of the workers

	Repeat   int           // turns of transfers and appends; 0: leave this part out
	Duration time.Duration // of each

	Backlog int // messages that wait while memory and disk are measured; 0: leave this part out

	// Progress receives messages about the progress; nil: none. It must return quickly.
	Progress func(string)
}

// Topics is the result of RunTopics. It has no figures if a check failed.
type Topics struct {
	*Deliveries
	*AppendRate
	Backlog []BacklogCost `json:"backlog,omitempty"`
	Checks  check.Results `json:"checks"`
}

// AppendRate compares appends with transfers, both in batches of 100. The figures are medians.
type AppendRate struct {
	Transfers float64 `json:"transfers_per_second"`
	Appends   float64 `json:"appends_per_second"`
	Ratio     float64 `json:"appends_per_transfer"`
}

// BacklogCost is what the average node uses.
type BacklogCost struct {
	Waiting int     `json:"waiting"`
	When    string  `json:"when"`
	Topic   float64 `json:"topic_mb"`  // as it counts against max_size
	Memory  float64 `json:"memory_mb"` // resident
	Disk    float64 `json:"disk_mb"`   // including the log
}

// Validate returns an error that names the first invalid field and the valid values.
func (c *TopicsConfig) Validate() error {
	switch {
	case len(c.Cluster.Servers) > 0 || c.Cluster.Group == "":
		return errors.New("topics needs its own cluster and a group: leave the servers out, and name a group")
	case min(c.Messages, c.Backlog) < 0 || max(c.Messages, c.Backlog) > messages.Max:
		return fmt.Errorf("messages %d, backlog %d: must be 0 to %d", c.Messages, c.Backlog, messages.Max)
	case min(c.Kills, c.Repeat) < 0 || max(c.Kills, c.Repeat) > load.MaxRepeat:
		return fmt.Errorf("kills %d, repeat %d: must be 0 to %d", c.Kills, c.Repeat, load.MaxRepeat)
	case c.Messages+c.Repeat+c.Backlog == 0:
		return errors.New("messages, repeat and backlog are all 0: there is nothing to measure")
	case c.Lease < time.Second || c.Lease > cluster.Patience/3:
		return fmt.Errorf("lease %v: must be 1s to %v", c.Lease, cluster.Patience/3)
	}
	return errors.Join(load.ValidTime(0, c.Duration), load.ValidWork(c.Connections, 2))
}

// RunTopics measures and checks. An error of type *check.Error comes with the result.
func RunTopics(ctx context.Context, cfg TopicsConfig) (*Topics, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg.Progress, cfg.Cluster.Schema = load.OrDiscard(cfg.Progress), messages.Schema
	result := &Topics{}
	for _, part := range []struct {
		name string
		size int
		run  func(context.Context, *cluster.Cluster, *messages.Topic, *Topics) (check.Results, error)
	}{{"workers", cfg.Messages, cfg.deliver}, {"rate", cfg.Repeat, cfg.appendRate}, {"backlog", cfg.Backlog, cfg.backlog}} {
		if part.size == 0 {
			continue
		}
		checked, err := cluster.With(ctx, cfg.Cluster, cfg.Progress, func(ctx context.Context, c *cluster.Cluster) (*Topics, error) {
			b, err := messages.OpenTopic(ctx, c, c.Group, cfg.Lease)
			if err != nil {
				return nil, err
			}
			defer b.Close()
			checks, err := part.run(ctx, c, b, result)
			if err := errors.Join(err, c.Fault()); err != nil {
				return nil, err
			}
			cfg.Progress("comparing the copies")
			copies, err := c.CheckCopies(ctx, c.Group)
			if err != nil {
				return nil, err
			}
			result.Checks = append(result.Checks, harness.OfPart(part.name, append(checks, copies...))...)
			return &Topics{Checks: result.Checks}, result.Checks.Failure()
		})
		if err != nil {
			return checked, err
		}
	}
	return result, nil
}

// appendRate alternates between the transfers of RunThroughput and appends.
func (cfg *TopicsConfig) appendRate(ctx context.Context, c *cluster.Cluster, b *messages.Topic, result *Topics) (check.Results, error) {
	usual := ThroughputConfig{
		Cluster: cluster.Config{Group: cfg.Cluster.Group + "-bank"}, Workload: "transfer", Connections: cfg.Connections,
		Batch: messages.Batch, Size: 10_000, Seed: cfg.Seed, Progress: cfg.Progress,
	}
	if err := usual.complete(); err != nil {
		return nil, err
	}
	bank := &workloadRun{cluster: c}
	defer bank.Close()
	if err := usual.fill(ctx, bank); err != nil {
		return nil, err
	}
	flow := b.Flow(cfg.Connections)
	var transfers, appends, ratios []float64
	for turn := range cfg.Repeat {
		from := time.Now().Add(cfg.Duration / 10)
		w, err := bank.measure(ctx, 0, from, from.Add(cfg.Duration))
		if err != nil {
			return nil, err
		}
		cfg.Progress(fmt.Sprintf("turn %d of %d: appending", turn+1, cfg.Repeat))
		rate, err := flow.Append(ctx, messages.Max, cfg.Duration)
		if err != nil {
			return nil, err
		}
		transfers, appends = append(transfers, *w.Figures(false).PerSecond), append(appends, rate)
		ratios = append(ratios, rate/max(1, transfers[turn]))
	}
	result.AppendRate = &AppendRate{stats.Median(transfers), stats.Median(appends), stats.Median(ratios)}
	g := bank.All[0]
	checks, err := g.CheckData(ctx)
	if err != nil {
		return nil, err
	}
	waiting, err := b.CheckWaiting(ctx, flow.Appended)
	return append(checks, waiting), err
}

// backlog fills the topic in steps, to show how the cost grows, and restarts the nodes.
func (cfg *TopicsConfig) backlog(ctx context.Context, c *cluster.Cluster, b *messages.Topic, result *Topics) (check.Results, error) {
	const steps = 4
	flow := b.Flow(cfg.Connections)
	measure := func(when string) error {
		cost, err := backlogCost(ctx, c)
		cost.Waiting, cost.When = flow.Appended, when
		result.Backlog = append(result.Backlog, cost)
		return err
	}
	for step := range steps + 1 {
		for goal := cfg.Backlog * step / steps; flow.Appended < goal; {
			cfg.Progress(fmt.Sprintf("%d of %d messages wait", flow.Appended, cfg.Backlog))
			if _, err := flow.Append(ctx, goal-flow.Appended, time.Second); err != nil {
				return nil, err
			}
		}
		if err := measure("appending"); err != nil {
			return nil, err
		}
	}
	cfg.Progress("killing and restarting all nodes")
	if err := fault.Crash(c, c.Nodes()...); err != nil {
		return nil, err
	}
	ready, cancel := context.WithTimeout(ctx, cluster.StartTime)
	defer cancel()
	if err := c.WaitReady(ready); err != nil {
		return nil, err
	}
	if err := awaitOpenCopies(ready, c.Client().Verify, c.Group); err != nil {
		return nil, err
	}
	waiting, err := b.CheckWaiting(ctx, flow.Appended)
	return check.Results{waiting}, errors.Join(err, measure("after a restart"))
}

// awaitOpenCopies verifies a group, because other nodes answer the queries of one whose copy isn't open yet.
// With much data, that takes longer than the limit of one poll.
func awaitOpenCopies(ctx context.Context, verify func(context.Context, string, time.Duration) (*client.Verification, error), group string) error {
	return await.Until(ctx, "all copies are open", func(context.Context) error {
		v, err := verify(ctx, group, cluster.StartTime)
		for i := 0; err == nil && i < len(v.Partitions); i++ {
			if p := v.Partitions[i]; p.Error != "" {
				err = errors.New(p.Error)
			}
		}
		return err
	})
}

func backlogCost(ctx context.Context, c *cluster.Cluster) (cost BacklogCost, err error) {
	const megabyte = 1 << 20
	var list client.TopicList
	if list, err = c.Client().Topics(ctx, c.Group); err != nil {
		return cost, err
	}
	for _, t := range list.Topics {
		cost.Topic += float64(t.Bytes) / megabyte
	}
	used, err := readUsage(ctx, c)
	if err != nil {
		return cost, err
	}
	nodes := float64(len(c.Nodes()))
	for _, t := range used.processes {
		if t.name != generator {
			cost.Memory += t.memory / nodes
		}
	}
	err = filepath.Walk(c.Dir(), func(_ string, file fs.FileInfo, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil // a compaction has just removed it
		}
		if err == nil {
			cost.Disk += float64(file.Size()) / megabyte / nodes
		}
		return err
	})
	return cost, err
}
