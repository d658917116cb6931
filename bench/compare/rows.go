package compare

import (
	"context"
	"fmt"
	"slices"
	"time"

	"lockstep/bench/load"
	"lockstep/bench/record"
	"lockstep/bench/report"
	"lockstep/bench/stats"
)

// depthTrial is how long each length of a pipeline is tried, in two halves.
const depthTrial = time.Second

// addRows repeats the transfers in the other rows of the comparison. Each row starts all systems anew,
// so that none is slowed down by the data of the row before.
func (r *Result) addRows(ctx context.Context, cfg Config) (err error) {
	cfg.Kills, cfg.Messages = 0, 0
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
		r.Contended, err = r.addRow(ctx, row, "_contended")
	}
	return err
}

// addRow measures a row, and adds its checks with a suffix.
func (r *Result) addRow(ctx context.Context, cfg Config, suffix string) ([]Line, error) {
	progress := cfg.Progress
	cfg.Progress = func(text string) { progress(cfg.row + ": " + text) }
	row, err := runRow(ctx, cfg)
	if row == nil {
		return nil, fmt.Errorf("%s: %w", cfg.row, err)
	}
	for _, c := range row.Checks {
		c.Name += suffix
		r.Checks = append(r.Checks, c)
	}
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
	for _, l := range slices.Concat(r.Pipelined, r.Contended) {
		if l.Name != name {
			continue
		}
		for _, f := range record.Figures(&stats.Figures{PerSecond: &l.PerSecond, P99: &l.P99}, l.turns) {
			f.Name += ", " + l.Row
			one.Figures = append(one.Figures, f)
		}
	}
}

// pipelineTables returns how each system pipelined.
func (r *Result) pipelineTables() []report.Table {
	if len(r.Pipelined) == 0 {
		return nil
	}
	t := report.Table{Title: fmt.Sprintf("Pipelined, with %d transfers in flight", r.Connections), Columns: []string{"system", "transfers per second", "how"}}
	for _, l := range r.Pipelined {
		t.Rows = append(t.Rows, []any{l.Name + " " + l.Version, l.PerSecond, l.Work})
	}
	return []report.Table{t}
}

// chooseDepth tries pipelines of 1, 2, 4, … transfers up to all that are in flight, and keeps the fastest.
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
	trial.Duration = min(cfg.Duration, depthTrial) / 2
	trial.Warmup = max(cfg.Warmup, trial.Duration)
	best, highest := 1, 0.0
	for _, s.depth = range append(depths, down...) {
		cfg.Progress(fmt.Sprintf("trying pipelines of %d: %s", s.depth, s.peer.About().Name))
		f, err := s.transferTurn(ctx, &trial)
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
