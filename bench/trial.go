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
	load     *transfers
	servers  *servers
	pool     *workerPool
	recorder *historyRecorder
	lister   *lister
	progress func(string)
}

// newTrial creates the accounts and the registers. The group must have the schema of
// bench/chaos.
func newTrial(ctx context.Context, c *Cluster, connections, accounts int, seed uint64, progress func(string)) (*trial, error) {
	load := newTransfers(seed, accounts)
	s, err := c.workers(c.Group, connections+loadConnections+historyClients)
	if err != nil {
		return nil, err
	}
	t := &trial{
		cluster: c, load: load, servers: s, pool: newWorkerPool(load, s, connections), progress: progress,
		lister:   &lister{cluster: c, run: load.run, seed: seed, origin: time.Now()},
		recorder: newHistoryRecorder(c, c.Group, s, load.run, seed, chaosCells()),
	}
	if err := openAccounts(ctx, load, s, progress); err != nil {
		t.close()
		return nil, err
	}
	if err := t.recorder.prepare(ctx); err != nil {
		t.close()
		return nil, err
	}
	return t, nil
}

func (t *trial) close() { t.servers.close() }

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
func (t *trial) operations() int { return len(t.recorder.history) + len(t.lister.history) }

// check runs all checks after the clients have stopped. First it sends up to `most` acknowledged
// transactions again. Then it reads the ledger, which must show that none of them was executed
// twice.
func (t *trial) check(ctx context.Context, most int) (Checks, error) {
	b := t.pool.book()
	checks, balances, err := audit(ctx, t.cluster, t.load, t.servers, b, max(1, min(most, b.size())), t.progress)
	if err != nil {
		return nil, err
	}
	t.progress("reading the ledger")
	rows, quiet, err := readLedger(ctx, t.cluster, t.load)
	if err != nil {
		return nil, err
	}
	var f finding
	if !quiet {
		f.add("the revision changed while the ledger was read, without any writes")
	}
	checks = append(checks, f.check("quiet_at_the_end", "no transaction is executed after the last answer"),
		checkLedger(t.load, b, rows), checkReplay(t.load, rows, balances))
	t.progress("checking the histories")
	return append(checks, checkHistory(t.recorder.history), checkLists(t.lister.history)), nil
}
