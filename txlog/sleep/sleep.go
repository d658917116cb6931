// Package sleep has a pause that ends with its context.
package sleep

import (
	"context"
	"time"
)

// For waits for d or the end of ctx. It returns false if ctx has ended.
func For(ctx context.Context, d time.Duration) bool {
	if d > 0 {
		select {
		case <-time.After(d):
		case <-ctx.Done():
		}
	}
	return ctx.Err() == nil
}
