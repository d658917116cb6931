package trial

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"lockstep/bench/await"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/fault"
	"lockstep/bench/internal/harness"
	"lockstep/bench/load"
	"lockstep/bench/record"
	"lockstep/bench/report"
	"lockstep/bench/stats"
)

const (
	// The goals for what shipping costs, and for what a total loss costs with it.
	shippingGoal    = 0.9
	lossGoalSeconds = 5
)

// BackupConfig configures the measurements of a whole cluster's backup.
type BackupConfig struct {
	Cluster     cluster.Config // bench must start it itself: no Servers
	Time        time.Duration  // of each turn; a kill comes after one to two times as long
	Turns       int            // pairs with and without shipping
	Kills       int            // total losses
	DataBytes   int64          // to back up and restore with the commands; 0: none
	Connections int
	Batch       int // transfers in a request
	Accounts    int
	Seed        uint64

	// Progress receives messages about the progress. OnGoal receives each figure with a goal as a line
	// when its part has passed. nil: none.
	Progress func(string)
	OnGoal   func(string)
}

// Validate returns an error that names the first invalid field and the valid values.
func (c *BackupConfig) Validate() error {
	switch {
	case len(c.Cluster.Servers) > 0:
		return errors.New("backups need nodes that bench started itself: leave the servers out")
	case c.Time < shortestFault || c.Time > longestFault:
		return fmt.Errorf("time %v: must be %v to %v", c.Time, shortestFault, longestFault)
	case min(c.Turns, c.Kills) < 0 || max(c.Turns, c.Kills) > load.MaxRepeat:
		return fmt.Errorf("turns %d, kills %d: each must be 0 to %d", c.Turns, c.Kills, load.MaxRepeat)
	case c.Turns == 0 && (c.Kills > 0 || c.DataBytes == 0):
		return errors.New("turns 0: the turns find the peak rate, so leave them out only with --kills 0 and --data")
	case c.Batch < 1 || c.Batch > load.MaxBatch:
		return fmt.Errorf("batch %d: must be 1 to %d", c.Batch, load.MaxBatch)
	case c.DataBytes < 0 || c.DataBytes > maxSiteBytes:
		return fmt.Errorf("data of %d bytes: must be 0 to %d GiB", c.DataBytes, maxSiteBytes>>30)
	}
	return load.ValidWork(c.Connections, c.Accounts)
}

// Backup is the result of RunBackup. It has no figures if a check failed.
type Backup struct {
	Figures []Figure      `json:"figures,omitempty"`
	Checks  check.Results `json:"checks"`

	record record.Run
}

// backupRun is the state of one run.
type backupRun struct {
	BackupConfig
	figures // of the present part
	result  Backup

	peak                  float64   // transfers per second without shipping
	lost, rates, restores []float64 // of each kill
}

// RunBackup measures what shipping costs, what a total loss costs, and how long the commands take. Each
// part and each kill has a new cluster. An error of type *check.Error comes with the result. After any
// failure, that cluster's folder is kept.
func RunBackup(ctx context.Context, cfg BackupConfig) (*Backup, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg.Cluster.Schema, cfg.Cluster.Nodes = sitesSchema(), cluster.DefaultNodes
	cfg.Progress, cfg.OnGoal = load.OrDiscard(cfg.Progress), load.OrDiscard(cfg.OnGoal)
	b := &backupRun{BackupConfig: cfg}
	b.result.record = record.New(record.NewCourse(), &cfg.Cluster, cfg.Connections, cfg.Seed,
		"what it does", "transfers while the logs are shipped", "each turn lasts", cfg.Time.String(),
		"data", fmt.Sprintf("%s, and %d MiB for the commands", record.Accounts(cfg.Accounts), cfg.DataBytes>>20))
	var err error
	if cfg.Turns > 0 {
		err = b.part(ctx, "shipping", true, b.throughput)
	}
	for i := 0; i < cfg.Kills && err == nil; i++ {
		err = b.part(ctx, "loss", true, b.loss)
	}
	if err == nil && cfg.DataBytes > 0 {
		err = b.part(ctx, "commands", false, b.commands)
	}
	if err != nil {
		if b.result.Figures = nil; !errors.As(err, new(*check.Error)) {
			return nil, err
		}
	}
	return &b.result, err
}

// part runs a part on a new cluster, and adds its checks and figures to the result.
func (b *backupRun) part(ctx context.Context, name string, ships bool, run func(context.Context, *cluster.Cluster) (check.Results, error)) error {
	progress := b.Progress
	defer func() { b.Progress = progress }()
	b.Progress = func(text string) { progress(name + ": " + text) }
	b.Cluster.Ships, b.figures = ships, nil
	_, err := cluster.With(ctx, b.Cluster, b.Progress, func(ctx context.Context, c *cluster.Cluster) (_ *Backup, err error) {
		if b.result.record.Version, err = c.Version(ctx); err != nil {
			return nil, err
		}
		if can, err := c.CanShip(ctx); err != nil || !can {
			return nil, errors.Join(err, fmt.Errorf("%s can't back up a whole cluster: use a newer version", c.Binary()))
		}
		checks, err := run(ctx, c)
		if err != nil {
			return nil, errors.Join(err, c.Fault())
		}
		return nil, b.hand(name, checks, &b.result.Checks, &b.result.Figures, b.OnGoal)
	})
	if err != nil {
		return fmt.Errorf("part %s: %w", name, err)
	}
	return nil
}

// transfers loads a group for the transfers of bench throughput. They go to the primary.
func (b *backupRun) transfers(ctx context.Context, c *cluster.Cluster, gs *load.Groups) error {
	w, err := load.FindWorkload("transfer")
	if err != nil {
		return err
	}
	o := load.Options{Group: c.Group + "-bank", Groups: 1, Connections: b.Connections, Batch: b.Batch, Size: b.Accounts, Seed: b.Seed, Progress: b.Progress}
	if err := gs.Fill(ctx, c, w, o); err != nil {
		return err
	}
	gs.All[0].Pool.FollowPrimary(true)
	return c.AwaitBackup(ctx)
}

// throughput measures the peak rate in pairs of turns. Their order alternates, so that neither kind
// profits if the cluster slows down as its data grows.
func (b *backupRun) throughput(ctx context.Context, c *cluster.Cluster) (check.Results, error) {
	var gs load.Groups
	defer gs.Close()
	if err := b.transfers(ctx, c, &gs); err != nil {
		return nil, err
	}
	rates, ratios := map[bool][]float64{}, []float64{}
	var oldest int64
	alwaysPoint := true
	for i := range b.Turns {
		for _, ships := range []bool{i%2 == 0, i%2 != 0} {
			b.Progress(fmt.Sprintf("restarting the nodes for pair %d of %d", i+1, b.Turns))
			if err := restartShipping(ctx, c, gs.All[0].Name, ships); err != nil {
				return nil, err
			}
			from := time.Now().Add(b.Time / 5) // after a warm-up
			m, _, err := gs.Work(ctx, 0, from, from.Add(b.Time))
			if err != nil {
				return nil, err
			}
			if m.Committed == 0 {
				return nil, fmt.Errorf("nothing committed for %v", b.Time)
			}
			rates[ships] = append(rates[ships], float64(m.Committed)/b.Time.Seconds())
			if s, err := c.Client().Status(ctx); err != nil {
				return nil, err
			} else if (s.Backup != nil) != ships {
				return nil, fmt.Errorf("shipping should be %v, but the status has the backup %+v", ships, s.Backup)
			} else if ships { // a shipper that falls behind would look cheap
				oldest, alwaysPoint = max(oldest, s.Backup.AgeSeconds), alwaysPoint && !s.Backup.Point.IsZero()
			}
		}
		ratios = append(ratios, rates[true][i]/rates[false][i])
	}
	b.peak = stats.Median(rates[false])
	b.note("peak rate without", b.peak, perSecond).Runs = rates[false]
	b.note("peak rate with", stats.Median(rates[true]), perSecond).Runs = rates[true]
	b.note("oldest point after a turn", float64(oldest), "s")
	ratio := b.note("with relative to without", stats.Median(ratios), "times")
	ratio.Runs = ratios
	ratio.judge(fmt.Sprintf("at least %v with a point at most %d s old after each turn", shippingGoal, lossGoalSeconds),
		ratio.Value >= shippingGoal && alwaysPoint && oldest <= lossGoalSeconds)
	// The audit needs a history. Its clients don't run earlier, because they would change the figures.
	if err := await.Beside(ctx, gs.Observe, func(context.Context) error { return nil }); err != nil {
		return nil, err
	}
	return gs.Audit(ctx)
}

// restartShipping restarts all nodes with or without shipping. The node that ships becomes the primary, so
// that all turns are alike. What the backup has missed meanwhile is saved before the turn.
func restartShipping(ctx context.Context, c *cluster.Cluster, group string, ships bool) error {
	var all sync.WaitGroup
	for _, n := range c.Nodes() {
		n.SetEnvironment()
		if !ships {
			n.SetEnvironment(cluster.BackupPrefix+"CLUSTER=", cluster.BackupPrefix+"DIR=")
		}
		all.Go(n.Stop)
	}
	all.Wait()
	if err := fault.Recover(ctx, c); err != nil {
		return err
	}
	if err := c.WaitGroupReady(ctx, group); err != nil {
		return err
	}
	primary := c.Nodes()[0]
	if ships {
		err := c.AwaitBackup(ctx)
		if err == nil {
			primary, err = shipper(ctx, c)
		}
		if err != nil {
			return err
		}
	}
	return persist(ctx, 0, func() error {
		_, err := c.Client().HandOver(ctx, group, primary.Name)
		return err
	})
}

// shipper returns the node whose turn it is to ship.
func shipper(ctx context.Context, c *cluster.Cluster) (n *cluster.Node, err error) {
	err = harness.Await(ctx, cluster.Patience, "a node ships", func(ctx context.Context) error {
		s, err := c.Client().Status(ctx)
		if err != nil {
			return err
		} else if s.Backup == nil {
			return errors.New("the status has no backup")
		}
		n, err = c.Node(s.Backup.Node)
		return err
	})
	return n, err
}

// commands measures lockstep cluster backup and restore with the further data of bench sites.
func (b *backupRun) commands(ctx context.Context, c *cluster.Cluster) (check.Results, error) {
	data := &twoSites{SitesConfig: &SitesConfig{DataBytes: b.DataBytes, Seed: b.Seed, Progress: b.Progress}, cluster: c}
	if err := data.loadBallast(ctx); err != nil {
		return nil, err
	}
	b.Progress("backing up")
	began := time.Now()
	if _, err := c.Command(ctx, "cluster", "backup", "--out", c.Backups(), "--timeout", cluster.StartTime.String()); err != nil {
		return nil, err
	}
	b.note("data", float64(b.DataBytes>>20), "MiB")
	b.note("backup", time.Since(began).Seconds(), "s")
	c.Kill(c.Nodes()...)
	b.Progress("restoring into new nodes")
	checks, took, err := c.Restored(ctx, cluster.DefaultNodes, func(restored *cluster.Cluster) (check.Results, error) {
		restored.Group, data.cluster = c.Group, restored
		kept, err := data.checkBallast(ctx)
		if err != nil {
			return nil, err
		}
		kept.Detail = fmt.Sprintf("%d rows of 4 KiB were loaded", b.DataBytes/ballastBytes)
		copies, err := restored.CheckCopies(ctx, c.Group)
		return append(copies, kept), err
	})
	b.note("restore until all copies vote", took.Seconds(), "s")
	return checks, err
}

// Report shows the figures, and those with a goal once more.
func (r *Backup) Report(ctx context.Context) report.Result {
	return withGoals(r.record.Report(ctx, "backups", r.Checks), r.Figures)
}
