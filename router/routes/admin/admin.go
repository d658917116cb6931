package admin

import (
	"context"
	"slices"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/router"
	"lockstep/router/api"
)

// Services are the parts of a node that the routes manage. The node supplies all of them. They report
// refusals as an *api.Problem.
type Services struct {
	Groups     Groups
	Settings   Settings
	Partitions Partitions
	Copies     Copies
	Recovery   Recovery
	Repairs    Repairs
	Backups    Backups
	Tasks      Tasks
	Policies   Policies
	Nodes      Nodes
	Sites      Sites
	Salvage    Salvage
	Tokens     Tokens
	Formats    Formats
	Rights     Rights
	Actions    Actions
	// Now is the clock for the expiry of tokens.
	Now func() time.Time
}

// Routes returns the routes that show and change the cluster.
func Routes(s Services) []router.Route {
	return slices.Concat(
		statusRoutes(s.Groups), groupRoutes(s.Groups, s.Settings), partitionRoutes(s.Partitions),
		recoveryRoutes(s.Copies, s.Recovery, s.Repairs), taskRoutes(s.Tasks), policyRoutes(s.Policies),
		nodeRoutes(s.Nodes), siteRoutes(s.Sites), tokenRoutes(s.Tokens), formatRoutes(s.Formats),
		callerRoutes(s.Rights, s.Now), roleRoutes(s.Rights, s.Groups), auditRoutes(s.Actions), backupRoutes(s.Backups),
		salvageRoutes(s.Salvage),
	)
}

const (
	jsonType  = "application/json"
	linesType = "application/x-ndjson"
)

// waitParam lets a client choose not to wait for a change that takes a while.
var waitParam = []router.Param{router.Flag("wait")}

// contextHandler is a handler that may block.
type contextHandler func(context.Context, *router.Request) *api.Problem

// timed lets a handler work until the request's deadline.
func timed(serve contextHandler) router.Handler {
	return func(rq *router.Request) *api.Problem {
		ctx, cancel := rq.Context()
		defer cancel()
		return serve(ctx, rq)
	}
}

// early is like timed, but leaves the time to answer with what has been reached.
func early(serve contextHandler) router.Handler {
	return func(rq *router.Request) *api.Problem {
		ctx, cancel := rq.EarlyContext()
		defer cancel()
		return serve(ctx, rq)
	}
}

// waiting is like early, but also ends the wait when the node stops.
func waiting(serve contextHandler) router.Handler {
	return func(rq *router.Request) *api.Problem {
		ctx, cancel := rq.EarlyContext()
		defer cancel()
		go rq.CancelOnStop(ctx, cancel)
		return serve(ctx, rq)
	}
}

// answerChange makes a change that may take a while. A client that doesn't wait can follow it at path.
func answerChange(rq *router.Request, path string, change func(wait bool) (any, error)) *api.Problem {
	wait := rq.Flag("wait", true)
	doc, err := change(wait)
	if err != nil {
		return router.ProblemOf(err)
	}
	if !wait {
		rq.HTTP.Response.Header.Set(fasthttp.HeaderLocation, path)
	}
	return rq.Answer(doneStatus(wait, false), doc)
}

// doneStatus returns the HTTP status for a change to nodes or replicas.
func doneStatus(wait, created bool) int {
	if !wait {
		return fasthttp.StatusAccepted
	}
	return storedStatus(created)
}

// storedStatus returns the HTTP status for a change that is complete.
func storedStatus(created bool) int {
	if created {
		return fasthttp.StatusCreated
	}
	return fasthttp.StatusOK
}
