package dev

import (
	"context"
	"errors"
	"os"
	"time"

	"lockstep/router/client"
)

// NewClient returns a client for nodes of dev, with the token that the environment names. The other
// variables of a connection don't apply, because dev chooses the address and serves no TLS.
func NewClient(servers ...string) (*client.Client, error) {
	token, err := client.TokenOf("", "", os.Getenv)
	if err != nil {
		return nil, err
	}
	return client.New(client.Config{Servers: servers, Token: token, UserAgent: "lockstep-dev"})
}

// ErrAllDown means that no node of the cluster runs.
var ErrAllDown = errors.New("no node is running; start them with lockstep dev restart NODE")

// Client returns a client for the nodes that run now. The port of another one may belong to anybody.
func (c *Cluster) Client() (*client.Client, error) {
	servers := c.running()
	if len(servers) == 0 {
		return nil, ErrAllDown
	}
	return NewClient(servers...)
}

// Address returns the address of a node, if possible of one that runs.
func (c *Cluster) Address() string { return append(c.running(), c.members[0].http)[0] }

func (c *Cluster) running() (addresses []string) {
	for _, m := range c.members {
		if p := c.current(m); p != nil && !p.Ended() {
			addresses = append(addresses, m.http)
		}
	}
	return addresses
}

// primaryLookupTimeout limits the lookup of the primary. Without an answer, the first node is used.
const primaryLookupTimeout = time.Second

// PrimaryOf returns the node that is the primary of the cluster's group.
func PrimaryOf(info Info) Node {
	first := info.Nodes[0]
	cl, err := NewClient(first.HTTP)
	if err != nil {
		return first
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(context.Background(), primaryLookupTimeout)
	defer cancel()
	s, err := cl.Status(ctx)
	if err != nil {
		return first
	}
	for _, g := range s.Groups {
		for _, n := range info.Nodes {
			if g.Name == info.Group && n.Name == g.Primary {
				return n
			}
		}
	}
	return first
}
