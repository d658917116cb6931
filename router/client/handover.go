package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
)

// Handover is the result of a planned handover.
type Handover struct {
	Group   string  `json:"name"`
	Primary string  `json:"primary"`  // the current primary
	From    string  `json:"from"`     // the previous primary
	Changed bool    `json:"changed"`  // false: the node was already primary
	Pause   float64 `json:"pause_ms"` // how long transactions waited, in milliseconds
	Pinned  string  `json:"pinned"`   // the node that the primary is pinned to; empty: none

	// Raw is the document as it was received: the group's, with these members.
	Raw json.RawMessage `json:"-"`
}

// HandOver makes the copy on a node the group's primary and returns when that is done. No request
// fails because of it. The primary stays pinned to the node until ReleasePrimary.
func (c *Client) HandOver(ctx context.Context, group, node string) (*Handover, error) {
	body, err := Marshal(map[string]string{"node": node})
	if err != nil {
		return nil, fmt.Errorf("client: writing the wish: %w", err)
	}
	a, err := c.do(ctx, &call{
		method: http.MethodPost, path: groupPath(group, "primary"),
		body: body, contentType: typeJSON, write: true, long: true,
	})
	if err != nil {
		return nil, err
	}
	h := &Handover{Raw: a.body}
	return h, a.decode(h)
}

// ReleasePrimary ends the pin of a handover, so that spreading may move the primary. It returns the group's document.
func (c *Client) ReleasePrimary(ctx context.Context, group string) (json.RawMessage, error) {
	a, err := c.do(ctx, &call{method: http.MethodDelete, path: groupPath(group, "primary"), write: true})
	if err != nil {
		return nil, err
	}
	return a.body, nil
}
