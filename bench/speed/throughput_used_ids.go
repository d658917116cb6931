package speed

import (
	"context"
	"errors"
	"fmt"
	"time"
)

const (
	// usedIDsRound is the time between two looks at the number of committed transactions.
	usedIDsRound = time.Second
	// usedIDsBatch shortens the wait for the measurement, which has its own size of batches.
	usedIDsBatch = 100
)

// useIDs runs the workload at its peak rate, until the groups have the wanted number of used ids.
func (cfg *ThroughputConfig) useIDs(ctx context.Context, f *workloadRun) error {
	if cfg.ForgetIDs {
		for _, g := range f.All {
			if err := f.cluster.ForgetIDs(ctx, g.Name); err != nil {
				return err
			}
		}
	}
	if cfg.UsedIDs > 0 {
		cfg.Progress(fmt.Sprintf("committing %d transactions before the measurement", cfg.UsedIDs))
	}
	batch := cfg.Batch
	if cfg.kind.AnyBatch {
		batch = usedIDsBatch
	}
	for f.Done() < cfg.UsedIDs {
		now := time.Now()
		_, _, err := f.WorkInBatches(ctx, batch, 0, now, now.Add(usedIDsRound))
		if err := errors.Join(err, ctx.Err()); err != nil {
			return err
		}
	}
	return nil
}
