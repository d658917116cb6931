package router

import (
	"context"

	"lockstep/router/api"
)

// paramAccessToken carries a session token for EventSource, links and images, which can't send headers.
const paramAccessToken = "access_token"

// issueSession responds with a new session token.
func (s *Server) issueSession(ctx context.Context, rq *Request) *api.Problem {
	var spec api.SessionSpec
	if p := s.adminBody(rq, &spec); p != nil {
		return p
	}
	if rq.Caller == nil {
		return api.Unauthenticated("a session belongs to a caller, even while authentication is off")
	}
	by := *rq.Caller
	if c := credentialsOf(rq); c.certificate != "" && (by.Expires == 0 || c.ends.UnixMilli() < by.Expires) {
		by.Expires = c.ends.UnixMilli()
	}
	session, err := s.cfg.Callers.IssueSession(ctx, &by, spec)
	return s.answered(rq, session, err)
}

// checkSession keeps a session from creating credentials, or turning them off: either would outlast it.
func (rq *Request) checkSession(method Verb) *api.Problem {
	lasting := rq.route == routeAuth || rq.route == routeCallers || rq.route == routeTokens
	if !lasting || method.reads() || rq.Caller == nil || rq.Caller.Session.ExpiresMillis == 0 {
		return nil
	}
	return &api.Problem{Code: "forbidden", Detail: "a session can't create tokens or change whether they are required: use the caller's own token"}
}
