package router

import (
	"context"
	"net/url"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/router/api"
)

// Tokens manages join tokens. Refusals are a *Problem.
type Tokens interface {
	Tokens() api.TokenList
	// CreateToken creates a token. If ttl is 0, it never expires.
	CreateToken(ctx context.Context, ttl time.Duration) (api.Token, error)
	DeleteToken(ctx context.Context, id string) error
	// RequireToken sets whether nodes need a token to join.
	RequireToken(ctx context.Context, required bool) error
}

// tokens lists or creates join tokens, or sets whether they are required.
func (s *Server) tokens(rq *Request) *api.Problem {
	if rq.route == routeToken {
		return s.token(rq)
	}
	ctx, cancel := context.WithDeadline(s.ctx, rq.Deadline)
	defer cancel()
	switch methodOf(&rq.HTTP.Request.Header) {
	case GET:
		return s.answerDocument(rq, fasthttp.StatusOK, s.cfg.Cluster.Tokens())
	case PUT:
		var o struct {
			Required *bool `json:"required"`
		}
		if p := s.adminBody(rq, &o); p != nil {
			return p
		}
		if o.Required == nil {
			return invalidAt("/required", "say whether nodes need a token to join: true or false")
		}
		if err := s.cfg.Cluster.RequireToken(ctx, *o.Required); err != nil {
			return ProblemOf(err)
		}
		return s.answerDocument(rq, fasthttp.StatusOK, s.cfg.Cluster.Tokens())
	}
	var o struct {
		TTL string `json:"ttl"`
	}
	if p := s.adminBody(rq, &o); p != nil {
		return p
	}
	ttl := time.Duration(0)
	if o.TTL != "" {
		var err error
		if ttl, err = time.ParseDuration(o.TTL); err != nil || ttl <= 0 {
			return invalidAt("/ttl", "write how long the token is valid, such as 24h; by default it never expires")
		}
	}
	t, err := s.cfg.Cluster.CreateToken(ctx, ttl)
	if err != nil {
		return ProblemOf(err)
	}
	rq.HTTP.Response.Header.Set(fasthttp.HeaderLocation, "/v1/tokens/"+url.PathEscape(t.ID))
	return s.answerDocument(rq, fasthttp.StatusCreated, t)
}

// token revokes a join token.
func (s *Server) token(rq *Request) *api.Problem {
	ctx, cancel := context.WithDeadline(s.ctx, rq.Deadline)
	defer cancel()
	if err := s.cfg.Cluster.DeleteToken(ctx, rq.Arg); err != nil {
		return ProblemOf(err)
	}
	return s.answerDocument(rq, fasthttp.StatusOK, map[string]string{"id": rq.Arg, "status": "removed"})
}
