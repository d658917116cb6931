package router

import (
	"context"
	"time"
)

// paramAccessToken carries a session token for EventSource, links and images, which can't send headers.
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
	by := *rq.caller
	if c := credentialsOf(rq); c.certificate != "" && (by.Expires == 0 || c.ends.UnixMilli() < by.Expires) {
		by.Expires = c.ends.UnixMilli()
	}
	session, err := s.cfg.Callers.IssueSession(ctx, &by, spec)
	return s.answered(rq, session, err)
}

// checkSession keeps a session from creating credentials, or turning them off: either would outlast it.
func (rq *request) checkSession(method methods) *Problem {
	lasting := rq.route == routeAuth || rq.route == routeCallers || rq.route == routeTokens
	if !lasting || method.reads() || rq.caller == nil || rq.caller.Session.ExpiresMillis == 0 {
		return nil
	}
	return &Problem{Code: "forbidden", Detail: "a session can't create tokens or change whether they are required: use the caller's own token"}
}
