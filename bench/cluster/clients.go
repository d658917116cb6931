package cluster

import (
	"crypto/tls"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"lockstep/router/client"
)

// Patience is how long a request may go without a definite answer before the run fails. It is
// longer than any recovery.
const Patience = 90 * time.Second

const userAgent = "lockstep-bench"

// Client returns the client for requests that are not measured.
func (c *Cluster) Client() *client.Client { return c.client }

// Use makes Servers, Client and all clients that are made later use only these nodes. No request of
// Client may be under way.
func (c *Cluster) Use(nodes ...*Node) error {
	var servers []string
	for _, n := range nodes {
		servers = append(servers, n.HTTP)
	}
	next, err := c.NewClient(client.Config{Servers: servers, UserAgent: userAgent, DialPatience: -1})
	if err != nil {
		return err
	}
	c.client.Close()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.client, c.servers = next, servers
	return nil
}

// NewClient is client.New for this cluster.
func (c *Cluster) NewClient(cfg client.Config) (*client.Client, error) {
	cfg.TLS, cfg.Token = c.tls, c.token
	return client.New(cfg)
}

// ClientOf returns a client that uses only one node.
func (c *Cluster) ClientOf(server string) (*client.Client, error) {
	return c.NewClient(client.Config{Servers: []string{server}, DialPatience: -1})
}

// Clients returns one client for each node. It uses other nodes only if that one doesn't answer.
func (c *Cluster) Clients() (all []*client.Client, err error) {
	servers := c.Servers()
	for i := range servers {
		one, err := c.NewClient(client.Config{Servers: slices.Concat(servers[i:], servers[:i]), Timeout: Patience, DialPatience: -1})
		if err != nil {
			CloseClients(all)
			return nil, err
		}
		all = append(all, one)
	}
	return all, nil
}

// CloseClients closes what Clients has returned.
func CloseClients(all []*client.Client) {
	for _, one := range all {
		one.Close()
	}
}

// Credentials returns what other HTTP clients need: the TLS settings, nil without encryption, and
// the value of the Authorization header, empty without authentication.
func (c *Cluster) Credentials() (config *tls.Config, authorization string) {
	if c.token != "" {
		authorization = bearer(c.token)
	}
	return c.tls, authorization
}

// Environment returns the variables with which a lockstep command reaches a cluster that bench started.
func (c *Cluster) Environment(servers ...string) []string {
	env := append(nodeEnvironment(os.Environ()), "LOCKSTEP_SERVER="+strings.Join(servers, ","))
	if c.authority != nil {
		env = append(env, "LOCKSTEP_CACERT="+c.certFile("ca"))
	}
	if c.token != "" {
		env = append(env, "LOCKSTEP_TOKEN="+c.token)
	}
	return env
}

func bearer(token string) string { return "Bearer " + token }

// Do sends a request with this client's token.
func (c *Cluster) Do(req *http.Request) (*http.Response, error) {
	if c.token != "" {
		req.Header.Set("Authorization", bearer(c.token))
	}
	return c.http.Do(req)
}
