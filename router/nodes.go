package router

import (
	"context"
	"net/url"

	"github.com/valyala/fasthttp"

	"lockstep/router/api"
)

// Nodes manages the cluster's nodes. Operations continue even if ctx ends the wait for them.
// Refusals are a *Problem.
type Nodes interface {
	// Nodes lists the nodes, sorted by name.
	Nodes() []api.NodeDetail
	// DrainNode takes a node out of service and moves its primaries and tasks. With partitions, it
	// also moves its replicas.
	DrainNode(ctx context.Context, node string, partitions, wait bool) (api.NodeDetail, error)
	// UndrainNode returns a node to service.
	UndrainNode(ctx context.Context, node string) (api.NodeDetail, error)
	// RemoveNode removes a node permanently. With force it may be in use, as long as no group loses
	// its majority or its last replica.
	RemoveNode(ctx context.Context, node string, force, wait bool) (api.NodeDetail, error)
	// ReplaceNode moves all replicas of a node to another one, then removes the node.
	ReplaceNode(ctx context.Context, node, with string, wait bool) (api.NodeDetail, error)
	// SetNode changes a node's desired state.
	SetNode(ctx context.Context, node string, change api.NodeChange) (api.NodeDetail, error)
}

func (s *Server) nodes(rq *Request) *api.Problem {
	return s.answerDocument(rq, fasthttp.StatusOK, map[string]any{"nodes": s.cfg.Cluster.Nodes()})
}

func nodePath(node string) string { return "/v1/nodes/" + url.PathEscape(node) }

// node shows, changes or removes a node.
func (s *Server) node(rq *Request) *api.Problem {
	switch methodOf(&rq.HTTP.Request.Header) {
	case GET:
		for _, n := range s.cfg.Cluster.Nodes() {
			if n.Name == rq.Arg {
				return s.answerDocument(rq, fasthttp.StatusOK, n)
			}
		}
		return &api.Problem{Code: "not_found", Detail: "the cluster has no node " + rq.Arg}
	case PATCH:
		var change api.NodeChange
		if p := s.adminBody(rq, &change); p != nil {
			return p
		}
		ctx, cancel := context.WithDeadline(s.ctx, rq.Deadline)
		defer cancel()
		n, err := s.cfg.Cluster.SetNode(ctx, rq.Arg, change)
		if err != nil {
			return ProblemOf(err)
		}
		return s.answerDocument(rq, fasthttp.StatusOK, n)
	}
	force := rq.Flag("force", false)
	return s.remove(rq, nodePath(rq.Arg), func(ctx context.Context, wait bool) (any, error) {
		return s.cfg.Cluster.RemoveNode(ctx, rq.Arg, force, wait)
	})
}

// nodeAction drains a node, undrains it, or replaces it.
func (s *Server) nodeAction(rq *Request) *api.Problem {
	var o struct {
		Partitions bool   `json:"partitions"`
		With       string `json:"with"`
	}
	if p := s.adminBody(rq, &o); p != nil {
		return p
	}
	if rq.route == routeNodeReplace && o.With == "" {
		return invalidAt("/with", "name the node that takes its place")
	}
	return s.remove(rq, nodePath(rq.Arg), func(ctx context.Context, wait bool) (any, error) {
		switch rq.route {
		case routeNodeDrain:
			return s.cfg.Cluster.DrainNode(ctx, rq.Arg, o.Partitions, wait)
		case routeNodeUndrain:
			return s.cfg.Cluster.UndrainNode(ctx, rq.Arg)
		}
		return s.cfg.Cluster.ReplaceNode(ctx, rq.Arg, o.With, wait)
	})
}

// adminBody decodes a small document into v. An empty body counts as an empty object.
func (s *Server) adminBody(rq *Request, v any) *api.Problem {
	if p := s.readBody(rq, maxAdminBytes); p != nil {
		return p
	}
	if len(rq.body.b) == 0 {
		return nil
	}
	if p := DecodeJSON(rq.body.b, v); p != nil {
		return p
	}
	return nil
}
