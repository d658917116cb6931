package client

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"strconv"
)

// SalvageOptions are the options of Salvage. All may be zero.
type SalvageOptions struct {
	Failover uint64 // the failover's number; needed if several have set data of the group aside
	As       string // the name of a paused fork to create
	By       string // who asks for the fork, for the record
	After    uint64 // the member "next" of the previous page
	Limit    uint64 // the most transactions in the page
	ID       string // the data's id, as SetAside lists it; needed if the group has several
	// OverrulePolicy is as in RestoreOptions, for the fork.
	OverrulePolicy bool
}

func (o SalvageOptions) query() url.Values {
	query := url.Values{}
	setNumber(query, "failover", o.Failover)
	setNumber(query, "after", o.After)
	setNumber(query, "limit", o.Limit)
	setFlag(query, "overrule_policy", o.OverrulePolicy && o.As != "")
	if o.ID != "" {
		query.Set("id", o.ID)
	}
	return query
}

func salvagePath(group string) string { return "/v1/salvage/" + url.PathEscape(group) }

// SetAside lists the data that nodes have set aside after a failover, a recovery or a divergence.
func (c *Client) SetAside(ctx context.Context) (json.RawMessage, error) {
	return c.administer(ctx, http.MethodGet, "/v1/salvage", nil, nil)
}

// Salvage returns a page of the transactions that only a group's set-aside data has. With o.As it
// first opens that data as a paused fork. It can be called again to continue waiting.
func (c *Client) Salvage(ctx context.Context, group string, o SalvageOptions) (json.RawMessage, error) {
	method, query := http.MethodGet, o.query()
	if o.As != "" {
		method, query["as"], query["by"] = http.MethodPost, []string{o.As}, []string{o.By}
	}
	return c.administer(ctx, method, salvagePath(group), query, nil)
}

// DiscardSetAside deletes a group's set-aside data on all nodes that answer. failover may be 0, as in
// SalvageOptions. If through is not nil, nothing is deleted if a copy has a later revision.
func (c *Client) DiscardSetAside(ctx context.Context, group string, failover uint64, through *uint64) (json.RawMessage, error) {
	return c.DiscardChosen(ctx, group, SalvageOptions{Failover: failover}, through)
}

// DiscardChosen is DiscardSetAside for the data that o.ID or o.Failover chooses. The other options must be zero.
func (c *Client) DiscardChosen(ctx context.Context, group string, o SalvageOptions, through *uint64) (json.RawMessage, error) {
	query := o.query()
	if through != nil {
		query.Set("through", strconv.FormatUint(*through, 10))
	}
	return c.administer(ctx, http.MethodDelete, salvagePath(group), query, nil)
}
