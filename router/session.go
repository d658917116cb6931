package router

import (
	"context"
	"time"

	"github.com/valyala/fasthttp"
)

// paramAccessToken carries a session token for EventSource, which can't send headers.
const paramAccessToken = "access_token"

// SessionSpec is a request for a session token.
type SessionSpec struct {
	Role    string `json:"role,omitempty"`    // empty: all roles of the caller
	Expires string `json:"expires,omitempty"` // a duration
}

// Session is a short-lived token that stands for a caller.
type Session struct {
	Token   string    `json:"token"`
	Caller  string    `json:"caller"`
	Role    string    `json:"role,omitempty"`
	Expires time.Time `json:"expires"`
}

// issueSession responds with a new session token.
func (s *Server) issueSession(ctx context.Context, rq *request) *Problem {
	var spec SessionSpec
	if p := s.adminBody(rq, &spec); p != nil {
		return p
	}
	if rq.caller == nil {
		return Unauthenticated("a session belongs to a caller, even while authentication is off")
	}
	rq.ctx.Response.Header.Set(fasthttp.HeaderCacheControl, "no-store")
	session, err := s.cfg.Callers.IssueSession(ctx, rq.caller, spec)
	return s.answered(rq, session, err)
}
