package bench

import (
	"context"
	"errors"
	"fmt"
)

// onCluster opens a cluster, calls run and closes the cluster.
func onCluster[R any](ctx context.Context, cfg ClusterConfig, progress func(string), run func(context.Context, *Cluster) (*R, error)) (*R, error) {
	progress("starting the cluster")
	c, err := Open(ctx, cfg)
	if err != nil {
		return nil, err
	}
	result, err := run(ctx, c)
	return result, c.finish(err)
}

func orDiscard(progress func(string)) func(string) {
	if progress == nil {
		return func(string) {}
	}
	return progress
}

// finish closes a cluster. After a failure it keeps the cluster's folder and adds its path to the
// error. An interruption is not a failure.
func (c *Cluster) finish(err error) error {
	keep := err != nil && !errors.Is(err, context.Canceled) && c.dir != ""
	if closed := c.Close(keep); closed != nil {
		if err == nil {
			return closed
		}
		return fmt.Errorf("%w; and %w", err, closed)
	}
	if keep {
		return fmt.Errorf("%w\nThe nodes' data and logs are kept in %s", err, c.dir)
	}
	return err
}
