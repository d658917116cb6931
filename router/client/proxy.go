package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
)

// opProxyConnect is net/http's name for connecting to a proxy, in a *net.OpError.
const opProxyConnect = "proxyconnect"

// through names a request's proxy for the end of a message. It is empty if there is none. It leaves
// out the user too, which may be a token.
func (c *Client) through(req *http.Request) string {
	transport, ok := c.cfg.Transport.(*http.Transport)
	if !ok || transport.Proxy == nil {
		return ""
	}
	proxy, err := transport.Proxy(req)
	if err != nil || proxy == nil { // the request has failed with the same error
		return ""
	}
	return fmt.Sprintf(" (through the proxy %s://%s; NO_PROXY lists the servers to reach directly)", proxy.Scheme, proxy.Host)
}

// withProxy adds the request's proxy to an error, once. Otherwise people look for the fault at the
// node.
func (c *Client) withProxy(req *http.Request, err error) error {
	if through := c.through(req); through != "" && !errors.As(err, new(*proxiedError)) {
		return &proxiedError{err, through}
	}
	return err
}

type proxiedError struct {
	err     error
	through string
}

func (e *proxiedError) Error() string { return fmt.Sprintf("%v%s", e.err, e.through) }
func (e *proxiedError) Unwrap() error { return e.err }

// checkTunnel reports a refused tunnel as a failure to connect, because no request was sent.
// net/http's own error has only the text of the status.
func checkTunnel(_ context.Context, _ *url.URL, _ *http.Request, resp *http.Response) error {
	if resp.StatusCode == http.StatusOK {
		return nil
	}
	return &net.OpError{Op: opProxyConnect, Net: "tcp", Err: fmt.Errorf("the proxy answered %s", excerpt([]byte(resp.Status)))}
}

// namedBody is the body of a response. Its errors name the proxy.
type namedBody struct {
	io.ReadCloser
	client  *Client
	request *http.Request
}

func (b *namedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err != nil && err != io.EOF {
		err = b.client.withProxy(b.request, ownError(b.request.Context(), err))
	}
	return n, err
}
