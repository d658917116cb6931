package client

import (
	"context"
	"encoding/json"
	"net/http"
)

// RevokeCertificates gives a revocation list in PEM to all nodes. The answer says which have confirmed it.
// The others get it from those when they return.
func (c *Client) RevokeCertificates(ctx context.Context, list string) (json.RawMessage, error) {
	return c.administer(ctx, http.MethodPost, "/v1/revocations", nil, map[string]string{"list": list})
}
