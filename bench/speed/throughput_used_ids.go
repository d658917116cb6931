package speed

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// usedIDsRound is the time between two looks at the number of committed transactions.
const usedIDsRound = time.Second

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
	for f.Done() < cfg.UsedIDs {
		now := time.Now()
		_, _, err := f.Work(ctx, 0, now, now.Add(usedIDsRound))
		if err := errors.Join(err, ctx.Err()); err != nil {
			return err
		}
	}
	return nil
}
