package speed

import (
	"context"
	"fmt"
	"time"

	"lockstep/bench/await"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/fault"
	"lockstep/bench/internal/harness"
	"lockstep/bench/load"
)

const (
	// pauseTime is how long a process is paused: much longer than an election takes.
	pauseTime = 2 * time.Second
	// fullTime is how long a full disk may have no effect before the run fails. The log can still
	// write to space that it has allocated.
	fullTime = 2 * time.Minute
)

// failoverFault is a fault that RunFailover can measure.
type failoverFault struct {
	name   string
	own    bool // needs processes that bench started
	apart  bool // needs a network namespace for each node
	small  bool // needs a small disk for each node
	probe  func(context.Context, *cluster.Cluster) error
	inject injector
	// awaitEffect waits until the fault has an effect; nil: it has one immediately.
	awaitEffect func(context.Context, *cluster.Cluster, injectedFault, *load.GapMeter) error
}

func (f failoverFault) String() string { return f.name }

type injector func(context.Context, *cluster.Cluster) (injectedFault, error)

// injectedFault is a fault that was injected.
type injectedFault struct {
	at     time.Time                   // just before the fault
	victim string                      // the affected node; empty: none, or all
	heal   func(context.Context) error // nil: nothing to undo
}

// Faults returns the names of the faults that RunFailover supports.
func Faults() []string { return harness.Names(failoverFaults) }

var failoverFaults = []failoverFault{
	{name: "kill", own: true, inject: atPrimary(fault.Kill, 0)},
	{name: "pause", own: true, inject: atPrimary(fault.Pause, pauseTime-load.GapTime)},
	{name: "handover", probe: probeHandover, inject: handOver},
	{name: "drain", inject: drainPrimary},
	{name: "partition", own: true, apart: true, inject: atPrimary(cutOff, 0)},
	{name: "disk-full", own: true, small: true, inject: fillPrimary, awaitEffect: awaitFullDisk},
	{name: "restart-all", own: true, inject: restartAll},
	{name: "none", inject: nothing},
}

// atPrimary aims a fault at the primary's node. It lingers for a time after its gap was measured.
func atPrimary(begin fault.OfNodes, linger time.Duration) injector {
	return func(ctx context.Context, c *cluster.Cluster) (b injectedFault, err error) {
		n, err := c.PrimaryNode(ctx)
		if err != nil {
			return b, err
		}
		b.at, b.victim = time.Now(), n.Name
		heal, err := begin(c, n)
		b.heal = func(ctx context.Context) error {
			await.Sleep(ctx, linger)
			return heal()
		}
		return b, err
	}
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

// cutOff cuts the links between one node and the others, but not to clients.
func cutOff(c *cluster.Cluster, nodes ...*cluster.Node) (heal func() error, err error) {
	host, err := c.Host(nodes[0].Name)
	if err != nil {
		return nil, err
	}
	fault.Cut(c.Wire(), host)
	return func() error { c.Wire().Heal(); return nil }, nil
}

func restartAll(_ context.Context, c *cluster.Cluster) (b injectedFault, err error) {
	b.at = time.Now()
	return b, fault.Crash(c, c.Nodes()...)
}

// probeHandover asks the current primary to be the primary. If the cluster supports planned
// handovers, this moves nothing.
func probeHandover(ctx context.Context, c *cluster.Cluster) error {
	name, err := c.Primary(ctx)
	if err != nil {
		return err
	}
	return c.MakePrimary(ctx, name)
}

func handOver(ctx context.Context, c *cluster.Cluster) (b injectedFault, err error) {
	_, next, err := harness.Succession(ctx, c)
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
	b.at, b.victim = time.Now(), n.Name
	free, err := fault.FillDisk(c, n)
	b.heal = func(ctx context.Context) error {
		if err := free(); err != nil {
			return err
		}
		return c.Revive(ctx, n)
	}
	return b, err
}

// awaitFullDisk waits until a node hands over or stops because its disk is full, or until nothing commits any
// more: for a while, the log can write to space that it has already allocated. Gaps long before
// that don't count. One shortly before may be the failover, because a node takes some time to end.
func awaitFullDisk(ctx context.Context, c *cluster.Cluster, b injectedFault, m *load.GapMeter) error {
	n, err := c.Node(b.victim)
	if err != nil {
		return err
	}
	for until := time.Now().Add(fullTime); n.PID() != 0; {
		if m.Now()-m.LastCommit() > int64(load.GapTime) {
			return b.heal(ctx) // this ends the wait in any case
		}
		if primary, err := c.PrimaryNode(ctx); err == nil && primary.Name != n.Name {
			return nil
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
