package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"lockstep/bench/await"
	"lockstep/router/client"
	"lockstep/txlog/cert"
)

// secure prepares TLS, with a new certificate authority or with the files for a running cluster.
func (c *Cluster) secure(cfg *Config) (err error) {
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

// openToAll turns authentication off. Nodes in network namespaces have turned it on, because their addresses aren't loopback.
func (c *Cluster) openToAll(ctx context.Context) error {
	first := c.nodes[0]
	err := await.Until(ctx, "authentication is off", func(ctx context.Context) error {
		var token string
		err := c.launcher.Do(func() (err error) { // only the launcher sees a small disk
			token, err = client.TokenOf("", filepath.Join(first.dir, "recovery.token"), os.Getenv)
			return err
		})
		if err = cmp.Or(c.Fault(), err); err != nil {
			return err
		}
		owner, err := client.New(client.Config{Servers: []string{first.HTTP}, Token: token, TLS: c.tls, DialPatience: -1})
		if err != nil {
			return err
		}
		defer owner.Close()
		_, err = owner.RequireCallers(ctx, false)
		return err
	})
	for _, n := range c.nodes {
		if err == nil {
			err = c.awaitOpen(ctx, n)
		}
	}
	return err
}

func (c *Cluster) awaitOpen(ctx context.Context, n *Node) error {
	one, err := c.ClientOf(n.HTTP)
	if err != nil {
		return err
	}
	defer one.Close()
	return await.Until(ctx, n.Name+" needs no token", func(ctx context.Context) error {
		_, err := one.Status(ctx)
		return cmp.Or(c.Fault(), err)
	})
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
	if c.client, err = c.NewClient(config); err != nil {
		return err
	}
	for {
		// The cluster rejects this until all nodes have announced that their version supports it.
		if _, err = c.client.RequireCallers(ctx, true); !client.HasCode(err, "unavailable") || !await.Sleep(ctx, await.PollEvery) {
			break
		}
	}
	if err != nil {
		return fmt.Errorf("turning authentication on: %w", err)
	}
	return nil
}
