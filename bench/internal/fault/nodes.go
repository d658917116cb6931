package fault

import (
	"context"

	"lockstep/bench/cluster"
	"lockstep/bench/internal/harness"
)

// OfNodes is a fault of nodes that lasts until heal is called. heal doesn't wait until they are ready.
type OfNodes func(c *cluster.Cluster, nodes ...*cluster.Node) (heal func() error, err error)

// Kill ends nodes like kill -9.
func Kill(c *cluster.Cluster, nodes ...*cluster.Node) (heal func() error, err error) {
	c.Kill(nodes...)
	return func() error { return Start(c, nodes...) }, nil
}

// Pause stops the nodes' processes. A node that has ended is left to Cluster.Fault.
func Pause(_ *cluster.Cluster, nodes ...*cluster.Node) (heal func() error, err error) {
	for _, n := range nodes {
		n.Pause()
	}
	return func() error {
		for _, n := range nodes {
			n.Resume()
		}
		return nil
	}, nil
}

// FillDisk fills the nodes' small disks. They may end because of that, also after heal, until the
// caller has called Cluster.Revive.
func FillDisk(c *cluster.Cluster, nodes ...*cluster.Node) (heal func() error, err error) {
	for _, n := range nodes {
		n.MayEnd(true)
	}
	return func() error { return each(nodes, c.FreeDisk) }, each(nodes, c.FillDisk)
}

// KillPrimary kills the node of the group's primary, and returns it.
func KillPrimary(ctx context.Context, c *cluster.Cluster) (*cluster.Node, error) {
	n, err := c.PrimaryNode(ctx)
	if err == nil {
		c.Kill(n)
	}
	return n, err
}

// Crash kills nodes, and starts them again at once.
func Crash(c *cluster.Cluster, nodes ...*cluster.Node) error {
	c.Kill(nodes...)
	return Start(c, nodes...)
}

// Restart stops a node regularly and starts it again, like an upgrade.
func Restart(c *cluster.Cluster, n *cluster.Node) error {
	n.Stop()
	return c.Start(n)
}

// Start starts those of the nodes that don't run.
func Start(c *cluster.Cluster, nodes ...*cluster.Node) error { return each(nodes, c.Start) }

// Recover starts all nodes that don't run, and waits until the cluster is ready.
func Recover(ctx context.Context, c *cluster.Cluster) error {
	if err := Start(c, c.Nodes()...); err != nil {
		return err
	}
	return harness.AwaitReady(ctx, c)
}

func each(nodes []*cluster.Node, do func(*cluster.Node) error) error {
	for _, n := range nodes {
		if err := do(n); err != nil {
			return err
		}
	}
	return nil
}
