package trial

import (
	"context"
	_ "embed" // for trialSchema
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"lockstep/bench/await"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/load"
	"lockstep/bench/report"
	"lockstep/router/client"
)

const (
	// shortestFault is long enough for an election with the wan profile.
	shortestFault = time.Second
	// longestFault is below a client's patience.
	longestFault = time.Minute
)

// trialSchema is a bank that records each transfer, so that the rows alone show how often it was
// executed. It also has the tables of the other clients.
//
//go:embed schema.yaml
var trialSchema string

// trial combines transfers that leave rows in a ledger with clients that record histories of
// registers and lists. It runs while faults are injected.
type trial struct {
	cluster  *cluster.Cluster
	pool     *load.Bank
	recorder *load.History
	lister   *lister
	crowd    *load.Crowd // nil: no combined reads
	progress func(string)
}

// newTrial creates the accounts and the registers. The group must have trialSchema.
func newTrial(ctx context.Context, c *cluster.Cluster, connections, accounts int, seed uint64, progress func(string)) (*trial, error) {
	pool, err := load.OpenBank(ctx, c, load.BankConfig{Accounts: accounts, Connections: connections, Seed: seed, Progress: progress})
	if err != nil {
		return nil, err
	}
	t := &trial{cluster: c, pool: pool, progress: progress, lister: &lister{cluster: c, run: load.NewRun(), seed: seed, origin: time.Now()}}
	if t.recorder, err = pool.NewHistory(ctx, trialCells()); err != nil {
		t.close()
		return nil, err
	}
	return t, nil
}

func (t *trial) close() { t.pool.Close() }

// addCrowd adds combined reads to the checks. The caller runs them. The transfers must not be running yet.
func (t *trial) addCrowd() *load.Crowd {
	t.crowd = t.pool.NewCrowd(t.recorder, "peek")
	return t.crowd
}

// during runs the transfers and the history clients as long as f runs. The first error ends all.
func (t *trial) during(ctx context.Context, f func(context.Context) error) error {
	return t.pool.During(ctx, t.cluster, func(ctx context.Context) error {
		return await.Beside(ctx, t.observe, f)
	})
}

// observe runs the history clients until stop closes.
func (t *trial) observe(ctx context.Context, stop <-chan struct{}) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return t.recorder.Work(ctx, stop) })
	g.Go(func() error { return t.lister.work(ctx, stop) })
	return g.Wait()
}

// operations returns the length of the histories.
func (t *trial) operations() int { return t.recorder.Len() + len(t.lister.history) }

// check runs all checks after the clients have stopped. It sends up to `most` acknowledged
// transfers again.
func (t *trial) check(ctx context.Context, most int) (check.Results, error) {
	checks, err := t.pool.AuditLedger(ctx, most)
	if err != nil {
		return nil, err
	}
	t.progress("checking the histories")
	if t.crowd != nil {
		checks = append(checks, t.crowd.Check(ctx)...)
	}
	return append(checks, t.recorder.Check(), checkLists(t.lister.history)), nil
}

// trialCells are the registers of trialSchema, which has procedures for them.
func trialCells() load.CellForm {
	return load.CellForm{Table: "cells", Write: `"procedure":"write"`, Swap: `"procedure":"swap"`}
}

// clientAt returns a client that prefers one of the nodes, and gives up after listPatience.
func clientAt(c *cluster.Cluster, number int) (*client.Client, error) {
	all := c.Servers()
	at := number % len(all)
	return c.NewClient(client.Config{Servers: slices.Concat(all[at:], all[:at]), Timeout: listPatience, DialPatience: -1})
}

// temporary reports whether a fault or a conflict explains an error.
func temporary(err error) bool {
	var p *client.Problem
	return !errors.As(err, &p) || p.Retryable || p.Status > 500
}

func unlessTemporary(err error) error {
	if temporary(err) {
		return nil
	}
	return err
}

// errAgain makes persist repeat a request that was refused.
var errAgain = errors.New("the request must be repeated")

// persist pauses, and repeats a request until it succeeds or no fault explains its error.
func persist(ctx context.Context, pause time.Duration, request func() error) error {
	for began := time.Now(); await.Sleep(ctx, pause); pause = featurePause {
		err := request()
		switch {
		case err == nil || !temporary(err):
			return err
		case time.Since(began) > cluster.Patience:
			return fmt.Errorf("no outcome within %v: %w", cluster.Patience, err)
		}
	}
	return context.Cause(ctx)
}

// persistOnce is persist for a request that works only once. After an unknown outcome, a conflict says
// that it has arrived.
func persistOnce(ctx context.Context, request func() error) error {
	doubted := false
	return persist(ctx, featurePause, func() error {
		err := request()
		if doubted && client.HasCode(err, "conflict") {
			return nil
		}
		doubted = true
		return err
	})
}

// transfersFigure returns the number of transfers with an outcome.
func transfersFigure(n int64) report.Figure {
	return report.Figure{Name: "transfers", Unit: "acknowledged", More: true, Value: float64(n)}
}
