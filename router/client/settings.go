package client

import (
	"context"
	"encoding/json"
	"net/http"
)

// GroupSettings returns all settings of a group, including defaults, as a JSON object.
func (c *Client) GroupSettings(ctx context.Context, group string) (json.RawMessage, error) {
	return c.administer(ctx, http.MethodGet, groupPath(group, "settings"), nil, nil)
}

// PutGroupSettings changes the settings in a JSON object and keeps the others. Null resets a
// setting to its default. It returns all settings.
func (c *Client) PutGroupSettings(ctx context.Context, group string, change json.RawMessage) (json.RawMessage, error) {
	return c.doBody(ctx, &call{
		method: http.MethodPut, path: groupPath(group, "settings"), body: change, contentType: typeJSON, write: true,
	})
}
