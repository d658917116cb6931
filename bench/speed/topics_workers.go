package speed

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"lockstep/bench/await"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/fault"
	"lockstep/bench/internal/harness"
	"lockstep/bench/messages"
	"lockstep/router/client"
)

// abandonEvery is the number of batches of which one is never acknowledged, as if its worker died.
const abandonEvery = 200

// Deliveries has the figures of shared workers while nodes are killed.
type Deliveries struct {
	Messages  int     `json:"messages"`
	Kills     int     `json:"kills"`
	Abandoned int64   `json:"abandoned"` // deliveries that workers dropped on purpose
	Repeated  int     `json:"repeated"`
	PerSecond float64 `json:"handled_per_second"` // including outages, and waiting for leases to expire
}

// sharedRun sends numbered messages through shared workers, and records every delivery.
type sharedRun struct {
	*TopicsConfig
	cluster *cluster.Cluster
	broker  *messages.Topic
	began   time.Time

	batches, abandoned, handled atomic.Int64

	mu  sync.Mutex
	log messages.Log
}

func (cfg *TopicsConfig) deliver(ctx context.Context, c *cluster.Cluster, b *messages.Topic, result *Topics) (check.Results, error) {
	r := &sharedRun{TopicsConfig: cfg, cluster: c, broker: b, began: time.Now(), log: messages.Log{Messages: cfg.Messages, Lease: cfg.Lease}}
	if err := await.Beside(ctx, r.workers, r.drive); err != nil {
		return nil, err
	}
	result.Deliveries = &Deliveries{
		Messages: cfg.Messages, Kills: cfg.Kills, Abandoned: r.abandoned.Load(), Repeated: len(r.log.All) - cfg.Messages,
		PerSecond: float64(cfg.Messages) / time.Since(r.began).Seconds(),
	}
	waiting, err := b.CheckWaiting(ctx, 0)
	return append(r.log.Check(), waiting), err
}

// drive appends the messages in one round per kill. The kill comes in the middle of the round,
// while appends, receives and acknowledgements are under way.
func (r *sharedRun) drive(ctx context.Context) error {
	rounds := max(r.Kills, 1)
	for round := range rounds {
		from, to := r.Messages*round/rounds, r.Messages*(round+1)/rounds
		if err := r.send(ctx, from, (from+to)/2); err != nil {
			return err
		}
		r.await(ctx, from+(to-from)/4)
		both, ctx := errgroup.WithContext(ctx)
		both.Go(func() error { return r.send(ctx, (from+to)/2, to) })
		if r.Kills > 0 {
			both.Go(func() error { return r.kill(ctx, round) })
		}
		if err := both.Wait(); err != nil {
			return err
		}
	}
	r.await(ctx, r.Messages)
	return ctx.Err()
}

// send appends one request at a time, so the order of the numbers is the topic's order.
func (r *sharedRun) send(ctx context.Context, from, to int) error {
	for from < to {
		var batch []client.NewMessage
		for ; from < to && len(batch) < 10*messages.Batch; from++ {
			batch = append(batch, client.NewMessage{Value: messages.Value(from), Key: r.log.Key(from)})
		}
		if _, err := r.broker.Queue(0).Topic.Append(ctx, batch...); err != nil {
			return fmt.Errorf("appending: %w", err)
		}
	}
	return nil
}

// await waits until count messages are handled. If progress ends, the checks say what is missing.
func (r *sharedRun) await(ctx context.Context, count int) {
	last, since := int64(-1), time.Now()
	for r.handled.Load() < int64(count) && time.Since(since) < cluster.Patience && await.Sleep(ctx, await.PollEvery) {
		if now := r.handled.Load(); now != last {
			last, since = now, time.Now()
			r.Progress(fmt.Sprintf("%d of %d messages handled", now, r.Messages))
		}
	}
}

// kill kills and restarts the primary, all nodes, and any one node, in turn.
func (r *sharedRun) kill(ctx context.Context, round int) error {
	ctx, cancel := context.WithTimeout(ctx, cluster.StartTime)
	defer cancel()
	c := r.cluster
	victims := c.Nodes()
	switch round % 3 {
	case 0:
		primary, err := c.PrimaryNode(ctx)
		if err != nil {
			return err
		}
		victims = []*cluster.Node{primary}
	case 2:
		victims = []*cluster.Node{victims[round/3%len(victims)]}
	}
	if err := fault.Crash(c, victims...); err != nil {
		return err
	}
	return c.WaitReady(ctx)
}

func (r *sharedRun) workers(ctx context.Context, stop <-chan struct{}) error {
	return harness.RunClients(ctx, stop, r.Connections, "worker %d", r.worker)
}

func (r *sharedRun) worker(ctx context.Context, number int, stop <-chan struct{}) (err error) {
	for err == nil && !harness.Stopped(stop) {
		err = r.handleBatch(ctx, r.broker.Queue(number).Consumer)
	}
	return err
}

func (r *sharedRun) handleBatch(ctx context.Context, c *client.Consumer) error {
	asked := time.Since(r.began)
	got, err := c.Receive(ctx, client.ReceiveOptions{Max: messages.Batch, Wait: 200 * time.Millisecond})
	if err != nil || len(got.Messages) == 0 {
		return err
	}
	arrived := time.Since(r.began)
	lost := messages.Receipts(&got)
	if r.batches.Add(1)%abandonEvery == 1 {
		r.abandoned.Add(int64(len(lost)))
	} else {
		err := c.Ack(ctx, lost...)
		if lost = client.LostReceipts(err); err != nil && lost == nil {
			return err
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range got.Messages {
		r.log.All = append(r.log.All, messages.Delivery{
			Number: messages.Number(m.Value), ID: m.ID, Attempt: m.Attempt, Asked: asked, Arrived: arrived,
			Acknowledged: !slices.Contains(lost, m.Receipt),
		})
	}
	r.handled.Add(int64(len(got.Messages) - len(lost)))
	return nil
}
