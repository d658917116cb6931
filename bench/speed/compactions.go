package speed

import (
	"context"
	"fmt"
	"time"

	"lockstep/bench/await"
	"lockstep/bench/cluster"
)

const (
	// quietRate is more than idle nodes write together, in bytes per second, and far less than a
	// compaction writes.
	quietRate = 128 << 10

	waitingForCompactions = "waiting until the compactions have settled"
)

var errUnsettled = fmt.Errorf("the compactions had not settled after %v", copyTime)

// awaitCompactions waits until the nodes write almost nothing for the quiet time. It gives up with errUnsettled.
func awaitCompactions(ctx context.Context, c *cluster.Cluster, quiet time.Duration) error {
	before, err := nodeUsage(ctx, c)
	if err != nil {
		return err
	}
	for end := time.Now().Add(copyTime); time.Now().Before(end); {
		if !await.Sleep(ctx, quiet) {
			return context.Cause(ctx)
		}
		now, err := nodeUsage(ctx, c)
		if err != nil {
			return err
		}
		if writtenBetween(before, now) <= quietRate*quiet.Seconds() {
			return nil
		}
		before = now
	}
	return errUnsettled
}

// nodeUsage reads the usage of all nodes, in their order.
func nodeUsage(ctx context.Context, c *cluster.Cluster) ([]reading, error) {
	var m usageSnapshot
	for _, n := range c.Nodes() {
		if err := m.process(ctx, n.Name, n.PID()); err != nil {
			return nil, err
		}
	}
	return m.processes, nil
}

func writtenBetween(before, after []reading) (bytes float64) {
	for i := range after {
		bytes += after[i].written - before[i].written
	}
	return bytes
}
