package router

import (
	"context"

	"github.com/valyala/fasthttp"

	"lockstep/router/api"
	"lockstep/router/settings"
)

// Settings manages group settings. Refusals are a *Problem.
type Settings interface {
	// GroupSettings returns all settings of a group, including defaults.
	GroupSettings(ctx context.Context, group string) (settings.Settings, error)
	// PutGroupSettings changes only the keys in a JSON object.
	PutGroupSettings(ctx context.Context, group string, change []byte) (settings.Settings, error)
}

// groupSettings answers GET and PUT /v1/groups/{group}/settings.
func (s *Server) groupSettings(rq *Request) *api.Problem {
	if s.cfg.Settings == nil {
		return &api.Problem{Code: "not_implemented", Group: rq.Group, Detail: "this node does not serve settings"}
	}
	ctx, cancel := context.WithDeadline(s.ctx, rq.Deadline)
	defer cancel()
	if methodOf(&rq.HTTP.Request.Header) == GET {
		all, err := s.cfg.Settings.GroupSettings(ctx, rq.Group)
		if err != nil {
			return ProblemOf(err)
		}
		return s.answerDocument(rq, fasthttp.StatusOK, all)
	}
	if p := s.readBody(rq, maxAdminBytes); p != nil {
		return p
	}
	all, err := s.cfg.Settings.PutGroupSettings(ctx, rq.Group, rq.body.b)
	if err != nil {
		return ProblemOf(err)
	}
	return s.answerDocument(rq, fasthttp.StatusOK, all)
}
