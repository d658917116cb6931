package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"
)

// SessionOptions limit a session.
type SessionOptions struct {
	Role    string        // the session has only this role's rights; required
	Expires time.Duration // how long it is valid, at most 12 hours; 0: 10 minutes

	User *SessionUser
}

// SessionUser is whom a session stands for. Roles and procedures see it as caller.user and caller.claims.
type SessionUser struct {
	Name   string
	Claims any // encodes to a JSON object; may be nil
	// These limit the user at each node, on top of the token's limits. 0 means no limit.
	Rate, Concurrency, Cost int
	// Inspect lets an admin read and make dry runs as the user. Each request is audited.
	Inspect bool
}

// Session is a short-lived token, such as for a web page.
type Session struct {
	Token   string    `json:"token"`
	Caller  string    `json:"caller"`
	Role    string    `json:"role,omitempty"`
	Expires time.Time `json:"expires"`
	User    string    `json:"user,omitempty"`
}

// Session issues a session. It never has more rights than this client, ends with this client's
// token, and can't issue further sessions.
func (c *Client) Session(ctx context.Context, o SessionOptions) (*Session, error) {
	fields := map[string]any{}
	if u := o.User; u != nil {
		fields["user"], fields["inspect"], fields["limits"] = u.Name, u.Inspect, map[string]int{"rate": u.Rate, "concurrency": u.Concurrency, "cost": u.Cost}
		if u.Claims != nil {
			fields["claims"] = u.Claims
		}
	}
	if o.Role != "" {
		fields["role"] = o.Role
	}
	if o.Expires != 0 {
		fields["expires"] = durationText(o.Expires)
	}
	body, err := Marshal(fields)
	if err != nil {
		return nil, fmt.Errorf("client: writing the session's user and claims: %w", err)
	}
	a, err := c.do(ctx, &call{method: http.MethodPost, path: "/v1/auth/session", body: body, contentType: typeJSON})
	if err != nil {
		return nil, err
	}
	s := &Session{}
	if json.Unmarshal(a.body, s) != nil || s.Token == "" { // the error has no excerpt, which could show a token
		return nil, fmt.Errorf("%s answered %d with what is no session", a.server, a.status)
	}
	return s, nil
}
