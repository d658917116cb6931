package bench

import (
	"context"
	"fmt"
	"time"
)

// fillPrimary fills the disk of the primary's node. heal frees the space and restarts the node if
// it has stopped.
func fillPrimary(ctx context.Context, c *Cluster) (b injectedFault, err error) {
	n, err := c.primaryNode(ctx)
	if err != nil {
		return b, err
	}
	n.mayEnd(true)
	b = injectedFault{at: time.Now(), victim: n.Name, heal: func(ctx context.Context) error { return makeRoom(ctx, c, n) }}
	return b, c.fillDisk(n)
}

// awaitFullDisk waits until a node stops because its disk is full, or until nothing commits any
// more: for a while, the log can write to space that it has already allocated. Gaps long before the
// stop don't count. One shortly before may be the failover, because a node takes some time to end.
func awaitFullDisk(ctx context.Context, c *Cluster, b injectedFault, m *gapMeter) error {
	n, err := c.Node(b.victim)
	if err != nil {
		return err
	}
	for until := time.Now().Add(fullTime); n.PID() != 0; {
		if m.now()-m.lastCommit() > int64(gapTime) {
			return makeRoom(ctx, c, n) // this ends the wait in any case
		}
		if m.now()-m.longestGap().until > int64(gapTime) {
			m.reset()
		}
		if time.Now().After(until) {
			return fmt.Errorf("%s still works with a full disk after %v: use more connections, which write more", n.Name, fullTime)
		}
		if !rest(ctx, pollEvery) {
			return context.Cause(ctx)
		}
	}
	return nil
}

// makeRoom frees the space on a node's disk, and makes sure that the node runs.
func makeRoom(ctx context.Context, c *Cluster, n *Node) error {
	if err := c.freeDisk(n); err != nil {
		return err
	}
	return c.revive(ctx, n)
}

// revive makes sure that a node runs that may have ended by itself.
func (c *Cluster) revive(ctx context.Context, n *Node) error {
	one, err := c.clientOf(n.HTTP)
	if err != nil {
		return err
	}
	defer one.Close()
	ctx, cancel := context.WithTimeout(ctx, startTime)
	defer cancel()
	err = poll(ctx, n.Name+" is back", func(ctx context.Context) error {
		if err := c.Start(n); err != nil { // it may stop at any moment
			return err
		}
		n.mayEnd(true)
		return one.Ready(ctx, n.HTTP)
	})
	n.mayEnd(false)
	return err
}

// mayEnd sets whether the node may end by itself.
func (n *Node) mayEnd(may bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.wanted = !may && n.run != nil && n.running()
}

// fillDisk fills a node's small disk.
func (c *Cluster) fillDisk(n *Node) error {
	return c.launcher.start(func() error { return fillDisk(n.dir) })
}

// freeDisk undoes FillDisk.
func (c *Cluster) freeDisk(n *Node) error {
	return c.launcher.start(func() error { return resizeDisk(n.dir, diskBytes) })
}
