package trial

import (
	"context"
	"errors"
	"fmt"

	"lockstep/router/testkit/postgres"
)

// newStormMirror mirrors the group with timers, imports and conversions. The caller closes its PostgreSQL.
func (s *storm) newStormMirror(ctx context.Context) (*following, error) {
	pg, err := postgres.New(ctx, s.Cluster.Dir)
	if err != nil {
		return nil, err
	}
	m := &mirrorTrial{MirrorConfig: &MirrorConfig{Progress: s.Progress}, cluster: s.cluster, group: s.features.group, pg: pg}
	if _, err := timed(m.mirror(ctx, "run", "--once")); err != nil {
		return nil, errors.Join(err, pg.Close())
	}
	return &following{mirrorTrial: m}, nil
}

// work runs the mirror until stop closes. No fault may end it.
func (f *following) work(ctx context.Context, stop <-chan struct{}) error {
	if err := f.start(ctx); err != nil {
		return err
	}
	defer f.kill()
	select {
	case <-stop:
	case <-ctx.Done():
	case err := <-f.ended:
		if ctx.Err() == nil {
			return fmt.Errorf("the mirror has ended by itself (%v): %s", err, &f.said)
		}
	}
	return nil
}
