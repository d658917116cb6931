package client

import (
	"context"
	"encoding/json"
	"maps"
	"net/url"
	"slices"
)

// setConsent says whether a change may do one kind of harm.
func setConsent(query url.Values, harm string, allow, refuse bool) {
	switch {
	case refuse:
		query.Set(harm, "refuse")
	case allow:
		query.Set(harm, "allow")
	}
}

// withConsent sends a change. A node that is not upgraded yet calls a consent malformed, and needs none.
// So the request is repeated without it. That is safe, because a newer node then refuses more, not less.
func (c *Client) withConsent(ctx context.Context, r *call) (json.RawMessage, error) {
	bare := *r
	bare.query = maps.Clone(r.query)
	for _, harm := range []string{"drops", "breaks"} {
		if slices.Contains(bare.query[harm], "allow") {
			bare.query.Del(harm)
		}
	}
	answer, err := c.doBody(ctx, r)
	if HasCode(err, "malformed") && len(bare.query) < len(r.query) {
		return c.doBody(ctx, &bare)
	}
	return answer, err
}
