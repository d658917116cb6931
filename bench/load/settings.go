package load

import (
	"fmt"
	"time"
)

// MaxRepeat is the most runs on one cluster: its data grows with each.
const MaxRepeat = 100

// ValidTime checks the times of a measurement.
func ValidTime(warmup, duration time.Duration) error {
	if duration <= 0 || warmup < 0 {
		return fmt.Errorf("duration %v, warmup %v: the duration must be above 0, the warmup at least 0", duration, warmup)
	}
	return nil
}

// ValidWork checks the numbers of connections and accounts.
func ValidWork(connections, accounts int) error {
	if connections < 1 || connections > 1<<16 {
		return fmt.Errorf("connections %d: must be 1 to %d", connections, 1<<16)
	}
	if accounts < 2 || accounts > 1<<30 {
		return fmt.Errorf("accounts %d: must be 2 to %d", accounts, 1<<30)
	}
	return nil
}

// OrDiscard replaces a nil function for messages by one that ignores them.
func OrDiscard(progress func(string)) func(string) {
	if progress == nil {
		return func(string) {}
	}
	return progress
}
