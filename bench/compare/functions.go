package compare

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync/atomic"

	"lockstep/bench/check"
	"lockstep/bench/internal/harness"
	"lockstep/bench/report"
	"lockstep/bench/stats"
	"lockstep/router/client"
)

// FunctionsConfig configures the row with transactions that read, decide and write in the application.
type FunctionsConfig struct {
	Measured bool
	Postgres func(context.Context) (Postgres, error)
}

func (c *FunctionsConfig) validate(accounts int) error {
	switch {
	case !c.Measured:
		return nil
	case c.Postgres == nil:
		return errors.New("the row functions needs the peer postgresql")
	case accounts < linesPerOrder:
		return fmt.Errorf("accounts %d: the row functions needs at least %d", accounts, linesPerOrder)
	}
	return nil
}

// FunctionLine has the medians of one system for one kind of function.
type FunctionLine struct {
	Work      string  `json:"work"`
	Name      string  `json:"name"`
	PerSecond float64 `json:"tx_per_second"`
	P50       float64 `json:"p50_ms"`
	P99       float64 `json:"p99_ms"`
	Attempts  float64 `json:"attempts_per_commit"`
	Failed    int64   `json:"given_up"` // or declined
	Ratio     float64 `json:"rate_to_postgresql"`
}

// functionTurns has what one system has done with one work.
type functionTurns struct {
	turns                     []stats.Figures
	commits, attempts, failed atomic.Int64
	shift                     atomic.Int64 // of all commits
}

// addFunctions measures the row functions.
func (r *Result) addFunctions(ctx context.Context, cfg Config) error {
	own := cfg.Cluster
	own.Schema = functionsSchema
	return withPair(ctx, own, cfg.Functions.Postgres, func(p *pair) error {
		shared, err := p.cluster.NewClient(client.Config{Servers: p.cluster.Servers(), Timeout: functionPatience})
		if err != nil {
			return err
		}
		defer shared.Close()
		theirs := &postgresFunctions{}
		if theirs.callers, err = p.connect(ctx, cfg.Connections); err != nil {
			return err
		}
		defer disconnect(theirs.callers...)
		both := [2]functionSystem{ownSide: &ownFunctions{shared, p.cluster.Group}, postgresSide: theirs}
		if err := p.exec(ctx, functionsTables); err != nil {
			return err
		}
		for side, s := range both {
			if err := loadFunctions(ctx, s, cfg.Accounts); err != nil {
				return fmt.Errorf("loading %s: %w", sideNames[side], err)
			}
		}
		if err := p.exec(ctx, "VACUUM ANALYZE accounts, items", "CHECKPOINT"); err != nil {
			return err
		}
		return r.measureFunctions(ctx, &cfg, both)
	})
}

func (r *Result) measureFunctions(ctx context.Context, cfg *Config, both [2]functionSystem) error {
	var lines []FunctionLine
	var orders, shifts [2]int64
	for _, work := range functionWorks {
		var done [2]functionTurns
		for turn := range cfg.Repeat {
			for side, s := range both {
				cfg.Progress(fmt.Sprintf("%s, turn %d of %d: %s", work.name, turn+1, cfg.Repeat, sideNames[side]))
				if err := r.beginTurn(ctx, cfg.Duration/2); err != nil {
					return err
				}
				if err := done[side].take(ctx, cfg, s, work); err != nil {
					return fmt.Errorf("%s: %s: %w", sideNames[side], work.name, err)
				}
			}
		}
		for side := range both {
			d, m := &done[side], stats.Medians(done[side].turns)
			lines = append(lines, FunctionLine{Work: work.name, Name: sideNames[side], PerSecond: *m.PerSecond, P50: *m.P50, P99: *m.P99,
				Attempts: float64(d.attempts.Load()) / float64(max(1, d.commits.Load())), Failed: d.failed.Load(),
				Ratio: ratio(d.turns, done[postgresSide].turns)})
			shifts[side] += d.shift.Load()
			if work.orders {
				orders[side] += d.commits.Load()
			}
		}
	}
	for side, s := range both {
		totals, err := checkTotals(ctx, s, int64(cfg.Accounts), orders[side], shifts[side])
		if err != nil {
			return fmt.Errorf("%s: %w", sideNames[side], err)
		}
		r.addChecks(harness.OfPart(sideNames[side], check.Results{totals}), "_functions")
	}
	r.Functions = lines
	return r.Checks.Failure()
}

// take adds a turn.
func (t *functionTurns) take(ctx context.Context, cfg *Config, s functionSystem, work functionWork) error {
	sources := make([]*rand.Rand, cfg.Connections)
	for caller := range sources {
		sources[caller] = rand.New(rand.NewPCG(cfg.Seed+uint64(len(t.turns)), uint64(caller)))
	}
	figures, err := closedLoop(ctx, cfg, cfg.Connections, func(ctx context.Context, caller int) (int64, error) {
		f, shift := work.draw(sources[caller], cfg.Accounts)
		committed, attempts, err := s.run(ctx, caller, f)
		t.shift.Add(count(committed) * int64(shift))
		t.attempts.Add(int64(attempts))
		t.commits.Add(count(committed))
		t.failed.Add(count(!committed))
		return count(committed), err
	})
	t.turns = append(t.turns, figures)
	return err
}

// checkTotals finds lost updates, because a transfer writes the balances that it has computed.
func checkTotals(ctx context.Context, s functionSystem, accounts, orders, shift int64) (check.Result, error) {
	got, err := s.read(ctx, functionTotals)
	if err != nil {
		return check.Result{}, err
	}
	var want []string
	sumOfIDs := accounts * (accounts - 1) / 2
	for _, n := range []int64{accounts * openingBalance, sumOfIDs*openingBalance + shift, orders, orders * linesPerOrder} {
		want = append(want, strconv.FormatInt(n, 10))
	}
	var f check.Finding
	if !slices.Equal(got, want) {
		f.Add("the money, its sum weighted by account, the orders and their lines are %v, but should be %v", got, want)
	}
	return f.Result("totals_as_acknowledged", "%d accounts, %d orders", accounts, orders), nil
}

func functionTables(lines []FunctionLine, callers int) []report.Table {
	if len(lines) == 0 {
		return nil
	}
	t := report.Table{
		Title:   fmt.Sprintf("Row “functions”, with %d callers", callers),
		Columns: []string{"work", "system", "commits per second", "p99, ms", "attempts per commit", "given up", "relative to PostgreSQL"},
	}
	for _, l := range lines {
		t.Rows = append(t.Rows, []any{l.Work, l.Name, l.PerSecond, l.P99, l.Attempts, l.Failed, l.Ratio})
	}
	return []report.Table{t}
}
