package bench

import (
	"context"
	"time"

	"lockstep/testdata/bank"
)

// ownPeer is Lockstep as a Peer. It uses the same client as RunThroughput.
type ownPeer struct {
	cluster *Cluster
	load    *transfers
	servers *servers
	pool    *workerPool
	version string
	next    int // index of the next worker to connect
}

func openOwn(ctx context.Context, cfg *CompareConfig) (*ownPeer, error) {
	cluster := cfg.Cluster
	cluster.Schema = bank.Schema
	c, err := Open(ctx, cluster)
	if err != nil {
		return nil, err
	}
	p := &ownPeer{cluster: c, load: newTransfers(cfg.Seed, cfg.Accounts)}
	if p.servers, err = c.workers(c.Group, cfg.Connections+loadConnections); err == nil {
		p.pool = newWorkerPool(p.load, p.servers, cfg.Connections)
		p.pool.followPrimary(true)
		p.version, err = c.version(ctx)
	}
	if err != nil {
		return nil, c.finish(err)
	}
	return p, nil
}

func (p *ownPeer) About() About {
	return About{
		Name: "lockstep", Version: p.version,
		Transfer: "a procedure, by HTTP",
		Settings: "defaults: on disk at 2 of 3 nodes; failover built in",
	}
}

// Open creates the accounts, with the same balance as in all workloads.
func (p *ownPeer) Open(ctx context.Context, _ int, _ int64) error {
	return openAccounts(ctx, p.load, p.servers, func(string) {})
}

func (p *ownPeer) Connect(context.Context) (Teller, error) {
	w := p.pool.workers[p.next]
	p.next++
	return ownTeller{w}, nil
}

func (p *ownPeer) Balances(ctx context.Context) ([]int64, error) {
	return readBalances(ctx, p.cluster, p.cluster.Group, p.load)
}

// KillPrimary does the same as the fault "kill" of RunFailover.
func (p *ownPeer) KillPrimary(ctx context.Context) (revive func(context.Context) error, err error) {
	b, err := killPrimary(ctx, p.cluster)
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context) error {
		if err := b.heal(ctx); err != nil {
			return err
		}
		return p.cluster.WaitReady(ctx)
	}, nil
}

// Close leaves the cluster running: the caller closes it, and decides whether to keep its folder.
func (p *ownPeer) Close() error {
	p.servers.close()
	return nil
}

// ownTeller makes a worker do one transfer at a time. The worker draws the transfer itself, from
// the same seed as the peers' clients.
type ownTeller struct{ worker *worker }

func (t ownTeller) Transfer(ctx context.Context, _ Transfer) (bool, error) {
	w := t.worker
	number := len(w.page)
	w.pending, w.page = append(w.pending[:0], waiting{number: number}), append(w.page, 0)
	if err := w.settle(ctx, time.Now(), false); err != nil {
		return false, err
	}
	return w.page[number].committed(), nil
}

func (t ownTeller) Close() error { return nil }
