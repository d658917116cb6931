// Package moveroutes serves the list of the copies that move to other nodes, its dry runs, and the pause.
package moveroutes

import (
	"context"
	"maps"
	"slices"

	"lockstep/router"
	"lockstep/router/api"
	"lockstep/router/callers"
	"lockstep/router/settings"
)

// Mover knows the moves of all groups.
type Mover interface {
	Moves(ctx context.Context, q api.MovesQuestion) (api.Moves, error)
	Pause(ctx context.Context, paused bool) error
}

type handlers struct{ mover Mover }

// Routes returns the routes.
func Routes(mover Mover) []router.Route {
	h := handlers{mover}
	return []router.Route{
		{Name: "moves", Path: "/v1/moves", Methods: []router.Method{
			{Verb: router.GET, Needs: router.MayView, Traits: router.Compress, Serve: h.list},
		}},
		{Name: "explain_moves", Path: "/v1/moves/explain", Methods: []router.Method{
			{Verb: router.POST, Needs: router.MayView, Body: router.MaxAdminBytes, Traits: router.Compress | router.OnlyReads | router.IgnoresKey, Serve: h.explain},
		}},
		{Name: "pause_moves", Path: "/v1/moves/pause", Methods: []router.Method{
			{Verb: router.PUT, Needs: router.MayOperate, Body: router.MaxAdminBytes, Serve: h.pause},
		}},
	}
}

func (h handlers) list(rq *router.Request) *api.Problem { return h.answer(rq, api.MovesQuestion{}) }

func (h handlers) explain(rq *router.Request) *api.Problem {
	var q api.MovesQuestion
	if p := rq.Decode(&q); p != nil {
		return p
	}
	if !slices.Contains([]string{"", settings.MovesManual, settings.MovesHeal, settings.MovesBalance}, q.As) {
		return api.Invalid("/as", "one of manual, heal, balance is wanted")
	}
	if q.Group != "" && q.As == "" {
		return api.Invalid("/group", "it names the group whose setting as replaces: give as too, or leave it out")
	}
	if p := rq.Require(callers.View, q.Group); p != nil {
		return p
	}
	if p := rq.Require(callers.Operate, ""); p != nil && q.Policy != nil { // its conditions could probe hidden groups
		return p
	}
	return h.answer(rq, q)
}

func (h handlers) pause(rq *router.Request) *api.Problem {
	var change api.MovesPause
	if p := rq.Decode(&change); p != nil {
		return p
	}
	if change.Paused == nil {
		return api.Invalid("/paused", "true or false is wanted")
	}
	rq.About = "resume"
	if *change.Paused {
		rq.About = "pause"
	}
	ctx, cancel := rq.Context()
	defer cancel()
	if err := h.mover.Pause(ctx, *change.Paused); err != nil {
		return router.ProblemOf(err)
	}
	return h.list(rq)
}

// answer replies with what the caller may see of the moves.
func (h handlers) answer(rq *router.Request, q api.MovesQuestion) *api.Problem {
	ctx, cancel := rq.Context()
	defer cancel()
	all, err := h.mover.Moves(ctx, q)
	isHidden := func(m api.Move) bool { return rq.Require(callers.View, m.Group) != nil }
	all.Moves = slices.DeleteFunc(all.Moves, isHidden)
	all.Recent = slices.DeleteFunc(all.Recent, isHidden)
	if rq.Require(callers.Operate, "") != nil {
		all.Warnings = nil
	}
	maps.DeleteFunc(all.Modes, func(group, _ string) bool { return isHidden(api.Move{Group: group}) })
	return rq.Reply(all, err)
}
