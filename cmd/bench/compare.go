package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/bench/cluster"
	"lockstep/bench/compare"
	"lockstep/bench/peers"
)

func (a *app) compareCommand() *cobra.Command {
	var (
		c           common
		cfg         compare.Config
		names, only []string
		memory      byteSize
	)
	cmd := &cobra.Command{
		Use:   "compare",
		Short: "Run the same transfers, reads and messages on Lockstep and on other systems",
		Long: `Move money between accounts with Lockstep and with each installed peer. The systems
take turns and get the same number of connections. The results are printed side by
side, with versions and settings. Rates are medians. A ratio is the median of the ratios
within each turn, so it can differ from the ratio of the rates. Clients of Lockstep,
Redis and PostgreSQL use the primary; those of etcd and rqlite use all nodes.

Peers: ` + strings.Join(peers.Names(), ", ") + `. Each runs as three processes in a
temporary folder, with settings that make acknowledged writes durable. All systems run
throughout, and are idle between their turns.

Then the primary of each system with built-in failover is killed (kill -9) --kills times
under load. The gap is the longest time between two successive commits seen by any
client. If failover depends on settings, the system also appears with tuned settings.

Lockstep's topics are compared with Redis Streams and NATS JetStream. Each turn appends
--messages in batches of 100, or fewer if --duration ends first. Then shared workers
receive and acknowledge them.

In the first row, each connection has one request at a time. Two more rows repeat the
transfers on newly started systems. In "pipelined", each system uses its best client, with
as many transfers in flight as --connections. Lockstep's callers share one Go client. For
a peer, short trials find the fastest length of a pipeline. rqlite's pipelines go to its
leader. The next row has only --contended accounts, and again one request at a time.
There and in the first row, Lockstep also makes the transfers as two UPDATE statements.
The goal for that line's ratio in the first row is 0.4.

In "reads", callers read accounts by key. Lockstep's share one Go client. Peers appear
without and with pipelines. The row "large" takes minutes, so it runs only if you name it
in --only or give --large. It repeats the first row with many accounts and long turns. It
also measures Lockstep's Go client there, relative to --accounts.

Three more rows compare only with PostgreSQL, which must give the same answers. Like
"large", each runs only if you name it or give one of its flags.

"tables" loads --rows orders into one node and one server. A turn has six reports, four
more, an export to CSV, and the build of an index. Its ratios are Lockstep's time divided
by PostgreSQL's, so less is better.

"functions" has transactions that read, decide and write, with a round trip for each
statement. PostgreSQL runs them at the level serializable.

"shop" is TPC-C's mix, with PL/pgSQL functions in PostgreSQL. The figure "shop rate
lockstep to postgresql" is Lockstep's rate divided by PostgreSQL's, so more is better.

Each turn waits until the machine is idle. Each process of a peer may use at least as much
memory as a node of Lockstep.`,
		Example: `  bench compare
  bench compare --connections 64 --duration 10s --peers etcd -o json
  bench compare --only reads,large --peers postgresql
  bench compare --only tables,shop --repeat 5
  bench compare --only tables --rows 20000000 --only-reports --memory 512MiB --repeat 1`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg.Cluster, cfg.Seed = c.cluster, c.seed
			cfg.Tables.Memory = memory.bytes
			var missing []string
			validate := func() error {
				if err := selectRows(&cfg, only, cmd.Flags().Changed); err != nil {
					return err
				}
				if err := findPostgres(&cfg, names); err != nil {
					return err
				}
				if slices.Equal(names, []string{"none"}) {
					return cfg.Validate()
				}
				found, tuned, not, err := peers.FindWithMemory(names, c.cluster.Dir, cluster.NodeMemory(cluster.DefaultNodes))
				if err != nil {
					return err
				}
				for _, start := range found {
					cfg.Peers = append(cfg.Peers, start)
				}
				for _, start := range tuned {
					cfg.Tuned = append(cfg.Tuned, start)
				}
				missing, cfg.Brokers = not, peers.FindBrokers(names, c.cluster.Dir)
				return cfg.Validate()
			}
			return a.execute(&c, validate, func(progress func(string)) error {
				cfg.Progress = progress
				result, err := compare.Run(cmd.Context(), cfg)
				if result == nil {
					return err
				}
				result.Notes = append(result.Notes, missing...)
				return a.saveAll(c.out, result.Reports(cmd.Context()), a.show(c.format, result, err))
			})
		},
	}
	c.flags(cmd, false)
	c.outFlag(cmd)
	f := cmd.Flags()
	f.StringSliceVar(&names, "peers", nil, "`NAMES` of the systems to compare with, or none (default: all that are installed)")
	f.IntVar(&cfg.Connections, "connections", 64, "operations in flight per system; without pipelines, each has its own connection")
	f.IntVar(&cfg.Accounts, "accounts", 10_000, "number of accounts")
	f.BoolVar(&cfg.SQL, "sql", true, "add Lockstep's transfers as SQL; --sql=false leaves them out")
	f.BoolVar(&cfg.Pipelined, "pipelined", true, "add the row in which each system may pipeline; --pipelined=false leaves it out")
	f.IntVar(&cfg.Contended, "contended", 10, "number of accounts in the row with contention; 0 leaves it out")
	f.StringSliceVar(&only, "only", nil, "`ROWS` to measure: "+strings.Join(compareRows, ", ")+" (default: all but the last four)")
	f.IntVar(&cfg.Large, "large", 1_000_000, "number of accounts in the row large")
	f.DurationVar(&cfg.LargeDuration, "large-duration", 40*time.Second, "measured time per turn in the row large")
	f.IntVar(&cfg.Tables.Rows, "rows", 2_000_000, "number of orders in the row tables")
	f.BoolVar(&cfg.Tables.OnlyReports, "only-reports", false, "leave the export and the index out of the row tables")
	f.Var(&memory, "memory", "the node's --memory in the row tables (default: that of a node alone on this machine)")
	f.IntVar(&cfg.Shop.Warehouses, "warehouses", 7, "number of warehouses in the row shop")
	f.Float64Var(&cfg.Shop.Scale, "scale", 0.1, "`SHARE` of TPC-C's customers and items per warehouse in the row shop")
	f.DurationVar(&cfg.Warmup, "warmup", time.Second, "warm-up time before each measurement")
	f.DurationVar(&cfg.Duration, "duration", 10*time.Second, "measured time per turn")
	f.IntVar(&cfg.Repeat, "repeat", 3, "turns per system; the result shows medians")
	f.IntVar(&cfg.Kills, "kills", 5, "how often to kill each system's primary; 0 means never")
	f.IntVar(&cfg.Messages, "messages", 200_000, "messages per turn; 0 compares only transfers")
	return cmd
}

var compareRows = []string{"single", "failover", "messages", "pipelined", "contended", "reads", "large", "functions", "shop", "tables"}

// The flags of the rows that run only on request.
var (
	largeFlags  = []string{"large", "large-duration"}
	shopFlags   = []string{"warehouses", "scale"}
	tablesFlags = []string{"rows", "only-reports", "memory"}
)

// findPostgres lets the rows functions, shop and tables start PostgreSQL. If --peers excludes it, Validate refuses them.
func findPostgres(cfg *compare.Config, names []string) (err error) {
	needed := cfg.Shop.Warehouses != 0 || cfg.Tables.Rows != 0 || cfg.Functions.Measured
	allowed := len(names) == 0 || slices.Contains(names, "postgresql")
	if needed && allowed {
		cfg.Tables.Postgres, cfg.Shop.Postgres, err = peers.FindPostgres(cfg.Cluster.Dir, cluster.NodeMemory(cluster.DefaultNodes))
		cfg.Functions.Postgres = cfg.Shop.Postgres
	}
	return err
}

// selectRows turns off the rows that --only doesn't name. A row's own flags must not contradict that.
func selectRows(cfg *compare.Config, only []string, given func(flag string) bool) (err error) {
	if len(only) == 0 {
		cfg.Reads = true
		if !slices.ContainsFunc(largeFlags, given) {
			cfg.Large = 0
		}
		if !slices.ContainsFunc(shopFlags, given) {
			cfg.Shop.Warehouses = 0
		}
		if !slices.ContainsFunc(tablesFlags, given) {
			cfg.Tables.Rows = 0
		}
		return nil
	}
	for _, row := range only {
		if !slices.Contains(compareRows, row) {
			return fmt.Errorf("--only %q: there are %s", row, strings.Join(compareRows, ", "))
		}
	}
	keep := func(row string, on bool, flags ...string) bool {
		named := slices.Contains(only, row)
		if i := slices.IndexFunc(flags, given); i >= 0 && named != on {
			err = fmt.Errorf("--%s and --only disagree about the row %s: leave one out", flags[i], row)
		}
		return named
	}
	cfg.NoSingle, cfg.Reads, cfg.Pipelined = !keep("single", true), keep("reads", true), keep("pipelined", cfg.Pipelined, "pipelined")
	cfg.Functions.Measured = keep("functions", true)
	count := func(row string, n *int, flags ...string) {
		if !keep(row, *n != 0, flags...) {
			*n = 0
		}
	}
	count("failover", &cfg.Kills, "kills")
	count("messages", &cfg.Messages, "messages")
	count("contended", &cfg.Contended, "contended")
	count("large", &cfg.Large, largeFlags...)
	count("shop", &cfg.Shop.Warehouses, shopFlags...)
	count("tables", &cfg.Tables.Rows, tablesFlags...)
	return err
}
