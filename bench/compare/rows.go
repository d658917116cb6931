package compare

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"lockstep/bench/check"
	"lockstep/bench/load"
	"lockstep/bench/record"
	"lockstep/bench/report"
	"lockstep/bench/stats"
)

// depthTrial is how long each length of a pipeline is tried at most, in two halves.
const depthTrial = time.Second

// addRows measures the other rows of the comparison. Each row starts all systems anew,
// so that none is slowed down by the data of the row before.
func (r *Result) addRows(ctx context.Context, cfg Config) (err error) {
	cfg.Kills, cfg.Messages, cfg.NoSingle = 0, 0, false
	if cfg.Pipelined {
		row := cfg
		row.row, row.pipelining = "pipelined", true
		if r.Pipelined, err = r.addRow(ctx, row, "_pipelined"); err != nil {
			return err
		}
	}
	if cfg.Contended > 0 {
		row := cfg
		row.row, row.Accounts = record.Accounts(cfg.Contended), cfg.Contended
		if r.Contended, err = r.addRow(ctx, row, "_contended"); err != nil {
			return err
		}
	}
	if cfg.Reads {
		row := cfg
		row.row, row.reading = "reads", true
		if r.Reads, err = r.addRow(ctx, row, "_reads"); err != nil {
			return err
		}
	}
	if cfg.Large > 0 {
		if err := r.addLarge(ctx, cfg); err != nil {
			return err
		}
	}
	if cfg.Functions.Measured {
		if err := r.addFunctions(ctx, cfg.ofRow("functions")); err != nil {
			return fmt.Errorf("functions: %w", err)
		}
	}
	if cfg.Shop.Warehouses > 0 {
		if err := r.addShop(ctx, cfg.ofRow("shop")); err != nil {
			return fmt.Errorf("shop: %w", err)
		}
	}
	if cfg.Tables.Rows > 0 {
		if err := r.addTables(ctx, cfg.ofRow("tables")); err != nil {
			return fmt.Errorf("tables: %w", err)
		}
	}
	return nil
}

// ofRow returns a copy whose messages of progress name a row.
func (c *Config) ofRow(name string) Config {
	row, progress := *c, c.Progress
	row.Progress = func(text string) { progress(name + ": " + text) }
	return row
}

// addLarge measures the row with much data. Two more lines show how much of its rate Lockstep keeps as
// data grows: the Go client on the same accounts, and on a second cluster with the usual number.
func (r *Result) addLarge(ctx context.Context, cfg Config) (err error) {
	row := cfg
	row.row, row.Accounts, row.Duration = record.Accounts(cfg.Large), cfg.Large, cfg.LargeDuration
	cfg.pipelining = true
	second, err := openOwn(ctx, &cfg)
	if err != nil {
		return err
	}
	small := &competitor{peer: second}
	defer func() { err = second.cluster.Finish(errors.Join(err, small.close())) }()
	if err := small.prepare(ctx, &cfg); err != nil {
		return err
	}
	row.extend = func(s *competitor) {
		own := s.peer.(*ownPeer)
		s.addVariant(small.how, func(ctx context.Context) (stats.Figures, error) {
			own.share()
			defer own.pool.Unshare()
			return s.turnOfRow(ctx, &row)
		})
		s.addVariant(fmt.Sprintf("the same on %s, for %v", record.Accounts(cfg.Accounts), cfg.Duration),
			func(ctx context.Context) (stats.Figures, error) { return small.turnOfRow(ctx, &cfg) })
	}
	lines, err := r.addRow(ctx, row, "_large")
	if err != nil {
		return err
	}
	checks, err := small.check(ctx)
	if r.addChecks(checks, "_small"); err != nil || !checks.OK() {
		return cmp.Or(err, checks.Failure())
	}
	r.Large, r.LargeSeconds, r.LargeToSmall = lines, row.Duration.Seconds(), ratio(lines[1].turns, lines[2].turns)
	return nil
}

func (r *Result) addChecks(checks check.Results, suffix string) {
	for _, c := range checks {
		c.Name += suffix
		r.Checks = append(r.Checks, c)
	}
}

// addRow measures a row, and adds its checks with a suffix.
func (r *Result) addRow(ctx context.Context, cfg Config, suffix string) ([]Line, error) {
	row, err := runRow(ctx, cfg.ofRow(cfg.row))
	if row == nil {
		return nil, fmt.Errorf("%s: %w", cfg.row, err)
	}
	r.addChecks(row.Checks, suffix)
	r.Disturbed += row.Disturbed
	for i := range row.Peers {
		row.Peers[i].Row = cfg.row
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", cfg.row, err)
	}
	return row.Peers, nil
}

// reportRows adds a system's figures in the other rows to its result.
func (r *Result) reportRows(one *report.Result, name string) {
	last := ""
	for _, l := range slices.Concat(r.Pipelined, r.Contended) {
		if l.Name != name || l.Row == last { // only a row's first line has the usual work
			continue
		}
		last = l.Row
		for _, f := range record.Figures(&stats.Figures{PerSecond: &l.PerSecond, P99: &l.P99}, l.turns) {
			f.Name += ", " + l.Row
			one.Figures = append(one.Figures, f)
		}
	}
}

// rowTables returns a table for each of the other rows.
func (r *Result) rowTables() (all []report.Table) {
	add := func(lines []Line, unit string) {
		if len(lines) == 0 {
			return
		}
		t := report.Table{Title: fmt.Sprintf("Row “%s”, with %d %s in flight", lines[0].Row, r.Connections, unit), Columns: []string{"system", unit + " per second", "how"}}
		for _, l := range lines {
			t.Rows = append(t.Rows, []any{l.Name + " " + l.Version, l.PerSecond, l.Work})
		}
		all = append(all, t)
	}
	add(r.Pipelined, "transfers")
	add(r.Contended, "transfers")
	add(r.Reads, "reads")
	add(r.Large, "transfers")
	return slices.Concat(all, functionTables(r.Functions, r.Connections), r.ShopResult.tables(r.Connections), r.TablesResult.tables())
}

// chooseDepth tries pipelines of 1, 2, 4, … operations up to all that are in flight, and keeps the fastest.
// Long pipelines save round trips, but some systems execute a connection's commits one after another.
func (s *competitor) chooseDepth(ctx context.Context, cfg *Config) error {
	if _, ok := s.tellers[0].(Pipeliner); !ok {
		return nil
	}
	var depths []int
	for depth := 1; depth < cfg.Connections; depth *= 2 {
		depths = append(depths, depth)
	}
	depths = append(depths, cfg.Connections)
	// Each length is tried on the way up and on the way down, so that one stall doesn't decide.
	down := slices.Clone(depths)
	slices.Reverse(down)
	trial := *cfg
	trial.Duration = min(cfg.Duration/2, depthTrial) / 2
	trial.Warmup = max(cfg.Warmup, trial.Duration)
	best, highest := 1, 0.0
	for _, s.depth = range append(depths, down...) {
		cfg.Progress(fmt.Sprintf("trying pipelines of %d: %s", s.depth, s.peer.About().Name))
		f, err := s.turnOfRow(ctx, &trial)
		if err != nil {
			return err
		}
		if *f.PerSecond > highest {
			best, highest = s.depth, *f.PerSecond
		}
		trial.Warmup = 0 // the first trial has warmed all connections
	}
	s.depth = best
	return nil
}

// pipeline makes the next transfers of several of the journal's clients on the i-th connection.
func (s *competitor) pipeline(ctx context.Context, i int) (commits int64, err error) {
	first := i * s.depth
	transfers := make([]load.Transfer, min(s.depth, len(s.tellers)-first))
	for n := range transfers {
		transfers[n] = s.journal.Next(first + n)
	}
	done, err := s.tellers[i].(Pipeliner).Pipeline(ctx, transfers)
	if err != nil {
		return 0, err
	}
	for n := range transfers {
		s.journal.Record(first+n, done[n])
		commits += count(done[n])
	}
	return commits, nil
}
