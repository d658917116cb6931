package compare

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"lockstep/bench/cluster"
	"lockstep/bench/stats"
)

// Postgres is a running PostgreSQL with an empty database, for the rows that only it takes part in.
type Postgres interface {
	About() About
	// URL returns the address of the primary, as pgx takes it.
	URL() string
	Close() error
}

// The sides of a pair, in the order of their turns.
const (
	ownSide = iota
	postgresSide
)

var sideNames = [2]string{ownSide: "lockstep", postgresSide: "postgresql"}

// pair is Lockstep and PostgreSQL, both running.
type pair struct {
	cluster  *cluster.Cluster
	version  string // of Lockstep
	postgres Postgres
	conn     *pgx.Conn
}

// withPair starts both systems, calls run and stops them. After an error, Lockstep's folder is kept.
func withPair(ctx context.Context, own cluster.Config, start func(context.Context) (Postgres, error), run func(*pair) error) (err error) {
	p := &pair{}
	if p.cluster, err = cluster.Open(ctx, own); err != nil {
		return err
	}
	defer func() { err = p.cluster.Finish(err) }()
	if p.version, err = p.cluster.Version(ctx); err != nil {
		return err
	}
	if p.postgres, err = start(ctx); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, p.postgres.Close()) }()
	if p.conn, err = pgx.Connect(ctx, p.postgres.URL()); err != nil {
		return fmt.Errorf("connecting to postgresql: %w", err)
	}
	defer disconnect(p.conn)
	return run(p)
}

// connect opens a connection to PostgreSQL for each caller.
func (p *pair) connect(ctx context.Context, callers int) (conns []*pgx.Conn, err error) {
	for range callers {
		conn, err := pgx.Connect(ctx, p.postgres.URL())
		if err != nil {
			disconnect(conns...)
			return nil, fmt.Errorf("connecting to postgresql: %w", err)
		}
		conns = append(conns, conn)
	}
	return conns, nil
}

func disconnect(conns ...*pgx.Conn) {
	for _, conn := range conns {
		_ = conn.Close(context.Background()) // the server is about to be stopped
	}
}

// exec sends each text to PostgreSQL by itself, because VACUUM can't share a transaction.
func (p *pair) exec(ctx context.Context, texts ...string) error {
	for _, text := range texts {
		if _, err := p.conn.Exec(ctx, text); err != nil {
			return fmt.Errorf("postgresql: %.60q: %w", text, err)
		}
	}
	return nil
}

// beginTurn waits for an idle machine, and counts the turn if it must begin on a busy one.
func (r *Result) beginTurn(ctx context.Context, limit time.Duration) error {
	quiet, err := awaitQuiet(ctx, limit, busySeconds)
	if !quiet {
		r.Disturbed++
	}
	return err
}

// medianRatio returns the median of the ratios within each turn.
func medianRatio(figures, base []float64) float64 {
	ratios := slices.Clone(figures)
	for i := range ratios {
		ratios[i] /= base[i]
	}
	return stats.Median(ratios)
}
