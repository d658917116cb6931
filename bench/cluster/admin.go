package cluster

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockstep/bench/await"
	"lockstep/router/api"
	"lockstep/router/client"
)

const (
	// AdminTime is the timeout that a node is given for an administrative request. Such a request
	// may copy a group's data.
	AdminTime = 30 * time.Second
	// drainTime limits draining a node without moving its copies: a handover of each group that it
	// leads.
	drainTime = 30 * time.Second
	// HandoverTime limits a planned handover, which takes milliseconds.
	HandoverTime = 15 * time.Second
	// adminGrace is how much longer than its timeout a request waits, for the node's answer about it.
	adminGrace = 500 * time.Millisecond
	// maxAdminBytes is the largest answer that is read.
	maxAdminBytes = 16 << 20
	// sqlFormat is the first format with SQL that writes.
	sqlFormat = 8
)

// RefusedError is a definite refusal of an administrative request.
type RefusedError struct {
	what   string
	status int
	text   string
}

func (e *RefusedError) Error() string {
	return fmt.Sprintf("%s: %d %s: %s", e.what, e.status, http.StatusText(e.status), e.text)
}

// Request sends an administrative request to one node after another until one carries it out or
// refuses it. The requests are idempotent, so it is safe to send them again if no node answered.
// Unlike Client, it leaves a silent node after AdminTime, and a DELETE whose answer was lost succeeds.
func (c *Cluster) Request(ctx context.Context, method, path string, body any) (json.RawMessage, error) {
	doc, err := json.Marshal(body)
	if err != nil {
		return nil, fmt.Errorf("writing the request: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, StartTime)
	defer cancel()
	var last error
	for pause := await.PollEvery; ; pause = min(2*pause, time.Second) {
		for _, server := range c.Servers() {
			answer, err := c.RequestTo(ctx, server, method, path, doc)
			var refused *RefusedError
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
		if !await.Sleep(ctx, pause) {
			return nil, errors.Join(context.Cause(ctx), last)
		}
	}
}

// RequestTo sends the request to one node.
func (c *Cluster) RequestTo(ctx context.Context, server, method, path string, doc []byte) (json.RawMessage, error) {
	what := method + " " + path
	base, err := client.BaseURL(server)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, AdminTime+adminGrace)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, base+path, bytes.NewReader(doc))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", what, err)
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Request-Timeout", strconv.FormatFloat(AdminTime.Seconds(), 'f', -1, 64))
	resp, err := c.Do(req)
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
	return nil, &RefusedError{what, resp.StatusCode, string(bytes.TrimSpace(answer))}
}

// Version returns the version of the nodes; all of them if they differ.
func (c *Cluster) Version(ctx context.Context) (string, error) {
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

// WritesSQL reports whether the cluster's format has SQL that writes.
func (c *Cluster) WritesSQL(ctx context.Context) (bool, error) { return c.HasFormat(ctx, sqlFormat) }

// HasFormat reports whether the cluster has a format, or a later one.
func (c *Cluster) HasFormat(ctx context.Context, format uint32) (bool, error) {
	var f api.FormatStatus
	doc, err := c.client.Format(ctx)
	if err == nil {
		err = json.Unmarshal(doc, &f)
	}
	if err != nil && !unsupported(err) {
		return false, fmt.Errorf("reading the cluster's format: %w", err)
	}
	return f.Version >= format, nil
}

// PartitionsPath is the path for the copies of a group, or for the copy on one node.
func PartitionsPath(group string, node ...string) string {
	return strings.Join(append([]string{"/v1/groups", url.PathEscape(group), "partitions"}, node...), "/")
}

// NodePath is the path of a node, or of an action on it.
func NodePath(node string, action ...string) string {
	return strings.Join(append([]string{"/v1/nodes", url.PathEscape(node)}, action...), "/")
}

// Successor returns the copy after the primary, in the order of the status. It skips standbys.
func Successor(s *client.Status, group string) (string, error) {
	for _, g := range s.Groups {
		if g.Name != group {
			continue
		}
		voters := slices.DeleteFunc(slices.Clone(g.Partitions), func(p client.PartitionStatus) bool { return p.Kind == api.KindStandby })
		for i, p := range voters {
			if p.Node == g.Primary && len(voters) > 1 {
				return voters[(i+1)%len(voters)].Node, nil
			}
		}
	}
	return "", fmt.Errorf("the group %s has no copy to hand over to", group)
}

// MakePrimary requests a planned handover. It leaves no pin, which would move the primary back during a later
// measurement, and would stay on a cluster that outlasts the run.
func (c *Cluster) MakePrimary(ctx context.Context, node string) error {
	ctx, cancel := context.WithTimeout(ctx, HandoverTime)
	defer cancel()
	h, err := c.client.HandOver(ctx, c.Group, node)
	if unsupported(err) {
		return fmt.Errorf("fault handover: %w: the cluster does not support it: %w", ErrFault, err)
	}
	if err != nil {
		return fmt.Errorf("requesting a handover to %s: %w", node, err)
	}
	if h.Pinned == "" { // such as before format 10
		return nil
	}
	if _, err := c.client.ReleasePrimary(ctx, c.Group); err != nil {
		return fmt.Errorf("releasing the primary after a handover to %s: %w", node, err)
	}
	return nil
}

// Drain drains or undrains a node, and waits until that is done.
func (c *Cluster) Drain(ctx context.Context, node, verb string) (err error) {
	ctx, cancel := context.WithTimeout(ctx, drainTime)
	defer cancel()
	switch verb {
	case "drain":
		_, err = c.client.DrainNode(ctx, node, false, true)
	case "undrain":
		_, err = c.client.UndrainNode(ctx, node)
	default:
		return fmt.Errorf("verb %q: %w: there are drain and undrain", verb, ErrFault)
	}
	if unsupported(err) {
		return fmt.Errorf("fault drain: %w: the cluster does not support POST %s: %w", ErrFault, NodePath(node, verb), err)
	}
	if err != nil {
		return fmt.Errorf("requesting that %s is %sed: %w", node, verb, err)
	}
	return nil
}

// unsupported reports whether a node has refused a request that it doesn't know.
func unsupported(err error) bool {
	return client.HasCode(err, "not_found") || client.HasCode(err, "method_not_allowed") || client.HasCode(err, "not_implemented")
}

// Served returns how many requests of a route these nodes have answered with success since they started.
func (c *Cluster) Served(ctx context.Context, route string, servers ...string) (sum int64, err error) {
	series := fmt.Sprintf(`lockstep_http_requests_total{route=%q,status="2xx"}`, route)
	for _, server := range servers {
		text, err := c.RequestTo(ctx, server, http.MethodGet, "/metrics", nil)
		if err != nil {
			return 0, err
		}
		var count float64
		_, rest, found := strings.Cut(string(text), series)
		if !found {
			return 0, fmt.Errorf("the node %s has no route %s: use a newer version", server, route)
		}
		if _, err := fmt.Sscan(rest, &count); err != nil {
			return 0, fmt.Errorf("reading the metric %s of %s: %w", series, server, err)
		}
		sum += int64(count)
	}
	return sum, nil
}
