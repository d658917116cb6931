package trial

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/bench/await"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/harness"
	"lockstep/bench/load"
	"lockstep/router/client"
)

// siteCallPause leaves most of the machine to the nodes, and bounds the calls to those that refuse at once.
const siteCallPause = 5 * time.Millisecond

// callKind is what a client of a site sends.
type callKind int

const (
	singleWrite callKind = iota
	acrossWrite
	linearizableRead
)

// siteCall is a request to one node. A write leaves a row with its id in the table legs of each group.
type siteCall struct {
	kind           callKind
	id, node       string
	groups         []string
	revisions      []uint64 // in each group; nil: it wasn't acknowledged
	sent, answered time.Time
}

// siteClients record what each node has acknowledged. Unlike the clients of a trial, they never
// send a request to another node, and they give up, because a failover may lose writes.
type siteClients struct {
	cluster *cluster.Cluster
	groups  []string
	seed    uint64
	started atomic.Uint64 // clients so far

	mu    sync.Mutex
	calls []siteCall
}

// at returns a function that runs a client of each kind at each node, until stop closes. The
// last calls then finish, because a node goes on with a request that its client has cancelled.
func (c *siteClients) at(where site, kinds ...callKind) func(context.Context, <-chan struct{}) error {
	return func(ctx context.Context, stop <-chan struct{}) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		var all sync.WaitGroup
		defer all.Wait()
		sending, stopSending := context.WithCancel(ctx)
		defer stopSending()
		for _, n := range where.nodes {
			for _, kind := range kinds {
				cl, err := c.cluster.NewClient(client.Config{Servers: []string{n.HTTP}, Timeout: await.ProbeTime})
				if err != nil {
					return err
				}
				random := rand.New(rand.NewPCG(c.seed, c.started.Add(1)))
				all.Go(func() {
					defer cl.Close()
					for await.Sleep(sending, siteCallPause) {
						call := siteCall{kind: kind, node: n.Name}
						for _, i := range random.Perm(len(c.groups))[:kind.groups()] {
							call.groups = append(call.groups, c.groups[i])
						}
						_, _ = c.send(ctx, cl, call, 1+random.IntN(wallets-1)) // a failure is recorded
					}
				})
			}
		}
		select {
		case <-stop:
		case <-ctx.Done():
		}
		if !slices.ContainsFunc(where.nodes, func(n *cluster.Node) bool { return n.PID() != 0 }) {
			cancel() // no answer can come, and waiting for one would delay the failover
		}
		return nil
	}
}

func (k callKind) groups() int {
	if k == acrossWrite {
		return 2
	}
	return 1
}

// send makes and records a call. Only a transfer across groups uses the wallet. Single writes use
// wallet 0, so that they never wait for one that is in doubt.
func (c *siteClients) send(ctx context.Context, cl *client.Client, call siteCall, wallet int) (siteCall, error) {
	call.id, call.sent = load.NewRun()+load.NewRun(), time.Now()
	var err error
	call.revisions, err = call.send(ctx, cl, wallet)
	call.answered = time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.calls = append(c.calls, call)
	return call, err
}

func (call *siteCall) send(ctx context.Context, cl *client.Client, wallet int) (revisions []uint64, err error) {
	switch call.kind {
	case linearizableRead:
		r, err := cl.Query(ctx, call.groups[0], json.RawMessage(`{"procedure":"count_legs","params":{"payment":""}}`), client.ReadOptions{})
		if err != nil {
			return nil, err
		}
		return []uint64{r.Revision}, nil
	case singleWrite:
		o, err := cl.Transact(ctx, call.groups[0], fmt.Appendf(nil, `{"procedure":"pay","params":{"payment":%q,"wallet":0,"amount":0}}`, call.id), call.id)
		if err != nil {
			return nil, err
		}
		return []uint64{o.Revision}, nil
	}
	t := client.Across{ID: call.id}
	for i, group := range call.groups {
		t.Parts = append(t.Parts, client.Part{Group: group, Procedure: "pay", Params: map[string]any{"payment": call.id, "wallet": wallet, "amount": 2*i - 1}})
	}
	o, err := cl.TransactAcross(ctx, call.groups[0], t)
	if err != nil {
		return nil, err
	}
	for _, part := range o.Parts {
		revisions = append(revisions, part.Revision)
	}
	return revisions, nil
}

// await waits until a node has acknowledged a call that is wanted.
func (c *siteClients) await(ctx context.Context, goal string, wanted func(*siteCall) bool) error {
	seen := 0
	return harness.Await(ctx, siteChangeTime, goal, func(context.Context) error {
		c.mu.Lock()
		defer c.mu.Unlock()
		for ; seen < len(c.calls); seen++ {
			if call := &c.calls[seen]; call.revisions != nil && wanted(call) {
				return nil
			}
		}
		if err := c.cluster.Fault(); err != nil {
			return err
		}
		return fmt.Errorf("none of %d requests shows that", seen)
	})
}
