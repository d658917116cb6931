package push

import (
	"math/rand/v2"
	"time"
)

// pace adapts a worker to its receiver. Each success allows one more concurrent request, and each
// failure halves their number. Without the pauses, a short outage of the receiver would use up the
// attempts of all waiting messages.
type pace struct {
	window     int // allowed concurrent requests
	running    int
	failures   int // in a row
	unanswered int // requests in a row without any response
	notBefore  time.Time
}

// room returns how many requests may start now.
func (p *pace) room(now time.Time) int {
	if now.Before(p.notBefore) {
		return 0
	}
	return max(p.window-p.running, 0)
}

// ended records the end of a request. f is nil after a success.
func (p *pace) ended(now time.Time, f *failure) {
	p.running--
	if f == nil {
		*p = pace{window: min(p.window+1, maxRequests), running: p.running}
		return
	}
	p.window = max(p.window/2, 1)
	p.failures++
	p.unanswered++
	if f.status != 0 {
		p.unanswered = 0
	}
	var pause time.Duration
	switch {
	case p.failures < failing:
	case f.unavailable():
		pause = doubled(firstPause, p.failures-failing, maxPause)
	default:
		pause = firstPause // a few bad messages must not hold up the others
	}
	if f.unavailable() {
		pause = max(pause, min(f.retryAfter, maxPause))
	}
	if until := now.Add(pause); until.After(p.notBefore) {
		p.notBefore = until
	}
}

// delay returns how long a message waits after a failed attempt. The jitter spreads messages that
// failed together.
func delay(attempt int, f *failure) time.Duration {
	d := doubled(firstDelay, attempt-1, maxDelay)
	return max(d-rand.N(d/5), f.retryAfter)
}

func doubled(d time.Duration, times int, limit time.Duration) time.Duration {
	for ; times > 0 && d < limit; times-- {
		d *= 2
	}
	return min(d, limit)
}
