package compare

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/load"
	"lockstep/bench/messages"
	"lockstep/bench/record"
	"lockstep/bench/report"
	"lockstep/bench/stats"
)

// Config configures a run in which Lockstep and its peers do the same work.
type Config struct {
	Cluster     cluster.Config // of Lockstep
	Connections int            // operations in flight at each database
	Accounts    int
	Warmup      time.Duration // time before each measurement
	Duration    time.Duration // time of each measurement
	Repeat      int           // number of turns of each database
	Kills       int           // number of times to kill each primary, if another node takes over; 0: never
	Seed        uint64

	// SQL adds a line with Lockstep's transfers as SQL to the first row and the row with contention.
	SQL bool
	// Pipelined adds a row in which each system uses its best client and pipelines, with as many
	// transfers in flight as there are Connections.
	Pipelined bool
	// Contended is the number of accounts in a row with contention; 0: none.
	Contended int
	// Reads adds a row in which the callers read accounts by their keys.
	Reads bool
	// Large is the number of accounts in a row with much data; 0: none. Its turns last LargeDuration,
	// so that compactions count.
	Large         int
	LargeDuration time.Duration
	// Tables, Shop and Functions add rows that compare only with PostgreSQL. Their zero values leave them out.
	Tables    TablesConfig
	Shop      ShopConfig
	Functions FunctionsConfig
	// NoSingle leaves out the transfers of the first row. Kills and Messages still apply.
	NoSingle bool

	// Peers start the databases in the order of the table. They run beside Lockstep.
	Peers []func(context.Context) (Peer, error)

	// Tuned start peers with settings for a fast failover. Only their failover is measured. Each
	// runs only during its turn.
	Tuned []func(context.Context) (Peer, error)

	// Brokers start the systems whose topics are compared with Lockstep's. Messages is the most that
	// a turn appends and consumes; 0: topics are not compared.
	Brokers  []func(context.Context) (Broker, error)
	Messages int

	// Progress receives messages about the progress; nil: none. It must return quickly.
	Progress func(string)

	row        string // name of the row that is measured; empty: the first
	pipelining bool   // in this row
	reading    bool
	// extend may add variants to Lockstep, once its accounts exist; nil: none.
	extend func(*competitor)
}

// Validate returns an error that names the first invalid field and the valid values.
func (c *Config) Validate() error {
	if c.Repeat < 1 || c.Repeat > load.MaxRepeat {
		return fmt.Errorf("repeat %d: must be 1 to %d", c.Repeat, load.MaxRepeat)
	}
	if c.Messages < 0 || c.Messages > messages.Max {
		return fmt.Errorf("messages %d: must be 0 to %d", c.Messages, messages.Max)
	}
	if c.Kills < 0 || c.Kills > load.MaxRepeat {
		return fmt.Errorf("kills %d: must be 0 to %d", c.Kills, load.MaxRepeat)
	}
	if c.Contended != 0 && (c.Contended < 2 || c.Contended > 1<<30) {
		return fmt.Errorf("contended %d: must be 2 to %d accounts, or 0 to leave the row out", c.Contended, 1<<30)
	}
	if c.Large != 0 {
		if err := errors.Join(load.ValidTime(0, c.LargeDuration), load.ValidWork(1, c.Large)); err != nil {
			return fmt.Errorf("the large row: %w", err)
		}
	}
	return errors.Join(load.ValidTime(c.Warmup, c.Duration), load.ValidWork(c.Connections, c.Accounts),
		c.Tables.validate(), c.Shop.validate(), c.Functions.validate(c.Accounts))
}

// Result is the result of Run. It has no figures if a check failed.
type Result struct {
	Connections  int            `json:"connections"`
	Accounts     int            `json:"accounts"`
	Repeat       int            `json:"repeat"`
	Seconds      float64        `json:"seconds"` // duration of each measurement
	Yardstick    *float64       `json:"yardstick_per_second,omitempty"`
	Sync         *stats.Latency `json:"disk_sync_ms,omitempty"`
	Machine      string         `json:"machine,omitempty"`
	Disturbed    int            `json:"turns_begun_on_a_busy_machine,omitempty"`
	Notes        []string       `json:"notes,omitempty"`
	Peers        []Line         `json:"peers,omitempty"` // with one request at a time on each connection
	Pipelined    []Line         `json:"pipelined,omitempty"`
	Contended    []Line         `json:"contended,omitempty"`
	Reads        []Line         `json:"reads,omitempty"`
	Large        []Line         `json:"large,omitempty"`
	LargeSeconds float64        `json:"large_seconds,omitempty"`            // duration of each measurement in Large
	LargeToSmall float64        `json:"go_client_large_to_small,omitempty"` // its rate in Large, relative to that on Accounts
	Brokers      []BrokerLine   `json:"brokers,omitempty"`
	Functions    []FunctionLine `json:"functions,omitempty"`
	// These are nil if their rows weren't measured. They are embedded, because bench prints only top-level lists as tables.
	*TablesResult
	*ShopResult
	Checks check.Results `json:"checks"`

	record record.Run
}

// Line has the medians of one database over its turns. It has no rates if only the failover was
// measured.
type Line struct {
	Row       string  `json:"row,omitempty"` // empty in Peers
	Name      string  `json:"name"`
	Work      string  `json:"work"`
	PerSecond float64 `json:"tx_per_second,omitempty"`
	P50       float64 `json:"p50_ms,omitempty"`
	P99       float64 `json:"p99_ms,omitempty"`
	Ratio     float64 `json:"ratio_to_lockstep,omitempty"` // of the rates
	Faster    string  `json:"faster"`                      // the faster of Lockstep and this one
	*Failovers
	Version  string `json:"version"`
	Settings string `json:"settings"`

	turns []stats.Figures
}

// Run starts Lockstep and its peers, measures them in turn, and checks each. An error of
// type *check.Error comes with the result. Any other error in a later row comes with the finished rows.
func Run(ctx context.Context, cfg Config) (*Result, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg.Progress = load.OrDiscard(cfg.Progress)
	r := cfg.newResult()
	var err error
	if !cfg.NoSingle || cfg.Kills > 0 || cfg.Messages > 0 {
		if r, err = runRow(ctx, cfg); err != nil {
			return r, err
		}
	}
	if err = r.addRows(ctx, cfg); !r.Checks.OK() {
		r.Yardstick, r.Peers, r.Pipelined, r.Contended, r.Reads, r.Brokers = nil, nil, nil, nil, nil, nil
		r.Large, r.LargeSeconds, r.LargeToSmall = nil, 0, 0
		r.TablesResult, r.ShopResult, r.Functions = nil, nil, nil
	} else if err != nil && r.TablesResult == nil { // that row is the last, and its lines show their own errors
		r.Notes = append(r.Notes, "an error ended the run before its last row")
	}
	return r, err
}

func (c *Config) newResult() *Result {
	return &Result{
		Connections: c.Connections, Accounts: c.Accounts, Repeat: c.Repeat, Seconds: c.Duration.Seconds(),
		Machine: fmt.Sprintf("%d processors, %s/%s", runtime.NumCPU(), runtime.GOOS, runtime.GOARCH),
		record:  c.record(record.NewCourse()),
	}
}

// runRow starts all systems, measures and checks them, and stops them.
func runRow(ctx context.Context, cfg Config) (result *Result, err error) {
	cfg.Progress("starting Lockstep")
	own, err := openOwn(ctx, &cfg)
	if err != nil {
		return nil, err
	}
	all := []*competitor{{peer: own}}
	defer func() {
		for _, s := range slices.Backward(all) {
			if closed := s.close(); closed != nil {
				err = errors.Join(err, closed)
			}
		}
		err = own.cluster.Finish(err)
	}()
	for _, start := range cfg.Peers {
		cfg.Progress("starting the peers")
		p, err := start(ctx)
		if err != nil {
			return nil, err
		}
		all = append(all, &competitor{peer: p})
	}
	for _, s := range all {
		cfg.Progress("creating the accounts of " + s.peer.About().Name)
		if err := s.prepare(ctx, &cfg); err != nil {
			return nil, fmt.Errorf("%s: %w", s.peer.About().Name, err)
		}
	}
	if cfg.extend != nil {
		cfg.extend(all[0])
	}
	result = cfg.newResult()
	if cfg.SQL && !cfg.NoSingle && !own.combines && cfg.extend == nil {
		if err := result.addSQL(ctx, &cfg, own, all[0]); err != nil {
			return nil, err
		}
	}
	if err := result.measure(ctx, &cfg, own, all); err != nil {
		return nil, err
	}
	return result, result.Checks.Failure()
}

// addSQL gives Lockstep turns with SQL on the same accounts, so the same checks cover them.
func (r *Result) addSQL(ctx context.Context, cfg *Config, own *ownPeer, s *competitor) error {
	if ok, err := own.cluster.WritesSQL(ctx); !ok {
		r.Notes = append(r.Notes, "this version of Lockstep has no SQL that writes")
		return err
	}
	s.addVariant("SQL: two UPDATE statements in one request", func(ctx context.Context) (stats.Figures, error) {
		own.pool.UseSQL(true)
		defer own.pool.UseSQL(false)
		return s.turnOfRow(ctx, cfg)
	})
	return nil
}

// measure measures all databases in turn, and checks them.
func (r *Result) measure(ctx context.Context, cfg *Config, own *ownPeer, all []*competitor) error {
	if cfg.row == "" && !cfg.NoSingle {
		disk, err := load.SyncLatency(own.cluster.Dir())
		if err != nil {
			return err
		}
		empty, err := load.Yardstick(ctx, cfg.Connections, cfg.Duration)
		if err != nil {
			return err
		}
		r.Yardstick, r.Sync = &empty, stats.LatencyOf(disk)
	}
	for turn := 0; turn < cfg.Repeat && !cfg.NoSingle; turn++ {
		for _, s := range all {
			cfg.Progress(fmt.Sprintf("turn %d of %d: %s", turn+1, cfg.Repeat, s.peer.About().Name))
			if err := s.turn(ctx, cfg); err != nil {
				return fmt.Errorf("%s: %w", s.peer.About().Name, err)
			}
		}
	}
	for _, s := range all {
		cfg.Progress("checking the balances: " + s.peer.About().Name)
		checks, err := s.check(ctx)
		if err != nil {
			return fmt.Errorf("%s: reading the balances: %w", s.peer.About().Name, err)
		}
		r.Checks = append(r.Checks, checks...)
		r.Disturbed += s.disturbed
	}
	if r.Checks.OK() && cfg.Kills > 0 {
		var err error
		if all, err = r.killPrimaries(ctx, cfg, all); err != nil {
			return err
		}
	}
	if r.Checks.OK() && cfg.Messages > 0 {
		if err := r.compareBrokers(ctx, cfg, own.cluster); err != nil {
			return err
		}
	}
	if !r.Checks.OK() {
		r.Yardstick, r.Brokers = nil, nil
		return nil
	}
	for _, s := range all {
		r.Peers = append(r.Peers, s.compared(all[0])...)
	}
	return nil
}

func (c *Config) record(of *record.Course) record.Run {
	return record.Run{Course: of, Settings: record.Facts(
		"connections", strconv.Itoa(c.Connections), "data", record.Accounts(c.Accounts), "measured", c.Duration.String()+" a turn",
		"turns", fmt.Sprintf("%d of each, one after the other; medians are given", c.Repeat), "seed", strconv.FormatUint(c.Seed, 10))}
}

// Reports returns a result for each database, Lockstep's first. Without the first row, it returns one
// result with tables. If a check failed, that has no figures.
func (r *Result) Reports(ctx context.Context) []report.Result {
	title := "the same transfers"
	if len(r.Peers) == 0 && (r.TablesResult != nil || r.ShopResult != nil || r.Functions != nil) {
		title = "the same work"
	}
	common := r.record.Report(ctx, title, r.Checks)
	common.Notes = r.Notes
	common.Machine = append(common.Machine, record.YardstickFacts(r.Yardstick, r.Sync)...)
	if len(r.Peers) == 0 {
		common.System, common.Tables = "Lockstep and its peers", r.rowTables()
		return []report.Result{common}
	}
	var all []report.Result
	for i, p := range r.Peers {
		one := common
		if one.System = p.Name + " " + p.Version; i == 0 {
			one.System, one.Tables = "Lockstep "+p.Version, append(r.rowTables(), r.brokerTables()...)
		} else {
			one.Notes = nil // the notes are about the whole run
		}
		one.Settings = append(record.Facts("how", p.Work, "what is kept", p.Settings), common.Settings...)
		one.Figures, one.Latency = record.Figures(&stats.Figures{PerSecond: &p.PerSecond, P50: &p.P50, P99: &p.P99}, p.turns), record.CurveOfRuns(p.turns)
		if i > 0 && p.Name == r.Peers[i-1].Name {
			_, what, _ := strings.Cut(p.Work, ": ")
			one.System += ", " + what
		} else {
			r.reportRows(&one, p.Name)
		}
		one.Checks = slices.DeleteFunc(slices.Clone(common.Checks), func(c report.Check) bool { return !strings.HasPrefix(c.Name, p.Name+"_") })
		all = append(all, one)
	}
	return all
}
