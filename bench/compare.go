package bench

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
)

// Peer is a running, empty cluster of another database, which people might use instead of Lockstep.
type Peer interface {
	About() About
	// Open creates accounts, numbered from 0, with the given balance each.
	Open(ctx context.Context, accounts int, balance int64) error
	// Connect returns a new client, which does one operation at a time.
	Connect(ctx context.Context) (Teller, error)
	// Balances returns the balances of all accounts. No client works at that time.
	Balances(ctx context.Context) ([]int64, error)
	Close() error
}

// About describes the setup behind a peer's figures.
type About struct {
	Name     string
	Version  string
	Transfer string // how it does a transfer
	Settings string // settings that make a committed transfer durable
}

// Teller is a client of a peer.
type Teller interface {
	// Transfer moves the money if the account has enough, the way the peer's users would do it. An
	// error means that the outcome is unknown.
	Transfer(ctx context.Context, t Transfer) (done bool, err error)
	Close() error
}

// Putter is a Teller that can also write a single key. That does less than a transfer, but some
// peers' users need no more.
type Putter interface {
	Put(ctx context.Context, account int) error
}

// CompareConfig configures a run in which Lockstep and its peers do the same work.
type CompareConfig struct {
	Cluster     ClusterConfig // of Lockstep
	Connections int           // to each database, with one operation at a time
	Accounts    int
	Warmup      time.Duration // time before each measurement
	Duration    time.Duration // time of each measurement
	Repeat      int           // number of turns of each database
	Kills       int           // number of times to kill each primary, if another node takes over; 0: never
	Seed        uint64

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
}

// Validate returns an error that names the first invalid field and the valid values.
func (c *CompareConfig) Validate() error {
	if c.Repeat < 1 || c.Repeat > maxRepeat {
		return fmt.Errorf("repeat %d: must be 1 to %d", c.Repeat, maxRepeat)
	}
	if c.Messages < 0 || c.Messages > maxMessages {
		return fmt.Errorf("messages %d: must be 0 to %d", c.Messages, maxMessages)
	}
	if c.Kills < 0 || c.Kills > maxRepeat {
		return fmt.Errorf("kills %d: must be 0 to %d", c.Kills, maxRepeat)
	}
	return errors.Join(validTime(c.Warmup, c.Duration), validWork(c.Connections, c.Accounts))
}

// Comparison is the result of RunCompare. It has no figures if a check failed.
type Comparison struct {
	Connections int              `json:"connections"`
	Accounts    int              `json:"accounts"`
	Repeat      int              `json:"repeat"`
	Seconds     float64          `json:"seconds"` // duration of each measurement
	Yardstick   *float64         `json:"yardstick_per_second,omitempty"`
	Sync        *Latency         `json:"disk_sync_ms,omitempty"`
	Machine     string           `json:"machine,omitempty"`
	Notes       []string         `json:"notes,omitempty"`
	Peers       []Compared       `json:"peers,omitempty"`
	Brokers     []ComparedBroker `json:"brokers,omitempty"`
	Checks      Checks           `json:"checks"`

	kept record
}

// Compared has the medians of one database over its turns. It has no rates if only the failover was
// measured.
type Compared struct {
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

	turns []Figures
}

// RunCompare starts Lockstep and its peers, measures them in turn, and checks each. An error of
// type *ChecksError comes with the result.
func RunCompare(ctx context.Context, cfg CompareConfig) (result *Comparison, err error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg.Progress = orDiscard(cfg.Progress)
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
		err = own.cluster.finish(err)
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
	result = &Comparison{
		Connections: cfg.Connections, Accounts: cfg.Accounts, Repeat: cfg.Repeat, Seconds: cfg.Duration.Seconds(),
		Machine: fmt.Sprintf("%d processors, %s/%s", runtime.NumCPU(), runtime.GOOS, runtime.GOARCH),
		kept:    cfg.record(newCourse()),
	}
	if err := result.measure(ctx, &cfg, own, all); err != nil {
		return nil, err
	}
	return result, result.Checks.Failure()
}

// measure measures all databases in turn, and checks them.
func (r *Comparison) measure(ctx context.Context, cfg *CompareConfig, own *ownPeer, all []*competitor) error {
	disk, err := syncLatency(own.cluster.Dir())
	if err != nil {
		return err
	}
	empty, err := yardstick(ctx, cfg.Connections, cfg.Duration)
	if err != nil {
		return err
	}
	r.Yardstick, r.Sync = &empty, latencyOf(disk)
	for turn := range cfg.Repeat {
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
	}
	if r.Checks.OK() && cfg.Kills > 0 {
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

// competitor is one of the compared databases, with its clients and their answers.
type competitor struct {
	peer      Peer
	tellers   []Teller
	journal   *Journal  // has the same transfers for all
	transfers []Figures // by turn
	puts      []Figures
	gaps      []float64    // by kill, in milliseconds
	doubts    atomic.Int64 // transfers whose outcome is unknown
}

func (s *competitor) prepare(ctx context.Context, cfg *CompareConfig) error {
	s.journal = NewJournal(cfg.Seed, cfg.Accounts, cfg.Connections)
	if err := s.peer.Open(ctx, cfg.Accounts, firstBalance); err != nil {
		return fmt.Errorf("creating accounts: %w", err)
	}
	for range cfg.Connections {
		t, err := s.peer.Connect(ctx)
		if err != nil {
			return fmt.Errorf("connecting: %w", err)
		}
		s.tellers = append(s.tellers, t)
	}
	return nil
}

func (s *competitor) close() error {
	var failed error
	for _, t := range s.tellers {
		failed = errors.Join(failed, t.Close())
	}
	if err := errors.Join(failed, s.peer.Close()); err != nil {
		return fmt.Errorf("stopping %s: %w", s.peer.About().Name, err)
	}
	return nil
}

// turn does one turn of each kind of work.
func (s *competitor) turn(ctx context.Context, cfg *CompareConfig) error {
	f, err := s.work(ctx, cfg, s.transfer)
	if err != nil {
		return err
	}
	s.transfers = append(s.transfers, f)
	if _, ok := s.tellers[0].(Putter); !ok {
		return nil
	}
	var count atomic.Int64
	f, err = s.work(ctx, cfg, func(ctx context.Context, i int) (bool, error) {
		d := s.journal.Draw(i, int(count.Add(1)))
		return true, s.tellers[i].(Putter).Put(ctx, d.From)
	})
	s.puts = append(s.puts, f)
	return err
}

// transfer does the next transfer of a client and records the answer.
func (s *competitor) transfer(ctx context.Context, i int) (bool, error) {
	done, err := s.tellers[i].Transfer(ctx, s.journal.Next(i))
	if err != nil {
		return false, err
	}
	s.journal.Record(i, done)
	return done, nil
}

// work runs a closed loop on all connections for the measured time.
func (s *competitor) work(ctx context.Context, cfg *CompareConfig, do func(ctx context.Context, i int) (bool, error)) (Figures, error) {
	from := time.Now().Add(cfg.Warmup)
	to := from.Add(cfg.Duration)
	meters := make([]*meter, len(s.tellers))
	g, ctx := errgroup.WithContext(ctx)
	for i := range s.tellers {
		meters[i] = newMeter(from, to)
		g.Go(func() error {
			for began := time.Now(); !began.After(to); began = time.Now() {
				if ctx.Err() != nil {
					return context.Cause(ctx)
				}
				done, err := do(ctx, i)
				if err != nil {
					return err
				}
				var commits int64
				if done {
					commits = 1
				}
				meters[i].record(began, time.Now(), commits)
			}
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		return Figures{}, err
	}
	all := newMeter(from, to)
	for _, m := range meters {
		all.add(m)
	}
	return all.figures(false), nil
}

// check checks the total and the balances against the acknowledged transfers. If the outcome of
// some transfers is unknown, it checks only the total.
func (s *competitor) check(ctx context.Context) (Checks, error) {
	balances, err := s.peer.Balances(ctx)
	if err != nil {
		return nil, err
	}
	checks := s.journal.Check(balances, s.doubts.Load() == 0)
	for i := range checks {
		checks[i].Name = s.peer.About().Name + "_" + checks[i].Name
	}
	return checks, nil
}

// compared returns the competitor's lines of the table, with the ratio to Lockstep.
func (s *competitor) compared(own *competitor) []Compared {
	if len(s.transfers) == 0 {
		about := s.peer.About()
		return []Compared{{Name: about.Name, Work: about.Transfer, Failovers: s.failovers(own), Version: about.Version, Settings: about.Settings}}
	}
	lines := []Compared{s.line(s.peer.About().Transfer, s.transfers, own)}
	lines[0].Failovers = s.failovers(own)
	if len(s.puts) > 0 {
		lines = append(lines, s.line("no transfer: a put of one key", s.puts, own))
	}
	return lines
}

func (s *competitor) line(work string, turns []Figures, own *competitor) Compared {
	var ratios []float64 // of Lockstep's turn and this one's next to it
	for i, f := range turns {
		ratios = append(ratios, *f.PerSecond/max(1, *own.transfers[i].PerSecond))
	}
	m, about := medians(turns), s.peer.About()
	line := Compared{
		Name: about.Name, Work: work, Version: about.Version, Settings: about.Settings,
		PerSecond: *m.PerSecond, P50: *m.P50, P99: *m.P99, Ratio: median(slices.Clone(ratios)),
		turns: turns,
	}
	switch {
	case s == own:
		line.Ratio = 1 // even if a turn was too short for a commit
	case line.Ratio > 1:
		line.Faster = about.Name
	default:
		line.Faster = own.peer.About().Name
	}
	return line
}
