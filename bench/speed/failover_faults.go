package speed

import (
	"context"
	"fmt"
	"strings"
	"time"

	"lockstep/bench/await"
	"lockstep/bench/cluster"
	"lockstep/bench/load"
	"lockstep/bench/wire"
)

const (
	// pauseTime is how long a process is paused: much longer than an election takes.
	pauseTime = 2 * time.Second
	// fullTime is how long a full disk may have no effect before the run fails. The log can still
	// write to space that it has allocated.
	fullTime = 2 * time.Minute
)

// fault is a kind of fault.
type fault struct {
	name   string
	own    bool // needs processes that bench started
	apart  bool // needs a network namespace for each node
	small  bool // needs a small disk for each node
	probe  func(context.Context, *cluster.Cluster) error
	inject func(context.Context, *cluster.Cluster) (injectedFault, error)
	// awaitEffect waits until the fault has an effect; nil: it has one immediately.
	awaitEffect func(context.Context, *cluster.Cluster, injectedFault, *load.GapMeter) error
}

// injectedFault is a fault that was injected.
type injectedFault struct {
	at     time.Time                   // just before the fault
	victim string                      // the affected node; empty: none, or all
	heal   func(context.Context) error // nil: nothing to undo
}

// Faults returns the names of the faults that RunFailover supports.
func Faults() []string {
	return []string{"kill", "pause", "handover", "drain", "partition", "disk-full", "restart-all", "none"}
}

// findFault returns the fault of a name.
func findFault(name string) (fault, error) {
	switch name {
	case "kill":
		return fault{name: name, own: true, inject: killPrimary}, nil
	case "pause":
		return fault{name: name, own: true, inject: pausePrimary}, nil
	case "restart-all":
		return fault{name: name, own: true, inject: restartAll}, nil
	case "handover":
		return fault{name: name, probe: probeHandover, inject: handOver}, nil
	case "drain":
		return fault{name: name, inject: drainPrimary}, nil
	case "partition":
		return fault{name: name, own: true, apart: true, inject: cutOffPrimary}, nil
	case "disk-full":
		return fault{name: name, own: true, small: true, inject: fillPrimary, awaitEffect: awaitFullDisk}, nil
	case "none":
		return fault{name: name, inject: nothing}, nil
	}
	return fault{}, fmt.Errorf("fault %q: there are %s", name, strings.Join(Faults(), ", "))
}

// nothing injects no fault. It measures the longest gap without one, on this machine and at this
// time, to compare the others with.
func nothing(context.Context, *cluster.Cluster) (injectedFault, error) {
	return injectedFault{at: time.Now()}, nil
}

// drainPrimary drains the primary's node, as before maintenance. heal undrains it.
func drainPrimary(ctx context.Context, c *cluster.Cluster) (b injectedFault, err error) {
	if b.victim, err = c.Primary(ctx); err != nil {
		return b, err
	}
	b.at, b.heal = time.Now(), func(ctx context.Context) error { return c.Drain(ctx, b.victim, "undrain") }
	return b, c.Drain(ctx, b.victim, "drain")
}

// cutOffPrimary cuts the links between the primary's node and the others, but not to clients.
func cutOffPrimary(ctx context.Context, c *cluster.Cluster) (b injectedFault, err error) {
	if b.victim, err = c.Primary(ctx); err != nil {
		return b, err
	}
	node, err := c.Host(b.victim)
	if err != nil {
		return b, err
	}
	b.at = time.Now()
	wire.SetAround(c.Wire(), node, wire.Condition{Cut: true}, true, true)
	b.heal = func(context.Context) error {
		wire.SetAround(c.Wire(), node, wire.Condition{}, true, true)
		return nil
	}
	return b, nil
}

func killPrimary(ctx context.Context, c *cluster.Cluster) (b injectedFault, err error) {
	n, err := c.PrimaryNode(ctx)
	if err != nil {
		return b, err
	}
	b = injectedFault{at: time.Now(), victim: n.Name, heal: func(context.Context) error { return c.Start(n) }}
	c.Kill(n)
	return b, nil
}

func pausePrimary(ctx context.Context, c *cluster.Cluster) (b injectedFault, err error) {
	n, err := c.PrimaryNode(ctx)
	if err != nil {
		return b, err
	}
	b = injectedFault{at: time.Now(), victim: n.Name, heal: func(ctx context.Context) error {
		await.Sleep(ctx, pauseTime-load.GapTime)
		if !n.Resume() {
			return fmt.Errorf("resuming %s: it does not run", n.Name)
		}
		return nil
	}}
	if !n.Pause() {
		return b, fmt.Errorf("pausing %s: it does not run", n.Name)
	}
	return b, nil
}

func restartAll(_ context.Context, c *cluster.Cluster) (b injectedFault, err error) {
	b.at = time.Now()
	c.Kill(c.Nodes()...)
	for _, n := range c.Nodes() {
		if err := c.Start(n); err != nil {
			return b, err
		}
	}
	return b, nil
}

// probeHandover asks the current primary to be the primary. If the cluster supports planned
// handovers, this changes nothing.
func probeHandover(ctx context.Context, c *cluster.Cluster) error {
	name, err := c.Primary(ctx)
	if err != nil {
		return err
	}
	return c.MakePrimary(ctx, name)
}

func handOver(ctx context.Context, c *cluster.Cluster) (b injectedFault, err error) {
	s, err := c.Client().Status(ctx)
	if err != nil {
		return b, fmt.Errorf("reading the cluster's status: %w", err)
	}
	next, err := cluster.Successor(s, c.Group)
	if err != nil {
		return b, err
	}
	b.at = time.Now()
	return b, c.MakePrimary(ctx, next)
}

// fillPrimary fills the disk of the primary's node. heal frees the space and restarts the node if
// it has stopped.
func fillPrimary(ctx context.Context, c *cluster.Cluster) (b injectedFault, err error) {
	n, err := c.PrimaryNode(ctx)
	if err != nil {
		return b, err
	}
	n.MayEnd(true)
	b = injectedFault{at: time.Now(), victim: n.Name, heal: func(ctx context.Context) error { return makeRoom(ctx, c, n) }}
	return b, c.FillDisk(n)
}

// awaitFullDisk waits until a node stops because its disk is full, or until nothing commits any
// more: for a while, the log can write to space that it has already allocated. Gaps long before the
// stop don't count. One shortly before may be the failover, because a node takes some time to end.
func awaitFullDisk(ctx context.Context, c *cluster.Cluster, b injectedFault, m *load.GapMeter) error {
	n, err := c.Node(b.victim)
	if err != nil {
		return err
	}
	for until := time.Now().Add(fullTime); n.PID() != 0; {
		if m.Now()-m.LastCommit() > int64(load.GapTime) {
			return makeRoom(ctx, c, n) // this ends the wait in any case
		}
		if m.Now()-m.LongestGap().Until > int64(load.GapTime) {
			m.Reset()
		}
		if time.Now().After(until) {
			return fmt.Errorf("%s still works with a full disk after %v: use more connections, which write more", n.Name, fullTime)
		}
		if !await.Sleep(ctx, await.PollEvery) {
			return context.Cause(ctx)
		}
	}
	return nil
}

// makeRoom frees the space on a node's disk, and makes sure that the node runs.
func makeRoom(ctx context.Context, c *cluster.Cluster, n *cluster.Node) error {
	if err := c.FreeDisk(n); err != nil {
		return err
	}
	return c.Revive(ctx, n)
}
