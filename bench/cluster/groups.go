package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"lockstep/bench/await"
	"lockstep/engine/schema"
	"lockstep/router/client"
)

// pageRows is the number of rows read at a time, the most that a page can have.
const pageRows = 1000

// EnsureGroup creates a group if it doesn't exist, applies the schema if it has none, and waits
// until all nodes are ready for it.
func (c *Cluster) EnsureGroup(ctx context.Context, name, schema string) (made bool, err error) {
	_, err = c.client.Group(ctx, name)
	switch {
	case client.HasCode(err, "unknown_group"):
		group := c.groups
		group.Name, made = name, true
		if _, err := c.client.CreateGroup(ctx, group); err != nil {
			return false, fmt.Errorf("creating the group %s: %w", name, err)
		}
	case err != nil:
		return false, fmt.Errorf("reading the group %s: %w", name, err)
	}
	if err := c.applySchema(ctx, name, schema); err != nil {
		return made, err
	}
	return made, c.WaitGroupReady(ctx, name)
}

// copies returns the number of copies for a group that bench creates on a running cluster.
func (c *Cluster) copies(ctx context.Context) (int, error) {
	s, err := c.client.Status(ctx)
	if err != nil {
		return 0, fmt.Errorf("reading the cluster's status: %w", err)
	}
	return max(1, min(DefaultNodes, len(s.Nodes))), nil
}

// WithSteps returns a schema whose bodies have become steps, because earlier releases know only those.
// It leaves an invalid one to the node.
func WithSteps(text string) []byte {
	if doc, problems := schema.Parse([]byte(text)); problems == nil && strings.Contains(text, "body:") {
		return doc.AsWritten()
	}
	return []byte(text)
}

// applySchema applies a schema to the group if it has none. An existing schema belongs to the user,
// so it isn't changed.
func (c *Cluster) applySchema(ctx context.Context, group, schema string) error {
	_, err := c.client.Schema(ctx, group)
	if err == nil {
		return nil
	}
	if !client.HasCode(err, "not_found") {
		return fmt.Errorf("reading the schema of group %s: %w", group, err)
	}
	if _, err := c.client.PutSchema(ctx, group, WithSteps(schema), client.SchemaOptions{}); err != nil {
		return fmt.Errorf("applying the schema of group %s: %w", group, err)
	}
	return nil
}

// probe is a query that needs the group's primary but no table.
const probe = `{"steps": [{"let": {"x": "1"}}], "return": "x"}`

// WaitReady waits until every node reports that it is ready and answers a linearizable read. A
// write through any node then commits.
func (c *Cluster) WaitReady(ctx context.Context) error { return c.WaitGroupReady(ctx, c.Group) }

// WaitGroupReady is WaitReady for any group.
func (c *Cluster) WaitGroupReady(ctx context.Context, group string) error {
	for _, server := range c.Servers() {
		one, err := c.ClientOf(server)
		if err != nil {
			return err
		}
		err = await.Until(ctx, server+" is ready", func(ctx context.Context) error {
			if err := c.Fault(); err != nil {
				return err
			}
			if err := one.Ready(ctx, server); err != nil {
				return err
			}
			_, err := one.Query(ctx, group, []byte(probe), client.ReadOptions{})
			return err
		})
		one.Close()
		if err != nil {
			return err
		}
	}
	return nil
}

// Primary returns the name of the group's primary. It asks all nodes in turn until one knows it.
func (c *Cluster) Primary(ctx context.Context) (name string, err error) {
	primary, err := c.primaryOf(ctx, c.Group)
	return primary.Name, err
}

// PrimaryServer returns the index in Servers of a group's primary.
func (c *Cluster) PrimaryServer(ctx context.Context, group string) (int, error) {
	primary, err := c.primaryOf(ctx, group)
	if err != nil {
		return 0, err
	}
	i := slices.IndexFunc(c.Servers(), func(server string) bool {
		return server == primary.HTTP || strings.HasSuffix(server, "//"+primary.HTTP)
	})
	if i < 0 {
		return 0, fmt.Errorf("the primary of %s is %s: add its address %s to the servers", group, primary.Name, primary.HTTP)
	}
	return i, nil
}

func (c *Cluster) primaryOf(ctx context.Context, group string) (primary client.NodeStatus, err error) {
	err = await.Until(ctx, "the group has a primary", func(ctx context.Context) error {
		s, err := c.client.Status(ctx)
		if err != nil {
			return err
		}
		for _, g := range s.Groups {
			if g.Name == group && g.Primary != "" {
				primary.Name = g.Primary
				if i := slices.IndexFunc(s.Nodes, func(n client.NodeStatus) bool { return n.Name == g.Primary }); i >= 0 {
					primary = s.Nodes[i]
				}
				return nil
			}
		}
		return fmt.Errorf("no node knows a primary of %s", group)
	})
	return primary, err
}

// PrimaryNode returns the process of the group's primary.
func (c *Cluster) PrimaryNode(ctx context.Context) (*Node, error) {
	name, err := c.Primary(ctx)
	if err != nil {
		return nil, err
	}
	return c.Node(name)
}

// EachRawRow reads a whole table page by page. It returns the revisions of the first and the last
// page, which are equal if nothing was written meanwhile.
func EachRawRow(ctx context.Context, c *Cluster, group, table string, row func(json.RawMessage) error) (first, last uint64, err error) {
	for after := ""; ; {
		page, err := c.Client().Rows(ctx, group, table, client.PageOptions{Limit: pageRows, After: after})
		if err != nil {
			return 0, 0, fmt.Errorf("reading the table %s: %w", table, err)
		}
		if first == 0 {
			first = page.Revision
		}
		last = page.Revision
		for _, raw := range page.Rows {
			if err := row(raw); err != nil {
				return 0, 0, fmt.Errorf("reading the table %s: %w: %.300s", table, err, raw)
			}
		}
		if page.Next == "" {
			return first, last, nil
		}
		after = page.Next
	}
}

// EachRow reads a table's rows as values of a type.
func EachRow[T any](ctx context.Context, c *Cluster, group, table string, row func(T)) error {
	_, _, err := EachRawRow(ctx, c, group, table, func(raw json.RawMessage) error {
		var one T
		if err := client.Unmarshal(raw, &one); err != nil {
			return err
		}
		row(one)
		return nil
	})
	return err
}
