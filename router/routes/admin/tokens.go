package admin

import (
	"context"
	"net/url"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/router"
	"lockstep/router/api"
)

// Tokens manages join tokens.
type Tokens interface {
	Tokens() api.TokenList
	// CreateToken creates a token. If ttl is 0, it never expires.
	CreateToken(ctx context.Context, ttl time.Duration) (api.Token, error)
	DeleteToken(ctx context.Context, id string) error
	// RequireToken sets whether nodes need a token to join.
	RequireToken(ctx context.Context, required bool) error
}

type tokenHandlers struct{ tokens Tokens }

func tokenRoutes(tokens Tokens) []router.Route {
	h := tokenHandlers{tokens}
	return []router.Route{
		{Name: "tokens", Path: "/v1/tokens", Methods: []router.Method{
			{Verb: router.GET, Needs: router.MayAdminister, Traits: router.Fresh, Serve: h.list},
			{Verb: router.POST, Needs: router.MayAdminister, Body: router.MaxAdminBytes, Traits: router.NoSession, Serve: timed(h.create)},
			{Verb: router.PUT, Needs: router.MayAdminister, Body: router.MaxAdminBytes, Traits: router.NoSession, Serve: timed(h.require)},
		}},
		{Name: "token", Path: "/v1/tokens/{id}", Valid: mayBeTokenID, Methods: []router.Method{
			{Verb: router.DELETE, Needs: router.MayAdminister, Serve: timed(h.revoke)},
		}},
	}
}

// maxTokenIDBytes is the length of a join token's id.
const maxTokenIDBytes = 8

// mayBeTokenID keeps a join token that was sent in place of its id out of the audit log.
func mayBeTokenID(text string) bool { return len(text) <= maxTokenIDBytes }

func (h tokenHandlers) list(rq *router.Request) *api.Problem {
	return rq.Answer(fasthttp.StatusOK, h.tokens.Tokens())
}

func (h tokenHandlers) create(ctx context.Context, rq *router.Request) *api.Problem {
	var o struct {
		TTL string `json:"ttl"`
	}
	if p := rq.DecodeOptional(&o); p != nil {
		return p
	}
	ttl := time.Duration(0)
	if o.TTL != "" {
		var err error
		if ttl, err = time.ParseDuration(o.TTL); err != nil || ttl <= 0 {
			return api.Invalid("/ttl", "write how long the token is valid, such as 24h; by default it never expires")
		}
	}
	t, err := h.tokens.CreateToken(ctx, ttl)
	if err != nil {
		return router.ProblemOf(err)
	}
	rq.HTTP.Response.Header.Set(fasthttp.HeaderLocation, "/v1/tokens/"+url.PathEscape(t.ID))
	return rq.Answer(fasthttp.StatusCreated, t)
}

// require sets whether nodes need a token to join.
func (h tokenHandlers) require(ctx context.Context, rq *router.Request) *api.Problem {
	var o struct {
		Required *bool `json:"required"`
	}
	if p := rq.DecodeOptional(&o); p != nil {
		return p
	}
	if o.Required == nil {
		return api.Invalid("/required", "say whether nodes need a token to join: true or false")
	}
	if err := h.tokens.RequireToken(ctx, *o.Required); err != nil {
		return router.ProblemOf(err)
	}
	return h.list(rq)
}

func (h tokenHandlers) revoke(ctx context.Context, rq *router.Request) *api.Problem {
	return rq.Reply(map[string]string{"id": rq.Arg, "status": "removed"}, h.tokens.DeleteToken(ctx, rq.Arg))
}
