package compare

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync/atomic"

	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/harness"
	"lockstep/bench/load"
	"lockstep/bench/report"
	"lockstep/bench/stats"
	"lockstep/router/client"
	"lockstep/testdata/shop"
)

// ShopConfig configures the row with TPC-C's mix: the usual cluster beside PostgreSQL with its standbys.
type ShopConfig struct {
	Warehouses int     // 0 leaves the row out
	Scale      float64 // share of TPC-C's customers and items
	Postgres   func(context.Context) (Postgres, error)
}

func (c *ShopConfig) validate() error {
	switch {
	case c.Warehouses == 0:
		return nil
	case c.Warehouses < 0:
		return fmt.Errorf("warehouses %d: must be at least 1, or 0 to leave the row out", c.Warehouses)
	case !(c.Scale > 0 && c.Scale <= 1):
		return fmt.Errorf("scale %v: must be above 0 and at most 1", c.Scale)
	case c.Postgres == nil:
		return errors.New("the row shop needs the peer postgresql")
	}
	return nil
}

// ShopResult is the result of the row shop. Its ratio is of rates, so above 1 Lockstep is faster.
type ShopResult struct {
	Warehouses int     `json:"shop_warehouses"`
	Scale      float64 `json:"shop_scale"`
	ShopRatio  float64 `json:"shop_rate_lockstep_to_postgresql"`
	Retries    int64   `json:"shop_postgresql_retries"` // after deadlocks and serialization failures
	Shop       []Line  `json:"shop"`                    // Lockstep's line first
}

// shopTurns is a system with its callers' traffic and what they were told.
type shopTurns struct {
	system           shopSystem
	about            About
	traffic          []*shop.Traffic // by caller; it continues from turn to turn
	turns            []stats.Figures
	orders, payments atomic.Int64 // that were acknowledged
}

func (s *shopTurns) call(ctx context.Context, caller int, document string) (shopOutcome, error) {
	outcome, err := s.system.call(ctx, caller, document)
	if err != nil || outcome.Aborted != "" {
		return outcome, err
	}
	switch procedureOf(document) {
	case "new_order":
		s.orders.Add(1)
	case "payment":
		s.payments.Add(1)
	}
	return outcome, nil
}

// next makes a caller's next call in a turn. Only the abort that TPC-C asks for is expected.
func (s *shopTurns) next(ctx context.Context, caller int) (commits int64, err error) {
	outcome, err := s.call(ctx, caller, s.traffic[caller].Next())
	if outcome.Aborted != "" && outcome.Aborted != "unused_item" {
		return 0, fmt.Errorf("a call aborted with %s", outcome.Aborted)
	}
	return count(outcome.Aborted == ""), err
}

// addShop measures the row shop.
func (r *Result) addShop(ctx context.Context, cfg Config) error {
	own := cfg.Cluster
	own.Schema = shop.Schema
	return withPair(ctx, own, cfg.Shop.Postgres, func(p *pair) error {
		shared, err := p.cluster.NewClient(client.Config{Servers: p.cluster.Servers(), Timeout: cluster.Patience})
		if err != nil {
			return err
		}
		defer shared.Close()
		theirs := &postgresShop{pair: p}
		if theirs.callers, err = p.connect(ctx, cfg.Connections); err != nil {
			return err
		}
		defer disconnect(theirs.callers...)
		both := [2]*shopTurns{
			ownSide:      {system: &ownShop{p.cluster, shared}, about: (&ownPeer{version: p.version}).About()},
			postgresSide: {system: theirs, about: p.postgres.About()},
		}
		size := load.ShopSize(cfg.Shop.Warehouses, cfg.Shop.Scale)
		if err := r.prepareShop(ctx, &cfg, both, size); err != nil {
			return err
		}
		if err := r.takeShopTurns(ctx, &cfg, both); err != nil {
			return err
		}
		if err := r.checkShop(ctx, &cfg, p.cluster, both, size); err != nil {
			return err
		}
		r.ShopResult = newShopResult(&cfg.Shop, both, theirs.retries.Load())
		return nil
	})
}

// prepareShop loads both systems, and checks that they do the same work.
func (r *Result) prepareShop(ctx context.Context, cfg *Config, both [2]*shopTurns, size shop.Size) error {
	cfg.Progress("generating the data")
	documents := shop.Load(cfg.Seed, size)
	for side, s := range both {
		cfg.Progress("loading " + sideNames[side])
		if err := s.system.load(ctx, documents); err != nil {
			return fmt.Errorf("loading %s: %w", sideNames[side], err)
		}
		for caller := range cfg.Connections {
			s.traffic = append(s.traffic, shop.NewTraffic(cfg.Seed+2+uint64(caller), size)) // the data and the sequence have the seeds before
		}
	}
	cfg.Progress("comparing the answers")
	answers, err := playSequence(ctx, both, shop.NewTraffic(cfg.Seed+1, size))
	if err != nil {
		return err
	}
	cfg.Progress("comparing the tables")
	tables, err := compareShopTables(ctx, both)
	if err != nil {
		return err
	}
	r.addChecks(check.Results{answers, tables}, "_shop")
	return r.Checks.Failure()
}

func (r *Result) takeShopTurns(ctx context.Context, cfg *Config, both [2]*shopTurns) error {
	for turn := range cfg.Repeat {
		for side, s := range both {
			cfg.Progress(fmt.Sprintf("turn %d of %d: %s", turn+1, cfg.Repeat, sideNames[side]))
			if err := r.beginTurn(ctx, cfg.Duration/2); err != nil {
				return err
			}
			figures, err := closedLoop(ctx, cfg, cfg.Connections, s.next)
			if err != nil {
				return fmt.Errorf("%s: %w", sideNames[side], err)
			}
			s.turns = append(s.turns, figures)
		}
	}
	return nil
}

// checkShop checks each system by itself, because they have made different numbers of calls by now.
func (r *Result) checkShop(ctx context.Context, cfg *Config, c *cluster.Cluster, both [2]*shopTurns, size shop.Size) error {
	for side, s := range both {
		cfg.Progress("checking the consistency: " + sideNames[side])
		read := func(table string, row func(json.RawMessage) error) error { return s.system.eachRow(ctx, table, row) }
		checks, err := load.CheckShop(read, size, int(s.orders.Load()), int(s.payments.Load()))
		if err != nil {
			return fmt.Errorf("%s: %w", sideNames[side], err)
		}
		r.addChecks(harness.OfPart(sideNames[side], checks), "_shop")
	}
	copies, err := c.CheckCopies(ctx, c.Group)
	if err != nil {
		return err
	}
	r.addChecks(harness.OfPart(sideNames[ownSide], copies), "_shop")
	return r.Checks.Failure()
}

func newShopResult(cfg *ShopConfig, both [2]*shopTurns, retries int64) *ShopResult {
	work := [2]string{
		ownSide:      "procedures; all callers share one Go client, which combines their calls",
		postgresSide: "PL/pgSQL functions, read committed; a connection for each caller",
	}
	own := both[ownSide].turns
	result := &ShopResult{Warehouses: cfg.Warehouses, Scale: cfg.Scale, Retries: retries, ShopRatio: ratio(own, both[postgresSide].turns)}
	for side, s := range both {
		m := stats.Medians(s.turns)
		result.Shop = append(result.Shop, Line{
			Row: "shop", Name: s.about.Name, Work: work[side], Version: s.about.Version, Settings: s.about.Settings,
			PerSecond: *m.PerSecond, P50: *m.P50, P99: *m.P99, Ratio: ratio(s.turns, own),
		})
	}
	faster := ownSide
	if result.ShopRatio < 1 {
		faster = postgresSide
	}
	result.Shop[postgresSide].Faster = sideNames[faster]
	return result
}

// tables returns the row's table for the report. s is nil if the row wasn't measured.
func (s *ShopResult) tables(callers int) []report.Table {
	if s == nil {
		return nil
	}
	t := report.Table{
		Title:   fmt.Sprintf("Row “shop”, with %d calls in flight; warehouses: %d, scale: %v", callers, s.Warehouses, s.Scale),
		Columns: []string{"system", "commits per second", "p99, ms", "how"},
	}
	for _, l := range s.Shop {
		t.Rows = append(t.Rows, []any{l.Name + " " + l.Version, l.PerSecond, l.P99, l.Work})
	}
	t.Rows = append(t.Rows, []any{"rate, Lockstep / PostgreSQL", s.ShopRatio, "", ""})
	return []report.Table{t}
}
