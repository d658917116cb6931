package client

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"strconv"
)

// Erase begins to remove from all nodes' disks what a group has deleted so far. It answers like Erasure.
func (c *Client) Erase(ctx context.Context, group string) (json.RawMessage, error) {
	return c.doBody(ctx, &call{method: http.MethodPost, path: groupPath(group, "erasure")})
}

// Erasure returns the status of the first erasure that covers a revision, as the JSON of GET /v1/groups/{group}/erasure.
// For 0, it describes the latest one.
func (c *Client) Erasure(ctx context.Context, group string, revision uint64) (json.RawMessage, error) {
	query := url.Values{}
	if revision > 0 {
		query.Set("revision", strconv.FormatUint(revision, 10))
	}
	return c.doBody(ctx, &call{method: http.MethodGet, path: groupPath(group, "erasure"), query: query, long: true})
}
