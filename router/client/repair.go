package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
)

// MissingParts lists the parts of committed transactions that a group has lost in a recovery.
func (c *Client) MissingParts(ctx context.Context, group string) (json.RawMessage, error) {
	return c.administer(ctx, http.MethodGet, groupPath(group, "repair"), nil, nil)
}

// Repair applies or discards the missing part with that revision. If that has happened already, the
// error has the code not_found.
func (c *Client) Repair(ctx context.Context, group string, revision uint64, discard bool) (json.RawMessage, error) {
	return c.doBody(ctx, &call{
		method: http.MethodPost, path: groupPath(group, "repair"),
		body: fmt.Appendf(nil, `{"revision":%d,"discard":%t}`, revision, discard), contentType: typeJSON, write: true,
	})
}

// RepairAgain applies a missing part that Repair has refused with the code in_doubt, because the group has
// executed another part with its id.
func (c *Client) RepairAgain(ctx context.Context, group string, revision uint64) (json.RawMessage, error) {
	return c.doBody(ctx, &call{
		method: http.MethodPost, path: groupPath(group, "repair"),
		body: fmt.Appendf(nil, `{"revision":%d,"again":true}`, revision), contentType: typeJSON, write: true,
	})
}
