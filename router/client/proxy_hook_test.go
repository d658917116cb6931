package client

import (
	"net/http"
	"net/url"
)

// SetProxy replaces the environment's proxy, which net/http reads only once and never uses for
// loopback.
func (c *Client) SetProxy(proxy *url.URL) {
	c.cfg.Transport.(*http.Transport).Proxy = http.ProxyURL(proxy)
}
