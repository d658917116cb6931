package site

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"time"

	"lockstep/router/api"
	"lockstep/router/node/datadir"
	"lockstep/router/node/monitor"
	"lockstep/router/node/service"
	"lockstep/router/node/timing"
	"lockstep/txlog"
)

// A failover is stored in two rounds. Promises come first: they only keep the old site from starting.
// The order spreads to all nodes and stops the old site, so it must not exist before a majority has promised.

// promiseLife is how long a promise stands at least. Its coordinator orders the failover within
// timing.AskWait, or never.
const promiseLife = timing.DefaultWait

var errOvertaken = &api.Problem{Code: "changed", Detail: "another failover was ordered meanwhile: see lockstep site status, and repeat the command if that one doesn't end"}

// promise says that a node no longer denies a failover, and promises no other one of that era.
type promise struct {
	Era         uint64       `json:"era"`
	Shard       uint64       `json:"catalog_shard"`
	Coordinator txlog.NodeID `json:"coordinator"`
}

// failoverFile has the type stored.
const failoverFile = "failover.json"

// stored is what a node must remember of failovers.
type stored struct {
	Failover datadir.Failover `json:"failover"`
	// Promise is a later failover that its coordinator may have ordered.
	Promise promise `json:"promise,omitzero"`
	// Order is set on the node that coordinates this failover, until it has passed it on.
	Order *order `json:"order,omitempty"`
}

// store writes a failover to disk, with the order if this node coordinates it. It refuses a second
// failover of one era.
func (k *Keeper) store(f datadir.Failover, o *order) error {
	k.storing.Lock()
	defer k.storing.Unlock()
	k.mu.Lock()
	has, promised := k.file.Failover, k.file.Promise
	k.mu.Unlock()
	switch {
	case f.Era == has.Era && f.Shard == has.Shard && o == nil:
		return nil
	case f.Era < has.Era || f.Era == has.Era && f.Shard != has.Shard:
		return errOvertaken
	}
	next := stored{Failover: f, Order: o}
	if promised.Era > f.Era {
		next.Promise = promised
	}
	return k.write(next)
}

// write replaces failoverFile. The caller holds k.storing.
func (k *Keeper) write(s stored) error {
	if err := k.Dir.WriteJSON(filepath.Join(k.Dir.Path, failoverFile), s, true); err != nil {
		return fmt.Errorf("store the failover: %w", err)
	}
	k.mu.Lock()
	k.file = s
	if s.Failover.Era >= k.fence.heard.Era {
		k.hear(s.Failover)
	}
	k.mu.Unlock()
	k.update()
	k.wakeUp()
	return nil
}

// promise stores a promise, unless this node knows of another failover that is as late.
func (k *Keeper) promise(p promise) error {
	k.storing.Lock()
	defer k.storing.Unlock()
	k.mu.Lock()
	next, heard := k.file, k.fence.heard
	k.promised = time.Now()
	k.mu.Unlock()
	if p.Era <= heard.Era || p.Era <= next.Promise.Era && p != next.Promise {
		return errOvertaken
	}
	if p == next.Promise {
		return nil
	}
	next.Promise = p
	return k.write(next)
}

// dropPromise withdraws a promise once its coordinator has shown that it ordered nothing, or is removed.
func (k *Keeper) dropPromise() error {
	k.storing.Lock()
	defer k.storing.Unlock()
	k.mu.Lock()
	next, since := k.file, k.promised
	k.mu.Unlock()
	if next.Promise.Era == 0 || time.Since(since) < promiseLife {
		return nil
	}
	_, removed := k.Catalog.Current().Removed[next.Promise.Coordinator]
	if r, ok := k.Monitor.ReportOf(next.Promise.Coordinator); !removed && (!ok || r.Failover.Era >= next.Promise.Era) {
		return nil
	}
	next.Promise = promise{}
	return k.write(next)
}

// message is what a node tells those of its site. Without a promise, it says that an operator wants
// the site to serve.
type message struct {
	Promise  promise          `json:"promise,omitzero"`
	Failover datadir.Failover `json:"failover,omitzero"`
}

// tell returns when a node has stored a message.
func (k *Keeper) tell(ctx context.Context, node txlog.NodeID, m message) error {
	raw, err := json.Marshal(m)
	if err != nil {
		return err
	}
	if node == k.Self.ID {
		_, err = k.AnswerSite(ctx, uint64(node), raw)
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, timing.AskWait)
	defer cancel()
	_, err = k.Peers.Call(ctx, uint64(node), service.Site, raw)
	return err
}

// AnswerSite handles another node's message.
func (k *Keeper) AnswerSite(_ context.Context, from uint64, raw []byte) ([]byte, error) {
	if _, removed := k.Catalog.Current().Removed[txlog.NodeID(from)]; removed {
		return nil, monitor.ErrRemoved
	}
	var m message
	if err := json.Unmarshal(raw, &m); err != nil {
		return nil, fmt.Errorf("read a message about a failover: %w", err)
	}
	if m.Promise.Era > 0 {
		return nil, k.promise(m.Promise)
	}
	if m.Failover.Era > 0 {
		if err := k.store(m.Failover, nil); err != nil {
			return nil, err
		}
	}
	k.open()
	return nil, nil
}
