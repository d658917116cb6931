package bench

import (
	"context"

	"lockstep/testdata/bank"
)

// ownPeer is Lockstep as a Peer. It uses the same client as RunThroughput.
type ownPeer struct {
	cluster *Cluster
	config  BankConfig
	pool    *Bank // nil until the accounts exist
	version string
	next    int // index of the next worker to connect
}

func openOwn(ctx context.Context, cfg *CompareConfig) (*ownPeer, error) {
	own := cfg.Cluster
	own.Schema = bank.Schema
	c, err := Open(ctx, own)
	if err != nil {
		return nil, err
	}
	p := &ownPeer{cluster: c, config: BankConfig{Accounts: cfg.Accounts, Connections: cfg.Connections, Seed: cfg.Seed}}
	if p.version, err = c.version(ctx); err != nil {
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
func (p *ownPeer) Open(ctx context.Context, _ int, _ int64) (err error) {
	if p.pool, err = OpenBank(ctx, p.cluster, p.config); err != nil {
		return err
	}
	p.pool.followPrimary(true)
	return nil
}

func (p *ownPeer) Connect(context.Context) (Teller, error) {
	p.next++
	return ownTeller{p.pool, p.next - 1}, nil
}

func (p *ownPeer) Balances(ctx context.Context) ([]int64, error) {
	return p.pool.Balances(ctx)
}

// KillPrimary does the same as the fault "kill" of RunFailover.
func (p *ownPeer) KillPrimary(ctx context.Context) (revive func(context.Context) error, err error) {
	n, err := p.cluster.primaryNode(ctx)
	if err != nil {
		return nil, err
	}
	p.cluster.Kill(n)
	return func(ctx context.Context) error {
		if err := p.cluster.Start(n); err != nil {
			return err
		}
		return p.cluster.WaitReady(ctx)
	}, nil
}

// Close leaves the cluster running: the caller closes it, and decides whether to keep its folder.
func (p *ownPeer) Close() error {
	if p.pool != nil {
		p.pool.Close()
	}
	return nil
}

// ownTeller makes a worker do one transfer at a time. The worker draws the transfer itself, from
// the same seed as the peers' clients.
type ownTeller struct {
	pool   *Bank
	worker int
}

func (t ownTeller) Transfer(ctx context.Context, _ Transfer) (bool, error) {
	return t.pool.sendOne(ctx, t.worker)
}

func (t ownTeller) Close() error { return nil }

// ownTopics is Lockstep as a Broker.
type ownTopics struct {
	*ownBroker
	version   string
	connected int
}

func (b *ownTopics) About() About {
	return About{Name: "lockstep", Version: b.version, Settings: "defaults: on disk at 2 of 3 nodes"}
}

func (b *ownTopics) Connect(context.Context) (Queue, error) {
	b.connected++
	return b.queue(b.connected), nil
}
