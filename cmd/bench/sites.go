package main

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"lockstep/bench/trial"
	"lockstep/router/units"
)

func (a *app) sitesCommand() *cobra.Command {
	var (
		c    common
		cfg  trial.SitesConfig
		data string
	)
	cmd := &cobra.Command{
		Use:   "sites",
		Short: "Measure a standby site, switch to it, and fail over",
		Long: `Start two sites of three nodes with the profile lan, each node in its own network
namespace. Only packets between the sites are delayed. East is active, and west is its
standby. Each scenario gets a new cluster:

  latency   one client's commits, in turns with the standby running and stopped
  lag       how far the standby is behind at half of the peak rate
  switch    a planned switch under load, there and back; no request may fail
  failover  east is killed; the time until every group takes writes, and what is kept
  return    after a failover east starts alone, and is then connected
  cut-off   east is only cut off and keeps running during a failover, until the sites meet

A failed check fails the run. A missed goal doesn't, because it depends on the machine.

This needs Linux, /dev/net/tun, and root or a user namespace.`,
		Example: `  bench sites
  bench sites --only switch --data 1GiB
  bench sites --only failover,return --groups 20 -o json`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			cfg.Cluster, cfg.Seed = c.cluster, c.seed
			if cfg.DataBytes, err = units.Bytes(data); err != nil {
				return usageError{fmt.Errorf("--data: %w", err)}
			}
			return a.executeWithLines(&c, cfg.Validate, func(p *progress) error {
				cfg.Progress, cfg.OnGoal = p.set, p.keep
				result, err := trial.RunSites(cmd.Context(), cfg)
				return finish(cmd.Context(), a, &c, result, err)
			})
		},
	}
	c.flags(cmd, false)
	c.outFlag(cmd)
	f := cmd.Flags()
	f.StringSliceVar(&cfg.Only, "only", nil, "`NAMES` of the scenarios (default: all)")
	f.DurationVar(&cfg.RoundTrip, "round-trip", 40*time.Millisecond, "round trip between the sites")
	f.DurationVar(&cfg.Time, "time", 10*time.Second, "duration of each measurement, and of the load before each change")
	f.IntVar(&cfg.Turns, "turns", 15, "pairs of measurements in latency")
	f.IntVar(&cfg.Connections, "connections", 64, "connections in lag and switch, one request at a time on each")
	f.IntVar(&cfg.Batch, "batch", 1, "transfers per request in lag")
	f.IntVar(&cfg.Accounts, "accounts", 10_000, "number of accounts in latency, lag and switch")
	f.StringVar(&data, "data", "0", "`SIZE` of further data in switch, such as 1GiB")
	f.IntVar(&cfg.Groups, "groups", 10, "number of groups in failover, return and cut-off")
	return cmd
}
