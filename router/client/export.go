package client

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"lockstep/txlog/sleep"
)

// ExportOptions select what a recording of a group contains.
type ExportOptions struct {
	// From is "start" for the group's beginning or "now" for its current state. Empty means start
	// if the log is complete, else now.
	From string
	// Follow is how long the recording continues, such as 30s; empty: it ends at once.
	Follow string
}

// Export starts a recording of a group and returns its bytes, which the caller must close. It asks
// the servers in turn until one begins. If the recording breaks off later, it isn't repeated; its
// reader detects that it is incomplete. The context limits the whole recording and needs no
// deadline.
func (c *Client) Export(ctx context.Context, group string, o ExportOptions) (io.ReadCloser, error) {
	r := &call{method: http.MethodGet, path: groupPath(group, "export"), query: url.Values{}}
	setText(r.query, "from", o.From)
	setText(r.query, "follow", o.Follow)
	return c.begin(ctx, r)
}

// begin starts a long answer. It asks the servers in turn until one begins.
func (c *Client) begin(ctx context.Context, r *call) (io.ReadCloser, error) {
	resp, err := c.beginResponse(ctx, r)
	if err != nil {
		return nil, err
	}
	return resp.Body, nil
}

// beginResponse is begin for callers that need the headers.
func (c *Client) beginResponse(ctx context.Context, r *call) (*http.Response, error) {
	ctx = c.withCaller(ctx)
	var t tries
	for way := c.itineraryOf(r); t.attempts < exportRounds*len(c.servers); {
		n, running := way.at(t.attempts), ctx.Err() == nil
		if running { // otherwise this server gets no request, and is not to blame
			r.server = n
		}
		resp, err := c.openWithin(ctx, c.servers[n], r, c.headerPatience(ctx, r, &way, t.attempts))
		t.attempts++
		if err == nil {
			way.answered(n, resp.Header)
			return resp, nil
		}
		if !c.mayRepeat(ctx, &t, r, err) {
			return nil, t.settle(r, err)
		}
		if running {
			way.failed(ctx, n, err)
		}
		c.reportRetry(n, err)
		if t.attempts%len(c.servers) == 0 && !sleep.For(ctx, max(jitter(longestPause), t.wait)) {
			break
		}
	}
	return nil, t.failure(c, r)
}

// headerPatience returns how long an attempt waits for the headers of a long answer; 0: as long as ctx.
func (c *Client) headerPatience(ctx context.Context, r *call, way *itinerary, attempt int) time.Duration {
	switch {
	case !r.feed:
		return way.patience(r, attempt, time.Until(c.newTries(ctx).deadline))
	case !way.prefers(way.at(attempt)) || attempt+1 >= len(way.order):
		return r.patience // its headers may wait for a long search
	}
	return c.cfg.AttemptTimeout + feedHeartbeat
}

// openWithin is open, but gives up if the headers take longer than patience, unless that is 0.
func (c *Client) openWithin(ctx context.Context, server string, r *call, patience time.Duration) (*http.Response, error) {
	if patience == 0 {
		return c.open(ctx, server, r)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	silence := fmt.Errorf("the server sent nothing for %s: %w", patience.Round(time.Millisecond), context.DeadlineExceeded)
	timer := time.AfterFunc(patience, func() { cancel(silence) })
	resp, err := c.open(ctx, server, r)
	if late := !timer.Stop(); late && err == nil {
		_ = resp.Body.Close() // it is cancelled already
		err = fmt.Errorf("%s %s: %w", r.method, server+r.path, silence)
	}
	if err != nil {
		cancel(nil)
		return nil, err
	}
	resp.Body = releasingBody{resp.Body, cancel}
	return resp, nil
}

// releasingBody ends its request's context when it is closed.
type releasingBody struct {
	io.ReadCloser
	cancel context.CancelCauseFunc
}

func (b releasingBody) Close() error {
	defer b.cancel(nil)
	return b.ReadCloser.Close()
}

// open sends the request and returns a 2xx answer.
func (c *Client) open(ctx context.Context, server string, r *call) (*http.Response, error) {
	req, err := c.request(ctx, server, r)
	if err != nil {
		return nil, err
	}
	resp, err := c.send(req)
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w", r.method, server+r.path, err)
	}
	if resp.StatusCode/100 == 2 {
		return resp, nil
	}
	defer resp.Body.Close()
	_, err = c.readAnswer(server, req, resp)
	return nil, err
}
