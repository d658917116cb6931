package bench

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockstep/router/client"
)

const (
	// adminGrace is how much longer than its timeout a request waits, for the node's answer about it.
	adminGrace = 500 * time.Millisecond
	// maxAdminBytes is the largest answer that is read.
	maxAdminBytes = 16 << 20
)

// refusedError is a definite refusal of an administrative request.
type refusedError struct {
	what   string
	status int
	text   string
}

func (e *refusedError) Error() string {
	return fmt.Sprintf("%s: %d %s: %s", e.what, e.status, http.StatusText(e.status), e.text)
}

// request sends an administrative request to one node after another until one carries it out or
// refuses it. The requests are idempotent, so it is safe to send them again if no node answered.
func (c *Cluster) request(ctx context.Context, method, path string, body any) (json.RawMessage, error) {
	doc, err := json.Marshal(body)
	if err != nil {
		return nil, fmt.Errorf("writing the request: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, startTime)
	defer cancel()
	var last error
	for pause := pollEvery; ; pause = min(2*pause, time.Second) {
		for _, server := range c.Servers() {
			answer, err := c.requestOf(ctx, server, method, path, doc)
			var refused *refusedError
			switch {
			case err == nil:
				return answer, nil
			case !errors.As(err, &refused):
			case method == http.MethodDelete && refused.status == http.StatusNotFound && last != nil:
				return nil, nil // an earlier attempt without an answer was carried out
			default:
				return nil, err
			}
			last = err
		}
		if !rest(ctx, pause) {
			return nil, errors.Join(context.Cause(ctx), last)
		}
	}
}

// requestOf sends the request to one node.
func (c *Cluster) requestOf(ctx context.Context, server, method, path string, doc []byte) (json.RawMessage, error) {
	what := method + " " + path
	base, err := client.BaseURL(server)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, adminTime+adminGrace)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, base+path, bytes.NewReader(doc))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", what, err)
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Request-Timeout", strconv.FormatFloat(adminTime.Seconds(), 'f', -1, 64))
	resp, err := c.do(req)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", what, err)
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(io.LimitReader(resp.Body, maxAdminBytes))
	switch {
	case err != nil:
		return nil, fmt.Errorf("%s: %w", what, err)
	case resp.StatusCode < 300:
		return answer, nil
	case resp.StatusCode == http.StatusTooManyRequests, resp.StatusCode == http.StatusServiceUnavailable, resp.StatusCode == http.StatusGatewayTimeout:
		return nil, fmt.Errorf("%s at %s: %s: %s", what, server, resp.Status, bytes.TrimSpace(answer))
	}
	return nil, &refusedError{what, resp.StatusCode, string(bytes.TrimSpace(answer))}
}

// version returns the version of the nodes; all of them if they differ.
func (c *Cluster) version(ctx context.Context) (string, error) {
	s, err := c.client.Status(ctx)
	if err != nil {
		return "", fmt.Errorf("reading the cluster's status: %w", err)
	}
	var all []string
	for _, n := range s.Nodes {
		if !slices.Contains(all, n.Version) {
			all = append(all, n.Version)
		}
	}
	return strings.Join(all, ", "), nil
}
