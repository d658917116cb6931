package replica

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/engine/entry"
	"lockstep/engine/partition"
	"lockstep/engine/store"
	"lockstep/router/node/service"
	"lockstep/router/node/timing"
	"lockstep/router/order"
	"lockstep/txlog"
	"lockstep/txlog/peer"
)

// transfer counts the snapshots that a replica is sending and receiving. The log saves a snapshot
// only for a member that needs one.
type transfer struct{ sending, receiving atomic.Int32 }

// logMachine adapts a partition to the log. It translates errors and takes measurements.
type logMachine struct {
	*partition.Partition
	transfer   *transfer
	took       prometheus.Observer // the duration of Apply
	began      *atomic.Int64       // the start of the last Apply, in Unix nanoseconds
	mayReplace func() bool
}

func (m logMachine) Apply(entries []entry.Raw) error {
	begun := time.Now()
	m.began.Store(begun.UnixNano())
	err := m.Partition.Apply(entries)
	m.took.Observe(time.Since(begun).Seconds())
	return err
}

func (m logMachine) SaveSnapshot(prepared any, w io.Writer, stop <-chan struct{}) error {
	m.transfer.sending.Add(1)
	defer m.transfer.sending.Add(-1)
	return snapshotError(m.Partition.SaveSnapshot(prepared, w, stop))
}

func (m logMachine) RecoverFromSnapshot(r io.Reader, stop <-chan struct{}) error {
	for !m.mayReplace() {
		select {
		case <-stop: // any other error would end the process
			return txlog.ErrStopped
		case <-time.After(timing.AskWait):
		}
	}
	m.transfer.receiving.Add(1)
	defer m.transfer.receiving.Add(-1)
	return snapshotError(m.Partition.RecoverFromSnapshot(r, stop))
}

func snapshotError(err error) error {
	// A rewrite of the store ends a transfer that takes too long. The log then begins another.
	if errors.Is(err, partition.ErrDiverged) || errors.Is(err, store.ErrReplaced) {
		return fmt.Errorf("%w: %w", txlog.ErrUnfit, err)
	}
	if errors.Is(err, store.ErrStopped) {
		return fmt.Errorf("%w: %w", txlog.ErrStopped, err)
	}
	return err
}

// ReceivingSnapshot reports whether the replica is receiving the state of another one.
func (c *Replica) ReceivingSnapshot() bool { return c.transfer.receiving.Load() > 0 }

// groupLog adapts a group's log to the orderer.
type groupLog struct {
	*txlog.Group
	took prometheus.Observer
}

func (l groupLog) Propose(cmd []byte, done func(order.Result)) error {
	begun := time.Now()
	err := l.Group.Propose(cmd, func(r txlog.Result) {
		switch r {
		case txlog.Committed:
			l.took.Observe(time.Since(begun).Seconds())
			done(order.Committed)
		case txlog.Dropped:
			done(order.Dropped)
		default:
			done(order.Unknown)
		}
	})
	if errors.Is(err, txlog.ErrTooLarge) {
		return fmt.Errorf("%w: %w", order.ErrLogTooLarge, err)
	}
	return err
}

func (l groupLog) Leader() (node, term uint64, ok bool) {
	id, term, ok := l.Group.Leader()
	return uint64(id), term, ok
}

func (l groupLog) Watch(changed func()) (cancel func()) {
	return l.Group.Watch(func(txlog.LeaderEvent) { changed() })
}

// orderPeers reaches the orderers of other nodes.
type orderPeers struct{ network *peer.Network }

func (p orderPeers) Dial(ctx context.Context, node uint64) (order.Conn, error) {
	c, err := p.network.Dial(ctx, node, service.Order)
	if err != nil {
		return nil, err
	}
	return c, nil
}
