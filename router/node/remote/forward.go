package remote

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/monitor"
	"lockstep/router/node/process"
	"lockstep/router/node/service"
	"lockstep/txlog"
)

const (
	// forwardPatience limits the search for a node that answers. It allows for many elections.
	forwardPatience = 3 * time.Second
	// forwardPause is the pause after all nodes were tried.
	forwardPause = 50 * time.Millisecond
)

// Forward sends a request to a node that serves the group, the primary first. If a node doesn't
// answer, it tries the next. That is safe, because every update has an id and runs only once. sent
// means that a failed attempt may have had an effect.
func (rm *Caller) Forward(ctx context.Context, group string, request func() ([]byte, error)) (answer []byte, sent bool, err error) {
	last := errors.New("no node that has a copy of the group is known")
	giveUp := time.Now().Add(forwardPatience)
	for {
		for _, id := range rm.Servers(rm.Catalog.Current(), group) {
			raw, err := request()
			if err != nil {
				return nil, sent, notForwarded(err, sent)
			}
			if raw, err = rm.Peers.Call(ctx, uint64(id), service.Forward, raw); err == nil {
				return raw, sent, nil
			}
			last, sent = err, sent || !monitor.NotSent(err)
		}
		process.Sleep(ctx, forwardPause)
		if ctx.Err() != nil || time.Now().After(giveUp) {
			return nil, sent, notForwarded(last, sent)
		}
	}
}

// notForwarded marks an error as certain, unless an attempt may have arrived.
func notForwarded(err error, sent bool) error {
	if sent {
		return err
	}
	return fmt.Errorf("%w: %w", api.ErrNotForwarded, err)
}

// Servers returns the other nodes with a group's data: the primary, then available nodes, then the
// rest.
func (rm *Caller) Servers(cat *catalog.Catalog, group string) []txlog.NodeID {
	g, ok := cat.Group(group)
	if !ok {
		return nil
	}
	status := rm.Monitor.GroupStatus(cat, g)
	rank := func(name string) int {
		for _, p := range status.Partitions {
			switch {
			case p.Node != name:
			case p.Role == "primary" && p.Status == "available":
				return 0
			case p.Status == "available":
				return 1
			}
		}
		return 2
	}
	var out []txlog.NodeID
	copies := cat.DataReplicas(group)
	slices.SortStableFunc(copies, func(a, b catalog.Replica) int { return rank(cat.NodeName(a.Node)) - rank(cat.NodeName(b.Node)) })
	for _, p := range copies {
		// A silent node of the old site may not have heard of a failover yet, and would take writes.
		if row, _ := cat.Node(p.Node); cat.Sites.Era > 0 && cat.Passive(row) && rank(row.Name) == 2 {
			continue
		}
		if p.Node != rm.Self.ID {
			out = append(out, p.Node)
		}
	}
	return out
}

// Read sends a read to one node, without retries.
func (rm *Caller) Read(ctx context.Context, node uint64, request []byte) ([]byte, error) {
	return rm.Peers.Call(ctx, node, service.Forward, request)
}
