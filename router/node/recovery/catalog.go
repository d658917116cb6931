package recovery

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/monitor"
	"lockstep/router/node/process"
	"lockstep/router/node/timing"
	"lockstep/txlog"
	"lockstep/txlog/loglimit"
)

// planCatalog plans the rebuild of the catalog.
func (rp *Planner) planCatalog(ctx context.Context) (*planned, error) {
	if why := rp.Hooks.Fenced(); why != "" {
		return nil, &api.Problem{Code: "invalid", Group: catalog.SystemGroup, Detail: "there is nothing to recover: " + why}
	}
	cat, g := rp.Monitor.SystemGroupOf(rp.Catalog.Current())
	answers, saved := rp.askWithBackups(ctx, cat, catalog.SystemGroup)
	if cat.Sites.On() && !slices.ContainsFunc(cat.NodesIn(cat.Sites.Active), func(row catalog.Node) bool { return answers[row.ID].Open }) {
		return nil, &api.Problem{Code: "invalid", Group: catalog.SystemGroup, Detail: "no node of the active site answers, and it could come back and take writes: use lockstep site failover " + cat.Sites.Standby}
	}
	p, err := recoveryWithBackups(cat, g, answers, saved)
	if err != nil {
		return p, err
	}
	if rivals := monitor.Rivals(cat, rp.Monitor.LastReports()); len(rivals) > 0 {
		const choice = "this keeps the catalog of %s, and gives up that of %s: to keep the other one, ask one of its nodes with --server"
		p.Warnings = append(p.Warnings, fmt.Sprintf(choice, p.Node, api.JoinNames(rivals, "and")))
	}
	p.Warnings = append(p.Warnings, api.RevokedTokensWarning)
	p.MayReviveAccess = cat.HasTokens() || answers[p.at].HasTokens
	return p, nil
}

// recoverCatalog orders the node with the best replica to rebuild the catalog, and waits until it
// accepts changes.
func (rp *Planner) recoverCatalog(ctx context.Context, order api.RecoveryOrder) (r api.RecoveryResult, err error) {
	pending := rp.Catalog.PendingRenewal()
	if (pending == nil || pending.Token != order.Token) && !slices.ContainsFunc(rp.Catalog.Current().Recoveries, func(r catalog.Recovery) bool { return r.Group == catalog.SystemGroup && r.Token == order.Token }) {
		p, err := rp.planCatalog(ctx)
		if err != nil {
			return r, err
		}
		if p.Token != order.Token {
			return r, changedPlan(catalog.SystemGroup)
		}
		if err := order.CheckRevival(p.MayReviveAccess); err != nil {
			return r, err
		}
		p.MayReviveAccess = false // the catalog stores the plan, also for nodes of earlier releases
		plan, err := json.Marshal(p.RecoveryPlan)
		if err != nil {
			return r, err
		}
		next := datadir.Renewal{
			Catalog: rp.Catalog.Current().Incarnation + 1, Shard: catalog.RenewedShard + rand.Uint64N(catalog.RenewedShard), Replica: p.replica,
			Token: order.Token, By: order.By, Time: time.Now().UTC(), Plan: plan,
		}
		if err := rp.OrderRenewal(ctx, p.at, &next); err != nil {
			return r, err
		}
		loglimit.Exempt(rp.Self.Log).Warn("rebuilding the catalog from one of its copies", "from", p.Node, "revision", p.Revision, "may_be_lost", p.MayBeLost, "by", order.By)
	}
	r, err = process.Await(ctx, rp.Self, func() (api.RecoveryResult, bool) {
		asking, cancel := context.WithTimeout(ctx, timing.MajorityWait)
		defer cancel()
		failed := rp.Catalog.CatchUp(asking)
		cat := rp.Catalog.Current()
		r := api.RecoveryResult{Group: catalog.SystemGroup, Status: "recovering", Incarnation: cat.Incarnation, Revision: cat.Revision}
		for _, done := range cat.Recoveries {
			if done.Group == catalog.SystemGroup && done.Token == order.Token && failed == nil {
				r.Status, r.Node = "recovered", done.Node
			}
		}
		return r, r.Status == "recovered"
	})
	if err != nil {
		return r, &api.Problem{Code: "outcome_unknown", Group: catalog.SystemGroup, Detail: "the catalog is still being rebuilt; repeat the request to wait for it"}
	}
	return r, nil
}

// OrderRenewal sends the order to the node that has the replica.
func (rp *Planner) OrderRenewal(ctx context.Context, at txlog.NodeID, r *datadir.Renewal) error {
	if at == rp.Self.ID {
		return rp.acceptRenewal(ctx, r)
	}
	return rp.askPeer(ctx, at, recoverQuestion{Group: catalog.SystemGroup, Renew: r}, nil)
}

// acceptRenewal checks the order and stores it for package reconcile.
func (rp *Planner) acceptRenewal(ctx context.Context, r *datadir.Renewal) error {
	sys := rp.Replicas.System()
	if sys == nil {
		return &api.Problem{Code: "starting", Detail: "the node that has the best copy of the catalog is starting"}
	}
	quickly := recoverQuestion{Group: catalog.SystemGroup, Quick: true}
	switch {
	case r.Era > 0 && (sys.Shard == r.Shard || sys.State.Position().Incarnation >= r.Catalog):
		return nil // a repeated order
	case r.Era > 0 && r.Replica == sys.Log.Replica(): // the failover has fenced the catalog
	case rp.hasMajority(ctx, sys.Log) && !majorityIsNoHelp(rp.askNodes(ctx, rp.Catalog.Current().Nodes, quickly)):
		return &api.Problem{Code: "quorum_present", Group: catalog.SystemGroup, Detail: "the majority of the catalog answers: there is nothing to recover"}
	case r.Replica != sys.Log.Replica() || r.Catalog != sys.State.Position().Incarnation+1 || r.Shard < catalog.RenewedShard:
		return changedPlan(catalog.SystemGroup)
	}
	rp.Catalog.BeginRenewal(r)
	return nil
}

func changedPlan(group string) *api.Problem {
	return &api.Problem{Code: "changed", Group: group, Detail: "the group has changed since this plan was made: look at the plan again (GET) and confirm the new one"}
}
