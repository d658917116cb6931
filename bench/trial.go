package bench

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"
)

// trial combines transfers that leave rows in a ledger with clients that record histories of
// registers and lists. It runs while faults are injected.
type trial struct {
	cluster  *Cluster
	pool     *Bank
	recorder *historyRecorder
	lister   *lister
	progress func(string)
}

// newTrial creates the accounts and the registers. The group must have the schema of
// bench/chaos.
func newTrial(ctx context.Context, c *Cluster, connections, accounts int, seed uint64, progress func(string)) (*trial, error) {
	pool, err := OpenBank(ctx, c, BankConfig{Accounts: accounts, Connections: connections, Seed: seed, Progress: progress})
	if err != nil {
		return nil, err
	}
	t := &trial{cluster: c, pool: pool, progress: progress, lister: &lister{cluster: c, run: newRun(), seed: seed, origin: time.Now()}}
	if t.recorder, err = pool.NewHistory(ctx, chaosCells()); err != nil {
		t.close()
		return nil, err
	}
	return t, nil
}

func (t *trial) close() { t.pool.Close() }

// during runs the transfers and the history clients as long as f runs. The first error ends all.
func (t *trial) during(ctx context.Context, f func(context.Context) error) error {
	return t.pool.during(ctx, t.cluster, func(ctx context.Context) error {
		return beside(ctx, t.observe, f)
	})
}

// observe runs the history clients until stop closes.
func (t *trial) observe(ctx context.Context, stop <-chan struct{}) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return t.recorder.work(ctx, stop) })
	g.Go(func() error { return t.lister.work(ctx, stop) })
	return g.Wait()
}

// operations returns the length of the histories.
func (t *trial) operations() int { return t.recorder.Len() + len(t.lister.history) }

// check runs all checks after the clients have stopped. It sends up to `most` acknowledged
// transfers again.
func (t *trial) check(ctx context.Context, most int) (Checks, error) {
	checks, err := t.pool.AuditLedger(ctx, most)
	if err != nil {
		return nil, err
	}
	t.progress("checking the histories")
	return append(checks, t.recorder.Check(), checkLists(t.lister.history)), nil
}
