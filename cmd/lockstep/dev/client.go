package dev

import (
	"context"
	"os"
	"time"

	"lockstep/router/client"
)

// NewClient returns a client for a node of dev, with the token that the environment names. The other
// variables of a connection don't apply, because dev chooses the address and serves no TLS.
func NewClient(server string) (*client.Client, error) {
	token, err := client.TokenOf("", "", os.Getenv)
	if err != nil {
		return nil, err
	}
	return client.New(client.Config{Servers: []string{server}, Token: token, UserAgent: "lockstep-dev"})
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
