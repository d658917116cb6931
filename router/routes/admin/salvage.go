package admin

import (
	"context"
	"math"
	"strconv"

	"lockstep/router"
	"lockstep/router/api"
)

// Salvage handles the data that nodes have set aside.
type Salvage interface {
	// SetAside lists that data.
	SetAside(ctx context.Context) (api.SetAsideList, error)
	// Salvage lists the transactions that only it has. With spec.As it first makes a paused fork.
	Salvage(ctx context.Context, spec api.SalvageSpec) (api.Salvage, error)
	// Discard deletes a group's data, and returns what it has deleted.
	Discard(ctx context.Context, spec api.SalvageSpec) (api.SetAsideList, error)
}

func salvageRoutes(s Salvage) []router.Route {
	list := func(ctx context.Context, rq *router.Request) *api.Problem { return rq.Reply(s.SetAside(ctx)) }
	show := func(ctx context.Context, rq *router.Request) *api.Problem {
		return rq.Reply(s.Salvage(ctx, salvageSpec(rq)))
	}
	fork := func(ctx context.Context, rq *router.Request) *api.Problem {
		spec := salvageSpec(rq)
		if spec.As == "" || len(spec.By) > api.MaxByBytes {
			return &api.Problem{Code: "malformed", Detail: "name the fork with ?as=NEW, and keep by to " + strconv.Itoa(api.MaxByBytes) + " bytes"}
		}
		if p := api.CheckGroupName(spec.As); p != nil {
			return p
		}
		spec.OverrulePolicy = rq.Flag("overrule_policy", false)
		rq.OverrulesPolicy = spec.OverrulePolicy
		return rq.Reply(s.Salvage(ctx, spec))
	}
	discard := func(ctx context.Context, rq *router.Request) *api.Problem {
		spec := salvageSpec(rq)
		if through, err := strconv.ParseUint(rq.Text("through"), 10, 64); err == nil {
			spec.Through = &through
		}
		return rq.Reply(s.Discard(ctx, spec))
	}
	failover, after, limit := router.Number("failover", 1, math.MaxInt64), router.Number("after", 0, math.MaxInt64), router.Number("limit", 1, router.MaxPageRows)
	id := router.Text("id")
	forkParams := []router.Param{router.Text("as"), router.Text("by"), id, failover, after, limit, router.Flag("overrule_policy")}
	return []router.Route{
		{Name: "set_aside", Path: "/v1/salvage", Methods: []router.Method{{Verb: router.GET, Needs: router.MayAdminister, Serve: waiting(list)}}},
		{Name: "salvage", Path: "/v1/salvage/{name}", Methods: []router.Method{
			{Verb: router.GET, Needs: router.MayAdminister, Params: []router.Param{id, failover, after, limit}, Serve: waiting(show)},
			{Verb: router.POST, Needs: router.MayAdminister, Params: forkParams, Serve: waiting(fork)},
			{Verb: router.DELETE, Needs: router.MayAdminister, Params: []router.Param{id, failover, router.Number("through", 0, math.MaxInt64)}, Serve: waiting(discard)},
		}},
	}
}

// salvageSpec reads the parameters, which the router has checked.
func salvageSpec(rq *router.Request) api.SalvageSpec {
	spec := api.SalvageSpec{Group: rq.Arg, ID: rq.Text("id"), As: rq.Text("as"), By: rq.Text("by"), Limit: rq.PageLimit()}
	spec.Failover, _ = strconv.ParseUint(rq.Text("failover"), 10, 64)
	spec.After, _ = strconv.ParseUint(rq.Text("after"), 10, 64)
	return spec
}
