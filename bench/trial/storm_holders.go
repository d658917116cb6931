package trial

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"lockstep/bench/await"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/harness"
	"lockstep/router/client"
)

const (
	// holderClients write up to holderWrites times with one epoch of the task.
	holderClients = 3
	holderWrites  = 10
	holderPause   = 200 * time.Millisecond
)

// taskHolders are careless holders of one task. Each reads the task's epoch once, and then writes
// with it without asking again, while others release the task or its node fails. The writes must be
// in the order of the epochs: the times of two holders never overlap.
type taskHolders struct {
	cluster *cluster.Cluster
	task    string
	seed    uint64
	keep    bool // they never release the task

	mu     sync.Mutex
	writes []heldWrite
	fenced int // rejected writes
}

// heldWrite is an acknowledged write of a holder.
type heldWrite struct {
	revision, epoch uint64
	holder          string
}

// prepare defines the task.
func (k *taskHolders) prepare(ctx context.Context) error {
	if _, _, err := k.cluster.Client().PutTask(ctx, k.task, fmt.Appendf(nil, `{"group":%q}`, k.cluster.Group), client.TaskOptions{}); err != nil {
		return fmt.Errorf("defining the task %s: %w", k.task, err)
	}
	return nil
}

// work runs all holders until stop closes.
func (k *taskHolders) work(ctx context.Context, stop <-chan struct{}) error {
	return harness.RunClients(ctx, stop, holderClients, "holder %d", k.holder)
}

func (k *taskHolders) holder(ctx context.Context, number int, stop <-chan struct{}) error {
	nodes, err := k.cluster.Clients()
	if err != nil {
		return err
	}
	defer cluster.CloseClients(nodes)
	random := rand.New(rand.NewPCG(k.seed, 0x4ee9e4+uint64(number)))
	for {
		node := nodes[random.IntN(len(nodes))]
		t, err := node.Task(ctx, k.cluster.Group, k.task)
		if err != nil && ctx.Err() == nil && !expectedDuringFaults(err) {
			return fmt.Errorf("reading the task's holder: %w", err)
		}
		if err == nil && t.Holder != "" {
			if err := k.write(ctx, node, t, 1+random.IntN(holderWrites)); err != nil {
				return err
			}
			if !k.keep && random.IntN(2) == 0 {
				// If the node no longer holds the task, or no node answers, there is nothing to
				// release.
				_, _ = node.ReleaseTask(ctx, k.cluster.Group, k.task, t.Epoch)
			}
		}
		if harness.Stopped(stop) {
			return nil
		}
		if !await.Sleep(ctx, time.Duration(random.Int64N(int64(holderPause)))) {
			return context.Cause(ctx)
		}
	}
}

// expectedDuringFaults reports whether an error is expected while faults are injected.
func expectedDuringFaults(err error) bool {
	var u *client.Unavailable
	var p *client.Problem
	return errors.As(err, &u) || errors.As(err, &p) && p.Retryable
}

// write writes the given number of times with the task's epoch, or until a write is rejected.
func (k *taskHolders) write(ctx context.Context, node *client.Client, t *client.Task, times int) error {
	doc := fmt.Appendf(nil, `{"steps":[{"expect_task":{"task":%q,"epoch":%d}},{"upsert":{"table":"cells","row":{"id":"params.id","value":"%d"}}}],"params":{"id":%q}}`,
		k.task, t.Epoch, t.Epoch, k.task)
	for range times {
		o, err := node.Transact(ctx, k.cluster.Group, doc, "")
		switch {
		case client.HasCode(err, "fenced"):
			k.mu.Lock()
			k.fenced++
			k.mu.Unlock()
			return nil
		case err != nil && ctx.Err() == nil && !expectedDuringFaults(err):
			return fmt.Errorf("writing with epoch %d: %w", t.Epoch, err)
		case err != nil:
			return context.Cause(ctx)
		}
		k.mu.Lock()
		k.writes = append(k.writes, heldWrite{o.Revision, t.Epoch, t.Holder})
		k.mu.Unlock()
		if !await.Sleep(ctx, holderPause/4) {
			return context.Cause(ctx)
		}
	}
	return nil
}

// checkHolders checks that the epochs never decrease in the order of the revisions, and that each
// epoch has only one holder.
func checkHolders(all []heldWrite, fenced int) check.Result {
	all = slices.Clone(all)
	slices.SortFunc(all, func(a, b heldWrite) int { return cmp.Compare(a.revision, b.revision) })
	holders := map[uint64]string{}
	var f check.Finding
	for i, k := range all {
		if i > 0 && k.epoch < all[i-1].epoch {
			f.Add("%s wrote at revision %d with epoch %d, but %s had written at revision %d with epoch %d",
				k.holder, k.revision, k.epoch, all[i-1].holder, all[i-1].revision, all[i-1].epoch)
		}
		if before, known := holders[k.epoch]; known && before != k.holder {
			f.Add("epoch %d had two holders, %s and %s", k.epoch, before, k.holder)
		}
		holders[k.epoch] = k.holder
	}
	if len(all) == 0 {
		f.Add("there was no holder")
	}
	return f.Result("holders_apart", "%d writes with %d epochs of a task; %d writes were rejected", len(all), len(holders), fenced)
}
