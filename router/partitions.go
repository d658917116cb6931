package router

import (
	"context"
	"net/url"

	"github.com/valyala/fasthttp"

	"lockstep/router/api"
)

// Partitions adds, moves and removes replicas. Operations continue even if ctx ends the wait for
// them. Refusals are a *Problem.
type Partitions interface {
	// Partitions lists a group's replicas.
	Partitions(group string) ([]api.PartitionStatus, error)
	// AddPartition adds a replica on a node. created is false if it already existed or was
	// requested. With wait, it returns once the replica is complete.
	AddPartition(ctx context.Context, group string, spec api.PartitionSpec, wait bool) (status api.PartitionStatus, created bool, err error)
	// RemovePartition removes and wipes a replica. With wait, it returns once that is done.
	RemovePartition(ctx context.Context, group, node string, wait bool) (api.Removal, error)
	// DeleteGroup deletes a group and wipes all its replicas.
	DeleteGroup(ctx context.Context, group string, wait bool) (api.Removal, error)
}

// partitions lists a group's replicas or adds one.
func (s *Server) partitions(rq *Request) *api.Problem {
	if methodOf(&rq.HTTP.Request.Header) == GET {
		list, err := s.cfg.Cluster.Partitions(rq.Group)
		if err != nil {
			return ProblemOf(err)
		}
		return s.answerDocument(rq, fasthttp.StatusOK, map[string]any{"partitions": list})
	}
	wait := rq.Flag("wait", true)
	if p := s.readBody(rq, maxAdminBytes); p != nil {
		return p
	}
	var spec api.PartitionSpec
	if p := DecodeJSON(rq.body.b, &spec); p != nil {
		return p
	}
	rq.About = spec.Node
	switch {
	case spec.Node == "":
		return invalidAt("/node", "name the node that gets the copy")
	case spec.Replaces != "" && spec.From != "":
		return invalidAt("/from", "a new copy can replace another copy of the group, or move its node from another group, but not both")
	}
	ctx, cancel := context.WithDeadline(s.ctx, rq.Deadline)
	defer cancel()
	status, created, err := s.cfg.Cluster.AddPartition(ctx, rq.Group, spec, wait)
	if err != nil {
		return ProblemOf(err)
	}
	rq.HTTP.Response.Header.Set(fasthttp.HeaderLocation, partitionPath(rq.Group, spec.Node))
	return s.answerDocument(rq, doneStatus(wait, created), status)
}

func partitionPath(group, node string) string {
	return "/v1/groups/" + url.PathEscape(group) + "/partitions/" + url.PathEscape(node)
}

// doneStatus returns the HTTP status for a change to nodes or replicas.
func doneStatus(wait, created bool) int {
	switch {
	case !wait:
		return fasthttp.StatusAccepted
	case created:
		return fasthttp.StatusCreated
	}
	return fasthttp.StatusOK
}

// partition shows or removes a replica.
func (s *Server) partition(rq *Request) *api.Problem {
	if methodOf(&rq.HTTP.Request.Header) == GET {
		list, err := s.cfg.Cluster.Partitions(rq.Group)
		if err != nil {
			return ProblemOf(err)
		}
		for _, p := range list {
			if p.Node == rq.Arg {
				return s.answerDocument(rq, fasthttp.StatusOK, p)
			}
		}
		return &api.Problem{Code: "not_found", Detail: "group " + rq.Group + " has no copy on a node " + rq.Arg}
	}
	return s.remove(rq, partitionPath(rq.Group, rq.Arg), func(ctx context.Context, wait bool) (any, error) {
		return s.cfg.Cluster.RemovePartition(ctx, rq.Group, rq.Arg, wait)
	})
}

func (s *Server) deleteGroup(rq *Request) *api.Problem {
	return s.remove(rq, "/v1/groups/"+url.PathEscape(rq.Group), func(ctx context.Context, wait bool) (any, error) {
		return s.cfg.Cluster.DeleteGroup(ctx, rq.Group, wait)
	})
}

// remove answers a DELETE whose work may take a while.
func (s *Server) remove(rq *Request, path string, do func(ctx context.Context, wait bool) (any, error)) *api.Problem {
	wait := rq.Flag("wait", true)
	ctx, cancel := context.WithDeadline(s.ctx, rq.Deadline)
	defer cancel()
	doc, err := do(ctx, wait)
	if err != nil {
		return ProblemOf(err)
	}
	if !wait {
		rq.HTTP.Response.Header.Set(fasthttp.HeaderLocation, path)
	}
	return s.answerDocument(rq, doneStatus(wait, false), doc)
}
