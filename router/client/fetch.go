package client

import (
	"context"
	"fmt"
	"io"
	"net/http"
)

// Fetch reads a path such as /metrics from one server, once. No other server can answer it.
func (c *Client) Fetch(ctx context.Context, server, path string) ([]byte, error) {
	base, err := c.base(server)
	if err == nil && c.cfg.MayFetch != nil {
		err = c.cfg.MayFetch(base)
	}
	if err != nil {
		return nil, err
	}
	resp, err := c.open(ctx, base, &call{method: http.MethodGet, path: path})
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, maxAnswerBytes+1))
	if err != nil {
		return nil, fmt.Errorf("GET %s: reading the answer: %w", base+path, err)
	}
	if len(text) > maxAnswerBytes {
		return nil, fmt.Errorf("GET %s: the answer is larger than %d bytes", base+path, maxAnswerBytes)
	}
	return text, nil
}
