package harness

import (
	"context"
	"fmt"
	"time"

	"lockstep/bench/await"
	"lockstep/bench/cluster"
	"lockstep/router/client"
)

// Await is await.Until with a time limit.
func Await(ctx context.Context, limit time.Duration, goal string, look func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return await.Until(ctx, goal, look)
}

// AwaitReady gives all nodes cluster.StartTime to become ready.
func AwaitReady(ctx context.Context, c *cluster.Cluster) error {
	ctx, cancel := context.WithTimeout(ctx, cluster.StartTime)
	defer cancel()
	return c.WaitReady(ctx)
}

// AwaitGroup waits until look accepts the status of the run's group.
func AwaitGroup(ctx context.Context, c *cluster.Cluster, limit time.Duration, goal string, look func(client.GroupStatus) error) error {
	return Await(ctx, limit, goal, func(ctx context.Context) error {
		g, err := Group(ctx, c, c.Group)
		if err != nil {
			return err
		}
		return look(g)
	})
}

// AwaitFailover waits until the run's group has another primary than old, and returns it.
func AwaitFailover(ctx context.Context, c *cluster.Cluster, limit time.Duration, old string) (next string, err error) {
	err = AwaitGroup(ctx, c, limit, "the group has another primary", func(g client.GroupStatus) error {
		if next = g.Primary; next == "" || next == old {
			return fmt.Errorf("its primary is %q", next)
		}
		return nil
	})
	return next, err
}

// Group returns the status of a group.
func Group(ctx context.Context, c *cluster.Cluster, name string) (client.GroupStatus, error) {
	s, err := c.Client().Status(ctx)
	if err != nil {
		return client.GroupStatus{}, fmt.Errorf("reading the cluster's status: %w", err)
	}
	for _, g := range s.Groups {
		if g.Name == name {
			return g, nil
		}
	}
	return client.GroupStatus{}, fmt.Errorf("the status contains no group %s", name)
}

// Succession returns the primary of the run's group, and the copy that it can hand over to.
func Succession(ctx context.Context, c *cluster.Cluster) (primary, next string, err error) {
	g, err := Group(ctx, c, c.Group)
	if err != nil {
		return "", "", err
	}
	next, err = cluster.Successor(&client.Status{Groups: []client.GroupStatus{g}}, c.Group)
	return g.Primary, next, err
}
