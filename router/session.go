package router

import "lockstep/router/api"

// paramAccessToken carries a session token for EventSource, links and images, which can't send headers.
const paramAccessToken = "access_token"

// issueSession responds with a new session token.
func (s *Server) issueSession(rq *Request) *api.Problem {
	var spec api.SessionSpec
	if p := rq.DecodeOptional(&spec); p != nil {
		return p
	}
	if rq.Caller == nil {
		return api.Unauthenticated("a session belongs to a caller, even while authentication is off")
	}
	by := *rq.Caller
	if c := credentialsOf(rq); c.certificate != "" && (by.Expires == 0 || c.ends.UnixMilli() < by.Expires) {
		by.Expires = c.ends.UnixMilli()
	}
	ctx, cancel := rq.EarlyContext()
	defer cancel()
	session, err := s.cfg.Callers.IssueSession(ctx, &by, spec)
	return rq.Reply(session, err)
}

// checkSession keeps a session from creating credentials, or turning them off: either would outlast it.
func (rq *Request) checkSession() *api.Problem {
	if !rq.has(NoSession) || rq.Caller == nil || rq.Caller.Session.ExpiresMillis == 0 {
		return nil
	}
	return &api.Problem{Code: "forbidden", Detail: "a session can't create tokens or change whether they are required: use the caller's own token"}
}
