package speed

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/harness"
	"lockstep/bench/load"
	"lockstep/engine/timer"
	"lockstep/router/client"
	"lockstep/testdata/bank"
)

// maxExpiringRows limits the rows of a run, so that they are loaded long before they are due.
const maxExpiringRows = 100_000_000

// timersEvery is how often the timers are read. Each read makes a copy commit, which costs time.
const timersEvery = time.Second

// TimersConfig configures three measurements of timers. Each has a new cluster.
type TimersConfig struct {
	Cluster cluster.Config // bench must start it itself: no Servers
	Seed    uint64

	Failovers int           // while a schedule runs; 0: leave this part out
	Jump      time.Duration // the clocks go forward by this meanwhile, and later back by half of it

	Calls       int           // delayed calls; 0: leave this part out
	Rows        int           // expiring rows; 0: leave this part out
	Connections int           // that send transfers
	Duration    time.Duration // of the transfers before the work is due, and of those after it
	Loaded      time.Duration // stop the transfers after this much of the work; 0: when it is done

	// Progress receives messages about the progress; nil: none. It must return quickly.
	Progress func(string)
}

// Timers is the result of RunTimers. It has no figures if a check failed.
type Timers struct {
	*ScheduleRuns
	Handling  []Handling     `json:"handling,omitempty"`
	Transfers []TransferCost `json:"transfers,omitempty"`
	Checks    check.Results  `json:"checks"`
}

// Validate returns an error that names the first invalid field and the valid values.
func (c *TimersConfig) Validate() error {
	switch {
	case len(c.Cluster.Servers) > 0 || c.Cluster.Group == "":
		return errors.New("timers needs its own cluster and a group: leave the servers out, and name a group")
	case c.Failovers < 0 || c.Failovers > load.MaxRepeat:
		return fmt.Errorf("failovers %d: must be 0 to %d", c.Failovers, load.MaxRepeat)
	case c.Jump < 0 || c.Jump > time.Hour:
		return fmt.Errorf("jump %v: must be 0 to 1h", c.Jump)
	case c.Calls < 0 || c.Calls > timer.MaxCalls:
		return fmt.Errorf("calls %d: must be 0 to %d", c.Calls, timer.MaxCalls)
	case c.Rows < 0 || c.Rows > maxExpiringRows:
		return fmt.Errorf("rows %d: must be 0 to %d", c.Rows, maxExpiringRows)
	case c.Failovers+c.Calls+c.Rows == 0:
		return errors.New("failovers, calls and rows are all 0: there is nothing to measure")
	case c.Loaded < 0:
		return fmt.Errorf("loaded %v: must be 0 or more", c.Loaded)
	}
	return errors.Join(load.ValidTime(0, c.Duration), load.ValidWork(c.Connections, 2))
}

// RunTimers measures and checks. An error of type *check.Error comes with the result.
func RunTimers(ctx context.Context, cfg TimersConfig) (*Timers, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg.Progress, cfg.Cluster.OwnClocks = load.OrDiscard(cfg.Progress), true
	result := &Timers{}
	for _, part := range []struct {
		name, schema string
		size         int
		run          func(context.Context, *cluster.Cluster, *Timers) (check.Results, error)
	}{
		{"schedule", scheduleSchema, cfg.Failovers, cfg.schedule},
		{"calls", bankWith(callsTable, callsProcedures), cfg.Calls, cfg.calls},
		{"rows", bankWith(rowsTable, rowsProcedures), cfg.Rows, cfg.rows},
	} {
		if part.size == 0 {
			continue
		}
		cfg.Cluster.Schema = part.schema
		checked, err := cluster.With(ctx, cfg.Cluster, cfg.Progress, func(ctx context.Context, c *cluster.Cluster) (*Timers, error) {
			checks, err := part.run(ctx, c, result)
			if err := errors.Join(err, c.Fault()); err != nil {
				return nil, err
			}
			result.Checks = append(result.Checks, harness.OfPart(part.name, checks)...)
			return &Timers{Checks: result.Checks}, result.Checks.Failure()
		})
		if err != nil {
			return checked, err
		}
	}
	return result, nil
}

// bankWith returns the bank's schema with more tables and procedures.
func bankWith(tables, procedures string) string {
	const section = "\ntables:"
	return strings.Replace(bank.Schema, section, section+tables, 1) + procedures + "\n"
}

func readTimers(ctx context.Context, c *cluster.Cluster) (client.TimersInfo, error) {
	ctx, cancel := context.WithTimeout(ctx, cluster.Patience)
	defer cancel()
	info, err := c.Client().Timers(c.Group).Info(ctx)
	if err != nil {
		return info, fmt.Errorf("reading the timers: %w", err)
	}
	return info, nil
}

// setClocks makes the clocks of all nodes differ from the real time.
func setClocks(c *cluster.Cluster, ahead time.Duration) error {
	for _, n := range c.Nodes() {
		if err := n.SetClock(ahead); err != nil {
			return fmt.Errorf("setting the clock of %s: %w", n.Name, err)
		}
	}
	return nil
}
