package compare

import (
	"context"
	"fmt"
	"time"

	"github.com/shirou/gopsutil/v4/cpu"

	"lockstep/bench/await"
)

const (
	// quietCores is more than idle systems use, and less than one compaction. quietSample is long
	// enough to tell them apart with the kernel's ticks.
	quietCores  = 0.35
	quietSample = 150 * time.Millisecond
)

// awaitQuiet waits until the machine is idle, so that one system's background work doesn't slow down
// the next. It gives up after the limit, because other programs may be the cause.
func awaitQuiet(ctx context.Context, limit time.Duration, busy func(context.Context) (float64, error)) (quiet bool, err error) {
	before, err := busy(ctx)
	for end := time.Now().Add(limit); err == nil && !quiet && !time.Now().After(end); {
		if !await.Sleep(ctx, quietSample) {
			return false, context.Cause(ctx)
		}
		var now float64
		now, err = busy(ctx)
		quiet, before = now-before < quietCores*quietSample.Seconds(), now
	}
	return quiet, err
}

// busySeconds returns how long the machine's processors have worked or waited for a disk.
func busySeconds(ctx context.Context) (seconds float64, err error) {
	all, err := cpu.TimesWithContext(ctx, false)
	if err != nil {
		return 0, fmt.Errorf("reading the processors' usage: %w", err)
	}
	for _, t := range all {
		seconds += t.User + t.System + t.Nice + t.Iowait
	}
	return seconds, nil
}
