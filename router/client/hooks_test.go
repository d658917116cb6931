package client

import (
	"context"
	"net"
	"net/http"
	"net/url"
)

// SetProxy replaces the environment's proxy, which net/http reads only once and never uses for
// loopback.
func (c *Client) SetProxy(proxy *url.URL) {
	c.cfg.Transport.(*http.Transport).Proxy = http.ProxyURL(proxy)
}

// SetDial replaces only the way to connect, so that a test keeps the transport's other settings.
func (c *Client) SetDial(dial func(ctx context.Context, network, address string) (net.Conn, error)) {
	c.cfg.Transport.(*http.Transport).DialContext = dial
}

// MaySucceed lets the shared cases check the rule.
var MaySucceed = maySucceed
