package admin

import (
	"context"
	"net/url"

	"github.com/valyala/fasthttp"

	"lockstep/router"
	"lockstep/router/api"
	"lockstep/router/callers"
)

// Partitions adds, moves and removes replicas. Operations continue even if ctx ends the wait for
// them.
type Partitions interface {
	// Partitions lists a group's replicas.
	Partitions(group string) ([]api.PartitionStatus, error)
	// AddPartition adds a replica on a node. created is false if it already existed or was
	// requested. With wait, it returns once the replica is complete.
	AddPartition(ctx context.Context, group string, spec api.PartitionSpec, wait bool) (status api.PartitionStatus, created bool, err error)
	// SetPartitionKind gives a replica its vote or takes it. With wait, it returns once that is done.
	SetPartitionKind(ctx context.Context, group, node, kind string, wait bool) (api.PartitionStatus, error)
	// RemovePartition removes and wipes a replica. With wait, it returns once that is done.
	RemovePartition(ctx context.Context, group, node string, wait bool) (api.Removal, error)
}

type partitionHandlers struct{ partitions Partitions }

func partitionRoutes(partitions Partitions) []router.Route {
	h := partitionHandlers{partitions}
	return []router.Route{
		{Name: "partitions", Path: "/v1/groups/{group}/partitions", Where: router.KnownGroup, Methods: []router.Method{
			{Verb: router.GET, Needs: router.MayView, Traits: router.Fresh, Serve: h.list},
			{Verb: router.POST, Needs: router.MayOperate, Params: waitParam, Body: router.MaxAdminBytes, Serve: timed(h.add)},
		}},
		{Name: "partition", Path: "/v1/groups/{group}/partitions/{node}", Where: router.KnownGroup, Methods: []router.Method{
			{Verb: router.GET, Needs: router.MayView, Traits: router.Fresh, Serve: h.get},
			{Verb: router.PATCH, Needs: router.MayOperate, Params: waitParam, Body: router.MaxAdminBytes, Serve: timed(h.change)},
			{Verb: router.DELETE, Needs: router.MayOperate, Params: waitParam, Serve: timed(h.remove)},
		}},
	}
}

func (h partitionHandlers) list(rq *router.Request) *api.Problem {
	list, err := h.partitions.Partitions(rq.Group)
	return rq.Reply(map[string]any{"partitions": list}, err)
}

func (h partitionHandlers) get(rq *router.Request) *api.Problem {
	list, err := h.partitions.Partitions(rq.Group)
	if err != nil {
		return router.ProblemOf(err)
	}
	for _, p := range list {
		if p.Node == rq.Arg {
			return rq.Answer(fasthttp.StatusOK, p)
		}
	}
	return &api.Problem{Code: "not_found", Detail: "group " + rq.Group + " has no copy on a node " + rq.Arg}
}

func (h partitionHandlers) add(ctx context.Context, rq *router.Request) *api.Problem {
	wait := rq.Flag("wait", true)
	var spec api.PartitionSpec
	if p := router.DecodeJSON(rq.Body(), &spec); p != nil {
		return p
	}
	rq.About, rq.OverrulesPolicy = spec.Node, spec.OverrulePolicy
	if spec.OverrulePolicy { // it needs the right that changes policies, so that a group's own operator can't escape them
		if p := rq.Require(callers.Operate, ""); p != nil {
			return p
		}
	}
	switch {
	case spec.Node == "":
		return api.Invalid("/node", "name the node that gets the copy")
	case spec.Replaces != "" && spec.From != "":
		return api.Invalid("/from", "a new copy can replace another copy of the group, or move its node from another group, but not both")
	case spec.Kind != "" && spec.Kind != api.KindData && spec.Kind != api.KindStandby:
		return api.Invalid("/kind", kindHint)
	}
	status, created, err := h.partitions.AddPartition(ctx, rq.Group, spec, wait)
	if err != nil {
		return router.ProblemOf(err)
	}
	rq.HTTP.Response.Header.Set(fasthttp.HeaderLocation, partitionPath(rq.Group, spec.Node))
	return rq.Answer(doneStatus(wait, created), status)
}

const kindHint = "give data for a copy that votes, or standby for one that doesn't"

func (h partitionHandlers) change(ctx context.Context, rq *router.Request) *api.Problem {
	var change api.PartitionChange
	if p := router.DecodeJSON(rq.Body(), &change); p != nil {
		return p
	}
	if change.Kind != api.KindData && change.Kind != api.KindStandby {
		return api.Invalid("/kind", kindHint)
	}
	return answerChange(rq, partitionPath(rq.Group, rq.Arg), func(wait bool) (any, error) {
		return h.partitions.SetPartitionKind(ctx, rq.Group, rq.Arg, change.Kind, wait)
	})
}

func (h partitionHandlers) remove(ctx context.Context, rq *router.Request) *api.Problem {
	return answerChange(rq, partitionPath(rq.Group, rq.Arg), func(wait bool) (any, error) {
		return h.partitions.RemovePartition(ctx, rq.Group, rq.Arg, wait)
	})
}

func partitionPath(group, node string) string {
	return "/v1/groups/" + url.PathEscape(group) + "/partitions/" + url.PathEscape(node)
}
