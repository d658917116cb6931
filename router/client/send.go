package client

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// newRequest returns an attempt of r, with the headers that all requests have.
func (c *Client) newRequest(ctx context.Context, r *call, target string, body io.Reader) (*http.Request, error) {
	req, err := http.NewRequestWithContext(c.withoutCaller(ctx), r.method, target, body)
	if err != nil {
		return nil, fmt.Errorf("client: making the request for %s: %w", target, err)
	}
	added := r.added
	if added == nil {
		added = c.addedHeaders(ctx)
	}
	if added != nil {
		req.Header = added
		r.authorization = authorizationOf(added)
	}
	req.Header.Set("User-Agent", c.cfg.UserAgent)
	if c.cfg.Compression != "" {
		req.Header.Set("Accept-Encoding", c.cfg.Compression)
	}
	if r.method == http.MethodGet {
		req.Header.Set(headerEnd, "true")
	} else {
		req.Header.Set("Lockstep-Clock", strconv.FormatInt(time.Now().Unix(), 10)) // for the age of ids
	}
	if isRestoring(ctx) {
		req.Header.Set("Lockstep-Restores", "true")
	}
	c.authorize(req)
	return req, nil
}

// addPreference joins all preferences in one line, because earlier nodes read only the first.
func addPreference(h http.Header, preference string) {
	all := slices.Concat(h.Values("Prefer"), []string{preference})
	h.Set("Prefer", strings.Join(all, ", "))
}

// send sends a request once. The body of the response is decompressed. All errors name the proxy,
// including those of reading the body.
func (c *Client) send(req *http.Request) (*http.Response, error) {
	resp, err := c.http.Do(req)
	if err != nil {
		return nil, c.withProxy(req, explained(ownError(req.Context(), unwrapURL(err))))
	}
	body := c.compressor.decompress(resp)
	if resp.Header.Get(headerEnd) != "" {
		body = demandEnd(body)
	}
	resp.Body = &namedBody{body, c, req}
	return resp, nil
}

// unwrapURL removes net/http's "Post \"url\":", because our errors already have that.
func unwrapURL(err error) error {
	if u, ok := errors.AsType[*url.Error](err); ok {
		return u.Err
	}
	return err
}

// readAnswer reads a whole answer. It returns a *Problem unless the status is 2xx.
func (c *Client) readAnswer(server string, req *http.Request, resp *http.Response) ([]byte, error) {
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxAnswerBytes+1))
	switch {
	case err != nil:
		return nil, fmt.Errorf("%s %s: reading the answer: %w", req.Method, server+req.URL.EscapedPath(), err)
	case len(body) > maxAnswerBytes:
		return nil, &Problem{Status: resp.StatusCode, Code: "too_large", Outcome: Unknown, Server: server,
			Detail: fmt.Sprintf("the answer is larger than %d bytes: ask for less at once", maxAnswerBytes)}
	case resp.StatusCode/100 != 2:
		p := problemOf(server, resp.StatusCode, resp.Header, body)
		if p.Raw == nil { // no node wrote it, so the proxy may have
			p.Detail += c.through(req)
		}
		return nil, p
	}
	return body, nil
}

// readLine reads a line of a feed, with its line break. A line has the same limit as an answer.
func readLine(lines *bufio.Reader) (line []byte, err error) {
	for {
		part, err := lines.ReadSlice('\n')
		if line = append(line, part...); len(line) > maxAnswerBytes {
			return nil, &Problem{Code: "too_large", Outcome: NotApplied,
				Detail: fmt.Sprintf("a line of the answer is larger than %d bytes: ask for less at once", maxAnswerBytes)}
		}
		if err != bufio.ErrBufferFull {
			return line, err
		}
	}
}

// reportRetry tells Config.OnRetry that an attempt at a server has failed.
func (c *Client) reportRetry(server int, err error) {
	if c.cfg.OnRetry != nil {
		c.cfg.OnRetry(c.servers[server], err)
	}
}
