package admin

import (
	"context"

	"lockstep/router"
	"lockstep/router/api"
)

// Sites keeps a standby site and changes over to it. Changes continue even if ctx ends the wait for them.
type Sites interface {
	// SiteStatus describes the sites. It works without a majority.
	SiteStatus() api.SiteStatus
	// SetStandby makes a site the standby. With wait, it returns once that has caught up.
	SetStandby(ctx context.Context, site string, wait bool) (api.SiteStatus, error)
	// EndStandby stops treating a site as the standby.
	EndStandby(ctx context.Context, site string) (api.SiteStatus, error)
	// Switch makes the standby the active site, and the other way round.
	Switch(ctx context.Context, site string, wait bool) (api.SiteStatus, error)
	// FailoverPlan reports what a failover to a site would keep. It changes nothing.
	FailoverPlan(ctx context.Context, site string) (api.FailoverPlan, error)
	// Failover executes the plan with the given token. Repeating the call only waits again.
	Failover(ctx context.Context, site string, order api.FailoverOrder) (api.SiteStatus, error)
	// Override lets a site serve that has started while the other one doesn't answer.
	Override(ctx context.Context, site string) (api.Overridden, error)
}

type siteHandlers struct{ sites Sites }

func siteRoutes(sites Sites) []router.Route {
	h := siteHandlers{sites}
	return []router.Route{
		{Name: "sites", Path: "/v1/sites", Methods: []router.Method{{Verb: router.GET, Needs: router.MayOperate, Serve: h.status}}},
		{Name: "site_standby", Path: "/v1/sites/{site}/standby", Methods: []router.Method{
			{Verb: router.PUT, Needs: router.MayAdminister, Params: waitParam, Serve: waiting(h.standby)},
			{Verb: router.DELETE, Needs: router.MayAdminister, Serve: timed(h.end)},
		}},
		{Name: "site_switch", Path: "/v1/sites/{site}/switch", Methods: []router.Method{
			{Verb: router.POST, Needs: router.MayAdminister, Params: waitParam, Serve: waiting(h.change)},
		}},
		{Name: "site_failover", Path: "/v1/sites/{site}/failover", Methods: []router.Method{
			{Verb: router.GET, Needs: router.MayAdminister, Serve: timed(h.plan)},
			{Verb: router.POST, Needs: router.MayAdminister, Body: router.MaxAdminBytes, Serve: waiting(h.failover)},
		}},
		{Name: "site_override", Path: "/v1/sites/{site}/override", Methods: []router.Method{
			{Verb: router.POST, Needs: router.MayAdminister, Serve: timed(h.override)},
		}},
	}
}

const sitesPath = "/v1/sites"

func (h siteHandlers) status(rq *router.Request) *api.Problem {
	return rq.Reply(h.sites.SiteStatus(), nil)
}

func (h siteHandlers) standby(ctx context.Context, rq *router.Request) *api.Problem {
	return answerChange(rq, sitesPath, func(wait bool) (any, error) { return h.sites.SetStandby(ctx, rq.Arg, wait) })
}

func (h siteHandlers) end(ctx context.Context, rq *router.Request) *api.Problem {
	return rq.Reply(h.sites.EndStandby(ctx, rq.Arg))
}

func (h siteHandlers) change(ctx context.Context, rq *router.Request) *api.Problem {
	return answerChange(rq, sitesPath, func(wait bool) (any, error) { return h.sites.Switch(ctx, rq.Arg, wait) })
}

func (h siteHandlers) plan(ctx context.Context, rq *router.Request) *api.Problem {
	return rq.Reply(h.sites.FailoverPlan(ctx, rq.Arg))
}

func (h siteHandlers) failover(ctx context.Context, rq *router.Request) *api.Problem {
	var order api.FailoverOrder
	if p := router.DecodeJSON(rq.Body(), &order); p != nil {
		return p
	}
	if p := checkOrder(order.RecoveryOrder); p != nil {
		return p
	}
	return rq.Reply(h.sites.Failover(ctx, rq.Arg, order))
}

func (h siteHandlers) override(ctx context.Context, rq *router.Request) *api.Problem {
	return rq.Reply(h.sites.Override(ctx, rq.Arg))
}
