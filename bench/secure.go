package bench

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"time"

	"lockstep/router/client"
	"lockstep/txlog/cert"
)

// secure prepares TLS, with a new certificate authority or with the files for a running cluster.
func (c *Cluster) secure(cfg *ClusterConfig) (err error) {
	files := cfg.Trust
	if len(cfg.Servers) == 0 && cfg.TLS {
		var pair cert.Pair
		if c.authority, pair, err = cert.NewAuthority("lockstep-bench", time.Now(), cert.Lasts); err != nil {
			return err
		}
		files = cert.Files{CA: c.certFile("ca")}
		if err := pair.Write(files.CA, c.keyFile("ca"), false); err != nil {
			return err
		}
	}
	if files == (cert.Files{}) {
		return nil
	}
	if c.tls, err = cert.ForClient(files); err != nil {
		return err
	}
	c.http.Transport = &http.Transport{TLSClientConfig: c.tls}
	for i, server := range c.servers {
		c.servers[i] = c.scheme(server)
	}
	return nil
}

// scheme adds the scheme to an address.
func (c *Cluster) scheme(address string) string {
	if c.tls == nil || strings.Contains(address, "://") {
		return address
	}
	return "https://" + address
}

func (c *Cluster) certFile(name string) string { return filepath.Join(c.dir, name+".crt") }
func (c *Cluster) keyFile(name string) string  { return filepath.Join(c.dir, name+".key") }

// certify creates a node's certificate and returns the flags for it.
func (c *Cluster) certify(name, address string) ([]string, error) {
	if c.authority == nil {
		return nil, nil
	}
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, fmt.Errorf("the address of %s: %w", name, err)
	}
	pair, err := c.authority.Node(name, []string{host}, cert.Lasts)
	if err == nil {
		err = pair.Write(c.certFile(name), c.keyFile(name), false)
	}
	return []string{"--cacert", c.certFile("ca"), "--cert", c.certFile(name), "--key", c.keyFile(name)}, err
}

// newClient is client.New for this cluster.
func (c *Cluster) newClient(cfg client.Config) (*client.Client, error) {
	cfg.TLS, cfg.Token = c.tls, c.token
	return client.New(cfg)
}

// clientOf returns a client that uses only one node.
func (c *Cluster) clientOf(server string) (*client.Client, error) {
	return c.newClient(client.Config{Servers: []string{server}, DialPatience: -1})
}

// credentials returns what other HTTP clients need: the TLS settings, nil without encryption, and
// the value of the Authorization header, empty without authentication.
func (c *Cluster) credentials() (config *tls.Config, authorization string) {
	if c.token != "" {
		authorization = bearer(c.token)
	}
	return c.tls, authorization
}

func bearer(token string) string { return "Bearer " + token }

// do sends a request with this client's token.
func (c *Cluster) do(req *http.Request) (*http.Response, error) {
	if c.token != "" {
		req.Header.Set("Authorization", bearer(c.token))
	}
	return c.http.Do(req)
}

// requireCallers creates an admin's token, which this client then uses, and turns authentication
// on.
func (c *Cluster) requireCallers(ctx context.Context, config client.Config) error {
	raw, err := c.client.AddCaller(ctx, client.NewCaller{Name: "bench", Roles: []string{"admin"}})
	if err != nil {
		return fmt.Errorf("creating a token: %w", err)
	}
	var made struct{ Token string }
	if err := json.Unmarshal(raw, &made); err != nil || made.Token == "" {
		return fmt.Errorf("creating a token: the answer contains none (%w)", err)
	}
	c.token = made.Token
	c.client.Close()
	if c.client, err = c.newClient(config); err != nil {
		return err
	}
	for {
		// The cluster rejects this until all nodes have announced that their version supports it.
		if _, err = c.client.RequireCallers(ctx, true); !client.HasCode(err, "unavailable") || !rest(ctx, pollEvery) {
			break
		}
	}
	if err != nil {
		return fmt.Errorf("turning authentication on: %w", err)
	}
	return nil
}

// connect prepares connections to all nodes for a group.
func connect(c *Cluster, group string, connections int) (*servers, error) {
	s, err := newServers(c.Servers(), group, connections)
	if err != nil {
		return nil, err
	}
	config, authorization := c.credentials()
	s.authorization = authorization
	for i := range s.hosts {
		s.hosts[i].TLSConfig, s.lines[i].TLSConfig = config, config
	}
	return s, nil
}
