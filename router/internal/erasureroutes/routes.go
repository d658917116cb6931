// Package erasureroutes begins the erasure of what a group has deleted, and serves its status.
package erasureroutes

import (
	"context"
	"math"
	"strconv"

	"lockstep/router"
	"lockstep/router/api"
	"lockstep/router/callers"
)

// Eraser knows the erasures of the groups that this node has a copy of.
type Eraser interface {
	Begin(ctx context.Context, group string) (api.Erasure, error)
	// Status describes the first erasure that covers a revision. For 0, it describes the latest one.
	Status(ctx context.Context, group string, revision uint64) (api.Erasure, error)
	// BeginDeleted and StatusOfDeleted are for a group that doesn't exist. They refuse a name that none has had.
	BeginDeleted(ctx context.Context, group string) (api.Erasure, error)
	StatusOfDeleted(ctx context.Context, group string) (api.Erasure, error)
}

// Routes returns the routes. An operator may use them, because an erasure removes only what has ended anyway.
func Routes(eraser Eraser) []router.Route {
	status := func(rq *router.Request) *api.Problem {
		revision, _ := strconv.ParseUint(rq.Text("revision"), 10, 64) // the router has checked it, if it is given
		return serve(func(ctx context.Context, group string) (api.Erasure, error) {
			return eraser.Status(ctx, group, revision)
		})(rq)
	}
	return []router.Route{{
		Name: "erasure", Path: "/v1/groups/{group}/erasure", Feature: "erasures", Where: router.Replica,
		Methods: []router.Method{
			{
				Verb: router.GET, Needs: router.MayOperate, Params: []router.Param{router.Number("revision", 1, math.MaxInt64)},
				Serve: status, WithoutGroup: serve(eraser.StatusOfDeleted),
			},
			{Verb: router.POST, Needs: router.MayOperate, Body: router.MaxAdminBytes, Serve: serve(eraser.Begin), WithoutGroup: serve(eraser.BeginDeleted)},
		},
	}}
}

func serve(describe func(ctx context.Context, group string) (api.Erasure, error)) router.Handler {
	return func(rq *router.Request) *api.Problem {
		ctx, cancel := rq.Context()
		defer cancel()
		e, err := describe(ctx, rq.Group)
		return rq.Reply(visible(rq, e), err)
	}
}

// visible hides the names of other groups and of the nodes' folders from the operator of one group.
// It still learns that such a place exists.
func visible(rq *router.Request, e api.Erasure) api.Erasure {
	if rq.Require(callers.Operate, "") == nil {
		return e
	}
	for i := range e.Remains {
		r := &e.Remains[i]
		isGroup := r.Kind == api.RemainsInFork || r.Kind == api.RemainsInOriginal || r.Kind == api.RemainsInSharingGroup
		isPath := r.Node != "" && r.Kind != api.RemainsOnNode && r.Kind != api.RemainsUnnamed
		if isPath || isGroup && rq.Require(callers.View, r.Name) != nil {
			r.Name, r.Do = "", "ask an operator of the whole cluster"
		}
	}
	return e
}
