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

	// Raw is the document as it was received: the group's, with these members.
	Raw json.RawMessage `json:"-"`
}

// HandOver makes the copy on a node the group's primary and returns when that is done. No request
// fails because of it. If the node is already primary, nothing changes.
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
