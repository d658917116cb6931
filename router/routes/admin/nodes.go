package admin

import (
	"context"
	"net/url"

	"github.com/valyala/fasthttp"

	"lockstep/router"
	"lockstep/router/api"
)

// Nodes manages the cluster's nodes. Operations continue even if ctx ends the wait for them.
type Nodes interface {
	// Nodes lists the nodes, sorted by name.
	Nodes() []api.NodeDetail
	// DrainNode takes a node out of service and moves its primaries and tasks. With partitions, it
	// also moves its replicas.
	DrainNode(ctx context.Context, node string, partitions, wait bool) (api.NodeDetail, error)
	// UndrainNode returns a node to service.
	UndrainNode(ctx context.Context, node string) (api.NodeDetail, error)
	// RemoveNode removes a node permanently. With force no replica moves first, and the node may be
	// in use, as long as no group loses its majority or its last replica.
	RemoveNode(ctx context.Context, node string, force, wait bool) (api.NodeDetail, error)
	// ReplaceNode moves all replicas of a node to another one, then removes the node.
	ReplaceNode(ctx context.Context, node, with string, wait bool) (api.NodeDetail, error)
	// SetNode changes a node's desired state.
	SetNode(ctx context.Context, node string, change api.NodeChange) (api.NodeDetail, error)
}

type nodeHandlers struct{ nodes Nodes }

func nodeRoutes(nodes Nodes) []router.Route {
	h := nodeHandlers{nodes}
	action := func(serve contextHandler) []router.Method {
		return []router.Method{{Verb: router.POST, Needs: router.MayOperate, Params: waitParam, Body: router.MaxAdminBytes, Serve: timed(serve)}}
	}
	return []router.Route{
		{Name: "nodes", Path: "/v1/nodes", Methods: []router.Method{{Verb: router.GET, Needs: router.MayView, Traits: router.Compress | router.Fresh, Serve: h.list}}},
		{Name: "node", Path: "/v1/nodes/{node}", Methods: []router.Method{
			{Verb: router.GET, Needs: router.MayView, Traits: router.Fresh, Serve: h.get},
			{Verb: router.DELETE, Needs: router.MayOperate, Params: []router.Param{router.Flag("wait"), router.Flag("force")}, Serve: timed(h.remove)},
			{Verb: router.PATCH, Needs: router.MayOperate, Body: router.MaxAdminBytes, Serve: timed(h.change)},
		}},
		{Name: "node_drain", Path: "/v1/nodes/{node}/drain", Methods: action(h.drain)},
		{Name: "node_undrain", Path: "/v1/nodes/{node}/undrain", Methods: action(h.undrain)},
		{Name: "node_replace", Path: "/v1/nodes/{node}/replace", Methods: action(h.replace)},
	}
}

func nodePath(node string) string { return "/v1/nodes/" + url.PathEscape(node) }

func (h nodeHandlers) list(rq *router.Request) *api.Problem {
	return rq.Answer(fasthttp.StatusOK, map[string]any{"nodes": h.nodes.Nodes()})
}

func (h nodeHandlers) get(rq *router.Request) *api.Problem {
	for _, n := range h.nodes.Nodes() {
		if n.Name == rq.Arg {
			return rq.Answer(fasthttp.StatusOK, n)
		}
	}
	return &api.Problem{Code: "not_found", Detail: "the cluster has no node " + rq.Arg}
}

func (h nodeHandlers) change(ctx context.Context, rq *router.Request) *api.Problem {
	var change api.NodeChange
	if p := rq.DecodeOptional(&change); p != nil {
		return p
	}
	return rq.Reply(h.nodes.SetNode(ctx, rq.Arg, change))
}

func (h nodeHandlers) remove(ctx context.Context, rq *router.Request) *api.Problem {
	return answerChange(rq, nodePath(rq.Arg), func(wait bool) (any, error) {
		return h.nodes.RemoveNode(ctx, rq.Arg, rq.Flag("force", false), wait)
	})
}

// nodeOrder is the body of drain, undrain and replace.
type nodeOrder struct {
	Partitions bool   `json:"partitions"`
	With       string `json:"with"`
}

func (h nodeHandlers) drain(ctx context.Context, rq *router.Request) *api.Problem {
	var o nodeOrder
	if p := rq.DecodeOptional(&o); p != nil {
		return p
	}
	return answerChange(rq, nodePath(rq.Arg), func(wait bool) (any, error) { return h.nodes.DrainNode(ctx, rq.Arg, o.Partitions, wait) })
}

func (h nodeHandlers) undrain(ctx context.Context, rq *router.Request) *api.Problem {
	if p := rq.DecodeOptional(&nodeOrder{}); p != nil {
		return p
	}
	return answerChange(rq, nodePath(rq.Arg), func(bool) (any, error) { return h.nodes.UndrainNode(ctx, rq.Arg) })
}

func (h nodeHandlers) replace(ctx context.Context, rq *router.Request) *api.Problem {
	var o nodeOrder
	if p := rq.DecodeOptional(&o); p != nil {
		return p
	}
	if o.With == "" {
		return api.Invalid("/with", "name the node that takes its place")
	}
	return answerChange(rq, nodePath(rq.Arg), func(wait bool) (any, error) { return h.nodes.ReplaceNode(ctx, rq.Arg, o.With, wait) })
}

// Formats manages the cluster's storage format.
type Formats interface {
	Format() api.FormatStatus
	// SetFormat raises the format permanently, and waits a while for all groups to follow.
	SetFormat(ctx context.Context, version uint32) error
}

type formatHandlers struct{ formats Formats }

func formatRoutes(formats Formats) []router.Route {
	h := formatHandlers{formats}
	return []router.Route{{Name: "format", Path: "/v1/format", Methods: []router.Method{
		{Verb: router.GET, Needs: router.MayView, Traits: router.Fresh, Serve: h.get},
		{Verb: router.PUT, Needs: router.MayAdminister, Body: router.MaxAdminBytes, Traits: router.Fresh, Serve: timed(h.raise)},
	}}}
}

func (h formatHandlers) get(rq *router.Request) *api.Problem {
	return rq.Answer(fasthttp.StatusOK, h.formats.Format())
}

func (h formatHandlers) raise(ctx context.Context, rq *router.Request) *api.Problem {
	var o struct {
		Version *uint32 `json:"version"`
	}
	if p := rq.DecodeOptional(&o); p != nil {
		return p
	}
	if o.Version == nil {
		return api.Invalid("/version", "specify the format that the cluster should write")
	}
	if err := h.formats.SetFormat(ctx, *o.Version); err != nil {
		return router.ProblemOf(err)
	}
	return h.get(rq)
}
