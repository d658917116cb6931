package client

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
)

func sitePath(site, action string) string { return "/v1/sites/" + url.PathEscape(site) + "/" + action }

// Sites returns the server's description of the active site, its standby, and how far that is behind.
func (c *Client) Sites(ctx context.Context) (json.RawMessage, error) {
	return c.administer(ctx, http.MethodGet, "/v1/sites", nil, nil)
}

// SetStandby makes a site the standby. With wait it returns when that has a copy of every group.
func (c *Client) SetStandby(ctx context.Context, site string, wait bool) (json.RawMessage, error) {
	return c.administer(ctx, http.MethodPut, sitePath(site, "standby"), waiting(wait), nil)
}

// EndStandby stops treating a site as the standby. Its copies stay, without votes.
func (c *Client) EndStandby(ctx context.Context, site string) (json.RawMessage, error) {
	return c.administer(ctx, http.MethodDelete, sitePath(site, "standby"), nil, nil)
}

// SwitchSite makes the standby the active site, without losing anything. With wait it returns when
// the new standby has caught up.
func (c *Client) SwitchSite(ctx context.Context, site string, wait bool) (json.RawMessage, error) {
	return c.administer(ctx, http.MethodPost, sitePath(site, "switch"), waiting(wait), nil)
}

// FailoverPlan returns what a site would keep if it took over from a lost one. It changes nothing.
func (c *Client) FailoverPlan(ctx context.Context, site string) (json.RawMessage, error) {
	return c.administer(ctx, http.MethodGet, sitePath(site, "failover"), nil, nil)
}

// Failover executes the plan with that token. by is the name of the person who decided. Without
// resume, timers and push consumers are paused. It can be called again to continue waiting.
func (c *Client) Failover(ctx context.Context, site, token, by string, resume bool) (json.RawMessage, error) {
	return c.FailoverWith(ctx, site, token, RecoverOptions{By: by, Resume: resume})
}

// FailoverWith is Failover with further choices.
func (c *Client) FailoverWith(ctx context.Context, site, token string, o RecoverOptions) (json.RawMessage, error) {
	return c.administer(ctx, http.MethodPost, sitePath(site, "failover"), nil, recoveryOrder{token, o})
}

// OverrideFence lets a site serve that has started while the other one doesn't answer.
func (c *Client) OverrideFence(ctx context.Context, site string) (json.RawMessage, error) {
	return c.administer(ctx, http.MethodPost, sitePath(site, "override"), nil, nil)
}
