package compare

import (
	"context"

	"lockstep/bench/cluster"
	"lockstep/bench/load"
	"lockstep/bench/messages"
	"lockstep/router/client"
	"lockstep/testdata/bank"
)

// ownPeer is Lockstep as a Peer. It uses the same clients as speed.RunThroughput.
type ownPeer struct {
	cluster  *cluster.Cluster
	config   load.BankConfig
	pool     *load.Bank // nil until the accounts exist
	combines bool       // the workers share one Go client
	shared   *client.Client
	version  string
	next     int // index of the next worker to connect
}

func openOwn(ctx context.Context, cfg *Config) (*ownPeer, error) {
	own := cfg.Cluster
	own.Schema = bank.Schema
	c, err := cluster.Open(ctx, own)
	if err != nil {
		return nil, err
	}
	p := &ownPeer{cluster: c, combines: cfg.pipelining, config: load.BankConfig{Accounts: cfg.Accounts, Connections: cfg.Connections, Seed: cfg.Seed}}
	if p.version, err = c.Version(ctx); err != nil {
		return nil, c.Finish(err)
	}
	return p, nil
}

func (p *ownPeer) About() About {
	return About{
		Name: "lockstep", Version: p.version,
		Transfer: "a procedure, by HTTP",
		Pipeline: "a procedure; all callers share one Go client, which combines their calls",
		Settings: "defaults: on disk at 2 of 3 nodes; failover built in",
	}
}

// Open creates the accounts, with the same balance as in all workloads.
func (p *ownPeer) Open(ctx context.Context, _ int, _ int64) (err error) {
	if p.pool, err = load.OpenBank(ctx, p.cluster, p.config); err != nil {
		return err
	}
	if p.pool.FollowPrimary(true); p.combines {
		p.shared, err = p.pool.NewSharedClient(p.cluster)
		p.pool.Share(0, p.shared)
		p.pool.UseRandomIDs()
	}
	return err
}

func (p *ownPeer) Connect(context.Context) (Teller, error) {
	p.next++
	return ownTeller{p.pool, p.next - 1}, nil
}

func (p *ownPeer) Balances(ctx context.Context) ([]int64, error) {
	return p.pool.Balances(ctx)
}

// KillPrimary does the same as the fault "kill" of speed.RunFailover.
func (p *ownPeer) KillPrimary(ctx context.Context) (revive func(context.Context) error, err error) {
	n, err := p.cluster.PrimaryNode(ctx)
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
	if p.shared != nil {
		p.shared.Close()
	}
	if p.pool != nil {
		p.pool.Close()
	}
	return nil
}

// ownTeller makes a worker do one transfer at a time. The worker draws the transfer itself, from
// the same seed as the peers' clients.
type ownTeller struct {
	pool   *load.Bank
	worker int
}

func (t ownTeller) Transfer(ctx context.Context, _ load.Transfer) (bool, error) {
	return t.pool.SendOne(ctx, t.worker)
}

func (t ownTeller) Close() error { return nil }

// ownTopics is Lockstep as a Broker.
type ownTopics struct {
	*messages.Topic
	version   string
	connected int
}

func (b *ownTopics) About() About {
	return About{Name: "lockstep", Version: b.version, Settings: "defaults: on disk at 2 of 3 nodes"}
}

func (b *ownTopics) Connect(context.Context) (messages.Queue, error) {
	b.connected++
	return b.Queue(b.connected), nil
}
