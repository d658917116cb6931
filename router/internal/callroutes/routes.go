package callroutes

import (
	"context"

	"lockstep/engine/entry"
	"lockstep/engine/program"
	"lockstep/router"
	"lockstep/router/api"
	"lockstep/router/callers"
	"lockstep/router/client"
	"lockstep/router/internal/calls"
)

// Gather returns a report for each node that has a copy of a group, even if it doesn't answer.
type Gather func(ctx context.Context, group string, reset bool) []calls.Report

// View is what the route needs from a snapshot.
type View interface {
	Compiled() *program.Compiled
	// ReadsAll reports whether the caller may read all rows of all tables.
	ReadsAll() bool
}

// Routes returns the route of the statistics.
func Routes(gather Gather) []router.Route {
	return []router.Route{{Name: "calls", Path: "/v1/groups/{group}/calls", Feature: "statistics of calls", Where: router.Replica, Methods: []router.Method{
		{Verb: router.GET, Needs: router.MayView, Body: router.MaxDocumentBytes, Serve: gather.handler(false)},
		{Verb: router.DELETE, Needs: router.MayOperate, Body: router.MaxDocumentBytes, Serve: gather.handler(true)},
	}}}
}

func (gather Gather) handler(reset bool) router.Handler {
	return func(rq *router.Request) *api.Problem {
		return rq.Inspect(func(view router.View) *api.Problem {
			ctx, cancel := rq.EarlyContext()
			defer cancel()
			s := calls.Merge(rq.Group, gather(ctx, rq.Group, reset))
			admin := rq.Require(callers.Administer, rq.Group) == nil
			for _, list := range [][]client.RecentCall{s.Aborts, s.Slow} {
				for i := range list {
					v := view.(View)
					if place(rq, v.Compiled(), &list[i]); !admin {
						hide(&list[i], v.ReadsAll())
					}
				}
			}
			if !admin {
				for i, t := range s.Calls {
					s.Calls[i].Aborts = calls.PublicAborts(t.Name, t.Aborts)
				}
			}
			return rq.Reply(s, nil)
		})
	}
}

// place adds the lines of a call's abort, or else that of its procedure.
func place(rq *router.Request, schema *program.Compiled, c *client.RecentCall) {
	if schema == nil || schema.Version != c.Schema || schema.Doc.Outline() == nil || c.Kind == calls.SQL.String() {
		return
	}
	for _, at := range rq.PlacesOfCall(schema, c.Revision, c.Name, &program.Abort{Code: c.Code, Step: c.Step, Message: c.Message}) {
		c.Source = append(c.Source, client.SourcePlace(at))
	}
	if at := schema.Doc.Outline().Find("procedures", c.Name); c.Source == nil && at != nil && at.Line > 0 {
		c.Source = []client.SourcePlace{{Place: "procedures." + c.Name, File: at.File, Line: at.Line}}
	}
}

// hide leaves what others than admins may see. A message may quote params that no row has, and only
// admins see the outcomes of other callers. An id that a client chose may quote any row.
func hide(c *client.RecentCall, readsAll bool) {
	texts := []*string{&c.Message, &c.Caller}
	if !readsAll && entry.ParseID(c.ID).Session == 0 {
		texts = append(texts, &c.ID)
	}
	for _, text := range texts {
		if *text != "" {
			*text = calls.Hidden
		}
	}
	c.Code = calls.PublicCode(c.Name, c.Code)
}
