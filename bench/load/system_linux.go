package load

import (
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// sleepPrecisely is late by about 60 microseconds. In an idle process, Go's own timers are late by
// up to a millisecond, as long as a whole transaction takes.
func sleepPrecisely(d time.Duration) {
	if d <= 0 {
		return
	}
	ts := unix.NsecToTimespec(int64(d))
	// After an interruption, a request starts a little early.
	_ = unix.Nanosleep(&ts, nil)
}

// syncData does the same sync as the log after each of its writes.
func syncData(f *os.File) error { return unix.Fdatasync(int(f.Fd())) }
