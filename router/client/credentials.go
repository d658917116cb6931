package client

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync"
)

// callerKey finds a call's caller in its context. Another client's calls don't share it.
type callerKey struct{ client *Client }

// caller has the credentials of one call, however many requests that takes. Only it asks
// Config.AddHeaders. The first answer decides who is calling, and another user's answer is never used.
type caller struct {
	client *Client

	mu      sync.Mutex
	header  http.Header // nil until AddHeaders has answered
	unused  bool        // no request has had this header, so the next one needn't ask again
	refused string      // the last Authorization that a node has refused

	superseded bool // the header was refused, and the last answer of AddHeaders was another caller's
}

// KeepCaller returns a context whose calls all have the user that Config.AddHeaders names now. Each
// method does that for its own requests. Use it for work of several calls, such as a loop over pages.
func (c *Client) KeepCaller(ctx context.Context) context.Context {
	if c.cfg.AddHeaders == nil || c.callerOf(ctx) != nil {
		return ctx
	}
	ctx = c.withCaller(ctx)
	c.callerOf(ctx).askAhead(ctx)
	return ctx
}

// withCaller is KeepCaller for a call whose first attempt follows at once. That attempt asks AddHeaders.
func (c *Client) withCaller(ctx context.Context) context.Context {
	if c.cfg.AddHeaders == nil || c.callerOf(ctx) != nil {
		return ctx
	}
	return context.WithValue(ctx, callerKey{c}, &caller{client: c})
}

// withoutCaller returns the context for a function of the program, which may make calls for other users.
func (c *Client) withoutCaller(ctx context.Context) context.Context {
	if c.callerOf(ctx) == nil {
		return ctx
	}
	return context.WithValue(ctx, callerKey{c}, nil)
}

func (c *Client) callerOf(ctx context.Context) *caller {
	if c.cfg.AddHeaders == nil {
		return nil
	}
	who, _ := ctx.Value(callerKey{c}).(*caller)
	return who
}

// addedHeaders returns the program's headers for an attempt, or nil without AddHeaders.
func (c *Client) addedHeaders(ctx context.Context) http.Header {
	who := c.callerOf(c.withCaller(ctx))
	if who == nil {
		return nil
	}
	if !who.takeUnused() {
		who.ask(ctx)
	}
	who.mu.Lock()
	defer who.mu.Unlock()
	return who.header.Clone()
}

// renews reports whether err refuses the Authorization that was sent, and the call has a new one.
func (c *Client) renews(ctx context.Context, sent string, err error) bool {
	who := c.callerOf(ctx)
	p, refused := errors.AsType[*Problem](err)
	if who == nil || !refused || p.Status != http.StatusUnauthorized || sent == "" {
		return false
	}
	if who.stillHas(sent) {
		who.askAhead(ctx)
	}
	return !who.stillHas(sent)
}

// stillHas reports whether a refused Authorization is the present one. It may then be replaced.
func (who *caller) stillHas(refused string) bool {
	who.mu.Lock()
	defer who.mu.Unlock()
	if authorizationOf(who.header) != refused {
		return false
	}
	who.refused = refused
	return true
}

// forgetIfAnonymous lets the next answer of AddHeaders decide who is calling, if the first one named nobody.
// No other call may share this caller.
func (who *caller) forgetIfAnonymous() {
	who.mu.Lock()
	defer who.mu.Unlock()
	if isAnonymous(authorizationOf(who.header)) {
		who.header, who.unused, who.superseded = nil, false, false
	}
}

func (who *caller) isSuperseded() bool {
	who.mu.Lock()
	defer who.mu.Unlock()
	return who.superseded
}

func (who *caller) takeUnused() bool {
	who.mu.Lock()
	defer who.mu.Unlock()
	unused := who.unused
	who.unused = false
	return unused
}

// askAhead gets the headers of the next request.
func (who *caller) askAhead(ctx context.Context) {
	ctx, cancel := who.client.bounded(ctx)
	defer cancel()
	who.ask(ctx)
	who.mu.Lock()
	defer who.mu.Unlock()
	who.unused = who.header != nil
}

func (who *caller) ask(ctx context.Context) {
	offered := http.Header{}
	who.client.cfg.AddHeaders(who.client.withoutCaller(ctx), offered)
	if ctx.Err() != nil {
		return // some headers may be missing
	}
	who.mu.Lock()
	defer who.mu.Unlock()
	held, next := authorizationOf(who.header), authorizationOf(offered)
	refused := held == who.refused
	if who.header == nil || maySucceed(held, next, refused) {
		who.header, who.superseded = offered, false
		return
	}
	who.superseded = refused && !isAnonymous(next)
}

// authorizationOf returns the header in any spelling. It is empty only if it is missing.
func authorizationOf(h http.Header) string {
	for name, values := range h {
		if !strings.EqualFold(name, "Authorization") {
			continue
		}
		if len(values) == 0 || strings.TrimSpace(values[0]) == "" {
			return "Bearer"
		}
		return strings.TrimSpace(values[0])
	}
	return ""
}

// authorize adds the client's token to a request that has no credentials of its own.
func (c *Client) authorize(req *http.Request) {
	for name, values := range req.Header {
		if strings.EqualFold(name, "Authorization") {
			if len(values) == 0 || strings.TrimSpace(values[0]) == "" {
				req.Header[name] = []string{"Bearer"} // with an empty header, the client's certificate would count
			}
			return
		}
	}
	if c.cfg.Token != "" {
		req.Header.Set("Authorization", "Bearer "+c.cfg.Token)
	}
}
