package bench

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"lockstep/bench/wire"
	"lockstep/router/client"
)

// ErrFault is wrapped by the error for a fault that can't be injected.
var ErrFault = errors.New("this fault isn't possible")

// fault is a kind of fault.
type fault struct {
	name   string
	own    bool // needs processes that bench started
	apart  bool // needs a network namespace for each node
	small  bool // needs a small disk for each node
	probe  func(context.Context, *Cluster) error
	inject func(context.Context, *Cluster) (injectedFault, error)
	// awaitEffect waits until the fault has an effect; nil: it has one immediately.
	awaitEffect func(context.Context, *Cluster, injectedFault, *gapMeter) error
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

// primaryNode returns the process of the group's primary.
func (c *Cluster) primaryNode(ctx context.Context) (*Node, error) {
	name, err := c.Primary(ctx)
	if err != nil {
		return nil, err
	}
	return c.Node(name)
}

// nothing injects no fault. It measures the longest gap without one, on this machine and at this
// time, to compare the others with.
func nothing(context.Context, *Cluster) (injectedFault, error) {
	return injectedFault{at: time.Now()}, nil
}

// drainPrimary drains the primary's node, as before maintenance. heal undrains it.
func drainPrimary(ctx context.Context, c *Cluster) (b injectedFault, err error) {
	if b.victim, err = c.Primary(ctx); err != nil {
		return b, err
	}
	b.at, b.heal = time.Now(), func(ctx context.Context) error { return c.drain(ctx, b.victim, "undrain") }
	return b, c.drain(ctx, b.victim, "drain")
}

// cutOffPrimary cuts the links between the primary's node and the others, but not to clients.
func cutOffPrimary(ctx context.Context, c *Cluster) (b injectedFault, err error) {
	if b.victim, err = c.Primary(ctx); err != nil {
		return b, err
	}
	node, err := c.host(b.victim)
	if err != nil {
		return b, err
	}
	b.at = time.Now()
	apart(c.Wire(), node, wire.Condition{Cut: true}, true, true)
	b.heal = func(context.Context) error {
		apart(c.Wire(), node, wire.Condition{}, true, true)
		return nil
	}
	return b, nil
}

func killPrimary(ctx context.Context, c *Cluster) (b injectedFault, err error) {
	n, err := c.primaryNode(ctx)
	if err != nil {
		return b, err
	}
	b = injectedFault{at: time.Now(), victim: n.Name, heal: func(context.Context) error { return c.Start(n) }}
	c.Kill(n)
	return b, nil
}

func pausePrimary(ctx context.Context, c *Cluster) (b injectedFault, err error) {
	n, err := c.primaryNode(ctx)
	if err != nil {
		return b, err
	}
	b = injectedFault{at: time.Now(), victim: n.Name, heal: func(ctx context.Context) error {
		rest(ctx, pauseTime-gapTime)
		if !n.resume() {
			return fmt.Errorf("resuming %s: it does not run", n.Name)
		}
		return nil
	}}
	if !n.pause() {
		return b, fmt.Errorf("pausing %s: it does not run", n.Name)
	}
	return b, nil
}

func restartAll(_ context.Context, c *Cluster) (b injectedFault, err error) {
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
func probeHandover(ctx context.Context, c *Cluster) error {
	name, err := c.Primary(ctx)
	if err != nil {
		return err
	}
	return c.makePrimary(ctx, name)
}

func handOver(ctx context.Context, c *Cluster) (b injectedFault, err error) {
	s, err := c.Client().Status(ctx)
	if err != nil {
		return b, fmt.Errorf("reading the cluster's status: %w", err)
	}
	next, err := successor(s, c.Group)
	if err != nil {
		return b, err
	}
	b.at = time.Now()
	return b, c.makePrimary(ctx, next)
}

// successor returns the copy after the primary, in the order of the status.
func successor(s *client.Status, group string) (string, error) {
	for _, g := range s.Groups {
		if g.Name != group {
			continue
		}
		for i, p := range g.Partitions {
			if p.Node == g.Primary && len(g.Partitions) > 1 {
				return g.Partitions[(i+1)%len(g.Partitions)].Node, nil
			}
		}
	}
	return "", fmt.Errorf("the group %s has no copy to hand over to", group)
}

// makePrimary requests a planned handover.
func (c *Cluster) makePrimary(ctx context.Context, node string) error {
	ctx, cancel := context.WithTimeout(ctx, handoverTime)
	defer cancel()
	_, err := c.client.HandOver(ctx, c.Group, node)
	var p *client.Problem
	if errors.As(err, &p) && (p.Code == "not_found" || p.Code == "method_not_allowed" || p.Code == "not_implemented") {
		return fmt.Errorf("fault handover: %w: the cluster does not support it: %w", ErrFault, err)
	}
	if err != nil {
		return fmt.Errorf("requesting a handover to %s: %w", node, err)
	}
	return nil
}

// drain drains or undrains a node, and waits until that is done.
func (c *Cluster) drain(ctx context.Context, node, verb string) error {
	ctx, cancel := context.WithTimeout(ctx, drainTime)
	defer cancel()
	base, err := client.BaseURL(c.servers[0])
	if err != nil {
		return err
	}
	path := "/v1/nodes/" + url.PathEscape(node) + "/" + verb
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, base+path, nil)
	if err != nil {
		return fmt.Errorf("making the request: %w", err)
	}
	resp, err := c.do(req)
	if err != nil {
		return fmt.Errorf("requesting that %s is %sed: %w", node, verb, err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, maxAdminBytes))
	switch {
	case err != nil:
		return fmt.Errorf("requesting that %s is %sed: %w", node, verb, err)
	case resp.StatusCode == http.StatusNotFound || resp.StatusCode == http.StatusMethodNotAllowed:
		return fmt.Errorf("fault drain: %w: the cluster does not support POST %s: %s", ErrFault, path, bytes.TrimSpace(text))
	case resp.StatusCode/100 != 2:
		return fmt.Errorf("requesting that %s is %sed: %s: %s", node, verb, resp.Status, bytes.TrimSpace(text))
	}
	return nil
}
