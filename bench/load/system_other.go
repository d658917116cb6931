//go:build !linux

package load

import (
	"os"
	"time"
)

func sleepPrecisely(d time.Duration) { time.Sleep(d) }

// syncData does the same sync as the log after each of its writes.
func syncData(f *os.File) error { return f.Sync() }
