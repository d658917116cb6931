package compare

import (
	"context"
	"encoding/json"
	"fmt"

	"lockstep/bench/cluster"
	"lockstep/bench/internal/fault"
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
	p := &ownPeer{cluster: c, combines: cfg.pipelining || cfg.reading, config: load.BankConfig{Bulk: c.Own(), Accounts: cfg.Accounts, Connections: cfg.Connections, Seed: cfg.Seed}}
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
		Read:     "a row, linearizably; all callers share one Go client, which combines their reads",
		Settings: fmt.Sprintf("defaults: on disk at 2 of 3 nodes; failover built in; --memory %dMiB", cluster.NodeMemory(cluster.DefaultNodes)>>20),
	}
}

// Open creates the accounts, with the same balance as in all workloads.
func (p *ownPeer) Open(ctx context.Context, _ int, _ int64) (err error) {
	if p.pool, err = load.OpenBank(ctx, p.cluster, p.config); err != nil {
		return err
	}
	p.pool.FollowPrimary(true)
	if p.shared, err = p.pool.NewSharedClient(p.cluster); err == nil && p.combines {
		p.share()
	}
	return err
}

// share makes the workers send their transfers like the callers of an application.
func (p *ownPeer) share() {
	p.pool.Share(0, p.shared)
	p.pool.UseRandomIDs()
}

func (p *ownPeer) Connect(context.Context) (Teller, error) {
	p.next++
	return ownTeller{p, p.next - 1}, nil
}

func (p *ownPeer) Balances(ctx context.Context) ([]int64, error) {
	return p.pool.Balances(ctx)
}

// KillPrimary does the same as the fault "kill" of speed.RunFailover.
func (p *ownPeer) KillPrimary(ctx context.Context) (revive func(context.Context) error, err error) {
	_, err = fault.KillPrimary(ctx, p.cluster)
	return func(ctx context.Context) error { return fault.Recover(ctx, p.cluster) }, err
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
	peer   *ownPeer
	worker int
}

func (t ownTeller) Transfer(ctx context.Context, _ load.Transfer) (bool, error) {
	return t.peer.pool.SendOne(ctx, t.worker)
}

func (t ownTeller) Read(ctx context.Context, accounts []int, balances []int64) error {
	p := t.peer
	row, _, err := p.shared.Row(ctx, p.cluster.Group, "accounts", []string{p.pool.Account(accounts[0])}, client.ReadOptions{})
	if err != nil {
		return err
	}
	return json.Unmarshal(row, &struct{ Balance *int64 }{&balances[0]})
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
