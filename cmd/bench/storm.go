package main

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/bench/trial"
)

func (a *app) stormCommand() *cobra.Command {
	var (
		c            common
		cfg          trial.StormConfig
		replay, list string
	)
	cmd := &cobra.Command{
		Use:   "storm",
		Short: "Inject all kinds of faults, alone and combined, and check the results",
		Long: `Inject waves of faults into four nodes while transfers run. Then end all faults, wait
until the cluster is healthy, and check the same properties as bench chaos. A run that
completes too few operations fails. Other clients send transactions across three groups,
which must be atomic and serialisable, and must not stay in doubt. In a fourth group,
clients use topics, timers, files, imports and SQL while schema changes convert its rows.
With --auth, a deployed application commits in a fifth group, while good and broken
versions of it roll out. With --mirror, a mirror follows the fourth group. One more group
is erased again and again, and its deleted values must be in no node's files.
A policy keeps another group and its fork off one node, whose files must not have their
data. That group's quota is reached and lifted again and again.
The nodes ship their logs throughout. At the end, the backup is restored into a new node.

The transfers come from --connections, and from 38 callers that share Go clients, which
combine their calls into batches. One client follows the primary, and each node has another.

Faults: ` + strings.Join(trial.StormFaults(), ", ") + `.
  damage-…   a file of a stopped node gets a flipped bit or is truncated
  old-folder a node starts from an older copy of its folder; it must exit with 4, and is
             replaced; a storm under two minutes has this only with --fault
  backup-loss
             files of the cluster's backup are removed; only with --fault
  sync-…     a node's disk syncs are slow, or fail
  clock      the clocks of some nodes jump, and jump back at the end
  memory-…   a node has very little memory, or can't allocate more
  halves     the network splits into two sides
  bridge     only one node can reach both sides
  schema, move, handover, task and renew are operator actions; renew replaces a node
             with a new one
  standby    the copy without a vote, which the fourth node has at first, is added anew
  promote    it gets a vote
  demote     it gets a vote, and the primary's copy loses its own
  shun       a policy keeps the fourth group off a node; that group heals and balances

The same seed gives the same waves. --list saves each fault and its result as a line.
--replay injects the faults of such a list, which you may shorten.

Network faults need /dev/net/tun, full disks need mount namespaces, and both need root or
a user namespace. Sync faults need Linux's seccomp, and clock faults Linux on amd64.
Unavailable faults are skipped, and the result says so.`,
		Example: `  bench storm --time 5m --seed 7 --list storm.txt
  bench storm --replay storm.txt
  bench storm --tls --auth --time 10m
  bench storm --fault kill,pause,damage-log --time 1m`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			cfg.Cluster, cfg.Seed = c.cluster, c.seed
			if replay != "" {
				if cfg.Script, err = readStorm(replay); err != nil {
					return usageError{err}
				}
			}
			return a.executeWithLines(&c, cfg.Validate, func(p *progress) (err error) {
				cfg.Progress, cfg.OnStroke = p.set, p.keep
				if cfg.Program, err = os.Executable(); err != nil {
					return fmt.Errorf("finding bench's own file, which a deployed task runs: %w", err)
				}
				if list != "" {
					f, err := os.Create(list)
					if err != nil {
						return fmt.Errorf("--list: %w", err)
					}
					defer func() { err = errors.Join(err, f.Close()) }()
					cfg.OnStroke = func(line string) {
						p.keep(line)
						fmt.Fprintln(f, line) // Close reports a full disk
					}
				}
				result, err := trial.RunStorm(cmd.Context(), cfg)
				return finish(cmd.Context(), a, &c, result, err)
			})
		},
	}
	c.flags(cmd, false)
	c.outFlag(cmd)
	f := cmd.Flags()
	f.DurationVar(&cfg.Time, "time", 5*time.Minute, "time after which no new faults begin")
	f.DurationVar(&cfg.Longest, "longest", 30*time.Second, "maximum duration of a fault")
	f.StringSliceVar(&cfg.Faults, "fault", nil, "`NAMES` of the faults (default: all)")
	f.StringVar(&list, "list", "", "`FILE` to write the list of faults to")
	f.StringVar(&replay, "replay", "", "`FILE` with a list of faults to replay")
	f.BoolVar(&cfg.Mirror, "mirror", false, "mirror a group into PostgreSQL, which must be installed")
	f.Float64Var(&cfg.Least, "least", 20, "minimum operations per second for a valid run")
	f.IntVar(&cfg.Connections, "connections", 16, "connections, one transfer at a time on each")
	f.IntVar(&cfg.Accounts, "accounts", 1000, "number of accounts")
	return cmd
}

func readStorm(path string) ([]trial.Stroke, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("--replay: %w", err)
	}
	defer f.Close()
	return trial.ParseStorm(f)
}
