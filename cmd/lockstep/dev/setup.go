package dev

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"lockstep/router/client"
	"lockstep/txlog/sleep"
)

// createGroup fills a new cluster. Each step is idempotent, because an interrupted dev repeats all of them.
func (c *Cluster) createGroup(ctx context.Context) error {
	for _, m := range c.members {
		if err := c.waitAlive(ctx, m); err != nil {
			return err
		}
	}
	if err := c.waitListed(ctx); err != nil {
		return err
	}
	cl, err := client.New(client.Config{Servers: []string{c.members[0].http}, DialPatience: -1, UserAgent: "lockstep-dev"})
	if err != nil {
		return err
	}
	defer cl.Close()
	setup := c.o.Setup
	if setup == nil {
		setup = createOneGroup
	}
	if err := setup(ctx, cl, c.o); err != nil {
		return c.notInTime(ctx, cmp.Or(c.checkExited(nil), err))
	}
	if c.o.Sites == nil {
		return nil
	}
	return c.poll(ctx, c.members[0], "has not set up the standby site", func(ctx context.Context) error {
		_, err := cl.SetStandby(ctx, c.o.Sites[1], true)
		return err
	})
}

// createOneGroup creates the group on the first nodes and applies its schema.
func createOneGroup(ctx context.Context, cl *client.Client, o Options) error {
	if _, err := cl.CreateGroup(ctx, client.Group{Name: o.Group, Nodes: o.DataNodes()}); err != nil {
		return fmt.Errorf("creating the group %s: %w", o.Group, err)
	}
	if _, err := cl.PutSchema(ctx, o.Group, o.Schema, client.SchemaOptions{File: o.SchemaFile, RefuseDrops: true}); err != nil {
		return fmt.Errorf("applying the schema: %w", err)
	}
	return nil
}

// DataNodes returns the nodes that get the copies of a new group.
func (o *Options) DataNodes() (names []string) {
	for i := range o.Copies {
		names = append(names, nodeName(i))
	}
	return names
}

// DataNodes is Options.DataNodes with the values of the cluster's record.
func (c *Cluster) DataNodes() []string { return c.o.DataNodes() }

// waitAlive waits until a node answers at all.
func (c *Cluster) waitAlive(ctx context.Context, m *member) error {
	return c.poll(ctx, m, "does not answer", func(ctx context.Context) error {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+m.http+"/healthz", nil)
		if err != nil {
			return err
		}
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			return fmt.Errorf("/healthz answers %s", resp.Status)
		}
		return nil
	})
}

// waitListed waits until the first node knows all others, because a group can only use known nodes.
func (c *Cluster) waitListed(ctx context.Context) error {
	first := c.members[0]
	cl, err := client.New(client.Config{Servers: []string{first.http}})
	if err != nil {
		return err
	}
	defer cl.Close()
	return c.poll(ctx, first, "does not know all nodes", func(ctx context.Context) error {
		s, err := cl.Status(ctx)
		if err != nil {
			return err
		}
		for _, m := range c.members {
			if !slices.ContainsFunc(s.Nodes, func(n client.NodeStatus) bool { return n.Name == m.name }) {
				return fmt.Errorf("%s has not joined yet", m.name)
			}
		}
		return nil
	})
}

// probe is a query that needs the group's primary and works with any schema.
const probe = `{"steps": [{"let": {"x": "1"}}], "return": "x"}`

// waitReady waits until a node reports ready and a linearizable query through it succeeds. Then
// writes through it can commit.
func (c *Cluster) waitReady(ctx context.Context, m *member) error {
	began := time.Now()
	return c.poll(ctx, m, "is not ready", func(ctx context.Context) error {
		// If access control is on, the node's recovery token identifies us. It changes at each
		// start.
		token, err := os.ReadFile(filepath.Join(m.data, "recovery.token"))
		if err != nil {
			return err
		}
		cl, err := client.New(client.Config{Servers: []string{m.http}, Token: strings.TrimSpace(string(token))})
		if err != nil {
			return err
		}
		defer cl.Close()
		if c.up.Load() && m.site != "" && time.Since(began) > fencedTime && isFenced(ctx, cl) {
			return nil // it runs, and waits for other nodes or for an operator
		}
		if err := cl.Ready(ctx, m.http); err != nil {
			return err
		}
		_, err = cl.Query(ctx, c.o.Group, []byte(probe), client.ReadOptions{})
		if client.HasCode(err, "forbidden") {
			return nil // this token can't read rows, but an up-to-date replica decided that
		}
		return err
	})
}

func isFenced(ctx context.Context, cl *client.Client) bool {
	var s struct{ Fenced string }
	doc, err := cl.Sites(ctx)
	return err == nil && json.Unmarshal(doc, &s) == nil && s.Fenced != ""
}

// poll calls look until it succeeds, the node exits, or time runs out. failing describes the
// problem in the error.
func (c *Cluster) poll(ctx context.Context, m *member, failing string, look func(context.Context) error) error {
	last := errors.New("timed out")
	for {
		one, cancel := context.WithTimeout(ctx, requestTime)
		err := look(one)
		cancel()
		if err == nil {
			return nil
		}
		if ctx.Err() == nil {
			last = err
		}
		if err := c.checkExited(m); err != nil {
			return err
		}
		if !sleep.For(ctx, pollEvery) {
			return c.notInTime(ctx, fmt.Errorf("%s %s: %w; its log is %s", m.name, failing, last, m.log))
		}
	}
}

// checkExited returns an error if a required node has exited. During startup all nodes are
// required, and later only the awaited one.
func (c *Cluster) checkExited(waited *member) error {
	for _, m := range c.members {
		p := c.current(m)
		if p == nil || !p.Ended() || c.up.Load() && m != waited {
			continue
		}
		return fmt.Errorf("%s ended before the cluster was ready: %s; its log, %s, ends with\n%s", m.name, p.State, m.log, logTail(p))
	}
	return nil
}

// notInTime distinguishes an interruption from the error that it caused.
func (c *Cluster) notInTime(ctx context.Context, err error) error {
	if errors.Is(context.Cause(ctx), context.Canceled) {
		return context.Canceled
	}
	return err
}
