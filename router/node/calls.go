package node

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/router/api"
	"lockstep/router/internal/callroutes"
	"lockstep/router/internal/calls"
	"lockstep/router/node/catalog"
	"lockstep/router/node/internal/subject"
	"lockstep/router/node/monitor"
	"lockstep/router/node/remote"
	"lockstep/router/node/replica"
	"lockstep/txlog/peer"
)

const (
	opCalls      = "calls"
	opResetCalls = "reset_calls"
	// callsWait is how long a silent node delays the statistics of the others.
	callsWait = 2 * time.Second
)

func (n *Node) callSubject() subject.Subject {
	answer := func(ctx context.Context, q remote.Question) (any, error) { return n.localCalls(ctx, q), nil }
	return subject.Subject{
		Name:       "statistics of calls",
		Routes:     callroutes.Routes(n.gatherCalls),
		Questions:  subject.Questions{opCalls: answer, opResetCalls: answer},
		Collectors: []prometheus.Collector{calls.Collector(n.callTables)},
		ReplicaReport: func(c *replica.Replica, r *monitor.ReplicaReport) {
			r.CallTroubles = c.Calls().Troubles(c.Group, r.Schema)
		},
		Troubles: callTroubles,
	}
}

// gatherCalls implements callroutes.Gather.
func (n *Node) gatherCalls(ctx context.Context, group string, reset bool) []calls.Report {
	ctx, cancel := context.WithTimeout(ctx, callsWait)
	defer cancel()
	q := remote.Question{Op: opCalls, Group: group}
	if reset {
		q.Op = opResetCalls
	}
	cat := n.catalog.Current()
	copies := slices.DeleteFunc(cat.Replicas(group), func(p catalog.Replica) bool { return p.Kind == catalog.KindWitness })
	reports := make([]calls.Report, len(copies))
	var asking sync.WaitGroup
	for i, p := range copies {
		asking.Go(func() {
			r := &reports[i]
			if p.Node == n.self.ID {
				*r = n.localCalls(ctx, q)
			} else if err := n.remote.AskNode(ctx, p.Node, q, r); err != nil {
				*r = calls.Report{}
				r.Error = "it didn't answer"
				if _, refused := errors.AsType[*peer.RemoteError](err); refused {
					r.Error = "its version keeps no statistics: upgrade it"
				}
			}
			r.Node = cat.NodeName(p.Node)
		})
	}
	asking.Wait()
	return reports
}

// localCalls needs the asker's catalog, or the copy could be that of a deleted group with the same name.
func (n *Node) localCalls(ctx context.Context, q remote.Question) (r calls.Report) {
	n.catalog.WaitRevision(ctx, q.Catalog)
	cat := n.catalog.Current()
	if c := n.replicas.Get(q.Group); c != nil && cat.Revision >= q.Catalog && c.IsIn(cat) {
		return c.Calls().Report(n.Name(), q.Op == opResetCalls)
	}
	r.Error = "its copy isn't ready"
	return r
}

// callTables yields the statistics of the users' groups.
func (n *Node) callTables(yield func(string, *calls.Table) bool) {
	for _, c := range n.replicas.All() {
		if c.Group != catalog.SystemGroup && !yield(c.Group, c.Calls()) {
			return
		}
	}
}

// callTroubles returns the notices about procedures, each once.
func callTroubles(c subject.Cluster) (out []api.Trouble) {
	for _, r := range c.Reports {
		for _, g := range c.Catalog.Groups {
			out = append(out, r.Groups[g.Name].CallTroubles...)
		}
	}
	slices.SortFunc(out, func(a, b api.Trouble) int { return strings.Compare(a.What, b.What) })
	return slices.CompactFunc(out, func(a, b api.Trouble) bool { return a.What == b.What })
}
