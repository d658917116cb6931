package recovery

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/txlog"
)

// groupsAtOnce is how many groups Sources asks about at a time.
const groupsAtOnce = 8

// Source is the replica that a group is rebuilt from.
type Source struct {
	api.RecoveryPlan
	Shard   uint64       `json:"shard"`
	At      txlog.NodeID `json:"at"`
	Replica uint64       `json:"replica"`
	// TimeMillis is the time of its state, or 0 if that is unknown.
	TimeMillis int64 `json:"time_ms"`
}

func (p *planned) source(g catalog.Group) Source {
	return Source{RecoveryPlan: p.RecoveryPlan, Shard: g.Shard, At: p.at, Replica: p.replica, TimeMillis: p.time}
}

// Record returns the plan as the table recoveries keeps it.
func (s *Source) Record(failover string) (json.RawMessage, error) {
	return json.Marshal(struct {
		api.RecoveryPlan
		Failover string `json:"failover,omitempty"`
	}{s.RecoveryPlan, failover})
}

// Sources finds the best replica of the catalog and of each group on some nodes, which must all
// answer. The catalog's comes first. lacking names the groups of which these nodes have nothing.
func (rp *Planner) Sources(ctx context.Context, nodes []catalog.Node) (sources []Source, lacking []string, err error) {
	cat := rp.Catalog.Current()
	withSystem, system := rp.Monitor.SystemGroupOf(cat)
	groups := append([]catalog.Group{system}, cat.Groups...)
	plans, errs := make([]*planned, len(groups)), make([]error, len(groups))
	turns := make(chan struct{}, groupsAtOnce)
	var asking sync.WaitGroup
	for i, g := range groups {
		turns <- struct{}{}
		asking.Go(func() {
			defer func() { <-turns }()
			in := cat
			if i == 0 {
				in = withSystem
			}
			plans[i], errs[i] = rp.planOn(ctx, in, g, nodes)
		})
	}
	asking.Wait()
	for i, g := range groups {
		p, refused := errors.AsType[*api.Problem](errs[i])
		switch {
		case refused && p.Code == "no_copy" && i > 0:
			lacking = append(lacking, g.Name)
		case errs[i] != nil:
			return nil, nil, errs[i]
		default:
			plans[i].Copies, plans[i].Warnings = nil, nil // an order has all groups, and must stay small
			sources = append(sources, plans[i].source(g))
		}
	}
	return sources, lacking, nil
}

func (rp *Planner) planOn(ctx context.Context, cat *catalog.Catalog, g catalog.Group, nodes []catalog.Node) (*planned, error) {
	answers := rp.askNodes(ctx, nodes, recoverQuestion{Group: g.Name, Quick: true})
	for _, row := range nodes {
		if _, ok := answers[row.ID]; !ok {
			return nil, &api.Problem{Code: "starting", Group: g.Name, Detail: fmt.Sprintf("node %s did not describe its copy of group %s: try again; to give its copies up, stop that node", row.Name, g.Name)}
		}
	}
	return recoveryOf(cat, g, answers)
}
