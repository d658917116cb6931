package speed

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"lockstep/bench/await"
	"lockstep/bench/benchtest"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/harness"
	"lockstep/bench/load"
	"lockstep/bench/stats"
	"lockstep/router/client"
	"lockstep/testdata/bank"
)

var (
	watchClients = flag.Int("watch.clients", 0, "measure live queries with so many waiting clients at the primary, such as 5000")
	watchMemory  = flag.Int64("watch.memory", 0, "the setting memory of each node, in MiB")
	watchRounds  = flag.Int("watch.rounds", 3, "how often the rate of writes is measured with and without them")
)

const (
	// watchWait is the clients' default. They begin evenly within it, so that their requests end evenly too.
	watchWait    = 25 * time.Second
	watchMeasure = 8 * time.Second
	watchChanges = 100
)

// watchBench has clients that each watch one account, while transfers change other accounts.
type watchBench struct {
	*testing.T
	cluster *cluster.Cluster
	bank    *load.Bank
	client  *client.Client
	node    *cluster.Node
	seen    []chan time.Time // by account: when its watcher got a result
}

// It only prints figures, which depend on the machine.
func TestSlowLiveQueriesAreMeasured(t *testing.T) {
	if *watchClients == 0 {
		t.Skip("it is a measurement: give -watch.clients")
	}
	b, ctx := &watchBench{T: t}, t.Context()
	var err error
	b.cluster, err = cluster.Open(ctx, cluster.Config{Binary: benchtest.Program(t), Dir: benchtest.Folder(t), Group: "watch", Schema: bank.Schema, Memory: *watchMemory << 20})
	b.check(err)
	defer b.cluster.Close(false)
	b.bank, err = load.OpenBank(ctx, b.cluster, load.BankConfig{Accounts: 10_000, Bulk: true, Connections: 64, Seed: 1})
	b.check(err)
	defer b.bank.Close()
	b.check(b.bank.Load(ctx, "watched accounts", *watchClients, 100, func(dst, id []byte, i int) []byte {
		return fmt.Appendf(dst, `{"id":"%s","procedure":"open","params":{"id":"watched-%d","owner":"w","balance":0}}`, id, i)
	}))
	primary, err := b.cluster.PrimaryServer(ctx, b.cluster.Group)
	b.check(err)
	b.node = b.cluster.Nodes()[primary]
	b.client, err = b.cluster.ClientOf(b.cluster.Servers()[primary])
	b.check(err)
	defer b.client.Close()

	var shares []float64
	for round := range *watchRounds {
		before, stop := b.usage().memory, b.watch()
		if round == 0 {
			t.Logf("memory of the node: %.0f MB without clients, %.0f MB with %d", before, b.usage().memory, *watchClients)
			t.Logf("from sending a write to its watcher, when idle: median %.1f ms", b.latency())
			b.transfer(func() { t.Logf("the same during transfers at full speed: median %.1f ms", b.latency()) })
		}
		with := b.rate()
		stop()
		without := b.rate()
		shares = append(shares, with/without)
		t.Logf("transfers per second: %.0f with the clients, %.0f without", with, without)
	}
	t.Logf("writes to other rows keep a median of %.2f of their rate", stats.Median(shares))
	t.Logf("the node never had more than %.0f MB", b.usage().peak)
}

func (b *watchBench) check(err error) {
	if err != nil {
		b.Helper()
		b.Fatal(err)
	}
}

func (b *watchBench) usage() reading {
	var used usageSnapshot
	b.check(used.process(b.Context(), b.node.Name, b.node.PID()))
	return used.processes[0]
}

// watch returns when all clients have their first result.
func (b *watchBench) watch() (stop func()) {
	ctx, cancel := context.WithCancel(b.Context())
	var all sync.WaitGroup
	b.seen = nil
	for i := range *watchClients {
		seen := make(chan time.Time, 1)
		b.seen = append(b.seen, seen)
		all.Go(func() {
			defer close(seen)
			await.Sleep(ctx, watchWait*time.Duration(i)/time.Duration(*watchClients))
			doc := fmt.Appendf(nil, `{"procedure":"balance","params":{"id":"watched-%d"}}`, i)
			for _, err := range b.client.Watch(ctx, b.cluster.Group, doc, client.WatchOptions{Wait: watchWait}) {
				if err == nil {
					seen <- time.Now()
				} else if ctx.Err() == nil {
					b.Error(err)
				}
			}
		})
	}
	for _, seen := range b.seen {
		<-seen
	}
	return func() { cancel(); all.Wait() }
}

func (b *watchBench) latency() float64 {
	var millis []float64
	for range watchChanges {
		await.Sleep(b.Context(), rand.N(100*time.Millisecond)) // at no fixed time after the last commit
		i, began := rand.IntN(len(b.seen)), time.Now()
		_, err := b.client.Transact(b.Context(), b.cluster.Group, fmt.Appendf(nil, `{"procedure":"deposit","params":{"id":"watched-%d","amount":1}}`, i), client.NewID())
		b.check(err)
		millis = append(millis, stats.Millis((<-b.seen[i]).Sub(began)))
	}
	return stats.Median(millis)
}

// transfer calls during while 64 callers make transfers.
func (b *watchBench) transfer(during func()) {
	b.check(await.Beside(b.Context(), func(ctx context.Context, stop <-chan struct{}) error {
		return b.bank.Run(ctx, 1, func(most int) int {
			if harness.Stopped(stop) {
				return 0
			}
			return most
		})
	}, func(context.Context) error {
		during()
		return nil
	}))
}

func (b *watchBench) rate() (perSecond float64) {
	after := func(d time.Duration) (uint64, time.Time) {
		await.Sleep(b.Context(), d)
		revision, err := b.bank.Revision(b.Context())
		b.check(err)
		return revision, time.Now()
	}
	b.transfer(func() {
		first, began := after(2 * time.Second)
		last, ended := after(watchMeasure)
		perSecond = float64(last-first) / ended.Sub(began).Seconds()
	})
	return perSecond
}
