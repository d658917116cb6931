package compare

import (
	"context"
	"time"

	"lockstep/bench/load"
	"lockstep/bench/messages"
)

// Peer is a running, empty cluster of another database, which people might use instead of Lockstep.
type Peer interface {
	About() About
	// Open creates accounts, numbered from 0, with the given balance each.
	Open(ctx context.Context, accounts int, balance int64) error
	// Connect returns a new client, which does one operation at a time.
	Connect(ctx context.Context) (Teller, error)
	// Balances returns the balances of all accounts. No client works at that time.
	Balances(ctx context.Context) ([]int64, error)
	Close() error
}

// About describes the setup behind a peer's figures.
type About struct {
	Name     string
	Version  string
	Transfer string // how it does a transfer
	Pipeline string // how it does transfers if it may pipeline them, or why it can't
	Read     string // how it reads the newest balance of an account
	Settings string // settings that make a committed transfer durable
}

// Teller is a client of a peer.
type Teller interface {
	// Transfer moves the money if the account has enough, the way the peer's users would do it. An
	// error means that the outcome is unknown.
	Transfer(ctx context.Context, t load.Transfer) (done bool, err error)
	Close() error
}

// Pipeliner is a Teller that can send several transfers before it waits for their answers.
type Pipeliner interface {
	// Pipeline is Transfer for each of them. Each is a transaction of its own, and as durable.
	Pipeline(ctx context.Context, all []load.Transfer) (done []bool, err error)
}

// Reader is a Teller that can read accounts.
type Reader interface {
	// Read fills in the newest balances. Only a Pipeliner gets several accounts, each a read of its own.
	Read(ctx context.Context, accounts []int, balances []int64) error
}

// Putter is a Teller that can also write a single key. That does less than a transfer, but some
// peers' users need no more.
type Putter interface {
	Put(ctx context.Context, account int) error
}

// Survivor is a Peer that continues by itself after its primary has failed.
type Survivor interface {
	// KillPrimary ends the process of the leader, like kill -9. revive restarts it and waits until
	// the cluster is complete again.
	KillPrimary(ctx context.Context) (revive func(context.Context) error, err error)
}

// BrokerLease is the lease in a comparison. It is so long that no message is repeated.
const BrokerLease = 10 * time.Minute

// Broker is a running cluster with an empty topic, and a consumer that all clients share.
type Broker interface {
	About() About
	// Connect returns a new client, which does one operation at a time.
	Connect(ctx context.Context) (messages.Queue, error)
	Close() error
}
