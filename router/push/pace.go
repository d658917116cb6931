package push

import (
	"math/rand/v2"
	"slices"
	"time"
)

const (
	// maxRequests limits the concurrent requests of one worker. Up to maxHanging that hang don't
	// count. Scouts have as many places again, so a worker never has more than 256 requests.
	maxRequests = 64
	maxHanging  = 128
	// A request hangs if it takes slowness times as long as a later success, and at least minPatience.
	slowness    = 4
	minPatience = time.Second
	// The delay of a failed message doubles from firstDelay to maxDelay. A receiver may ask for up to
	// maxRetryAfter.
	firstDelay    = time.Second
	maxDelay      = 5 * time.Minute
	maxRetryAfter = time.Hour
	// After failing failures in a row, a worker pauses between requests. While the receiver is
	// unavailable, the pause doubles from firstPause to maxPause.
	failing    = 3
	firstPause = 100 * time.Millisecond
	maxPause   = 10 * time.Second
	// The time between scouts grows by a quarter from firstScoutPause to maxPause. So a dozen bad
	// messages are passed in ten seconds, and an outage of a minute costs about 20 first attempts.
	firstScoutPause = 200 * time.Millisecond
)

// pace adapts a worker to its receiver. Each success allows one more concurrent request, and
// failures halve their number. Without the pauses, a short outage of the receiver would use up the
// attempts of all waiting messages.
//
// A few messages that always fail or hang look like an outage, and their repeats would take every
// request that is left. So a worker without room sends scouts: messages that were never tried. One
// success ends all pauses. Scouts become rare only if they fail too. After three without a success,
// every second one is the newest message, in case the oldest belong to a burst of bad ones.
//
// Requests that hang while others succeed leave the window, so that they delay only their own keys.
type pace struct {
	window     int         // allowed concurrent requests
	running    []time.Time // when they began, oldest first
	failures   int         // in a row
	unanswered int         // requests in a row without any response
	notBefore  time.Time

	untriedFailures int           // first attempts that have failed since the last success
	scoutPause      time.Duration // after the last scout; 0: none since the last success
	scoutAt         time.Time
	scouts          int       // since the last success
	newest          bool      // the next scout is the newest message
	newestAt        time.Time // when the last such scout began

	patience   time.Duration // after which a request seems to hang, judged by the last success
	hangBefore time.Time     // a success has shown that older requests do
}

// active returns the running requests that count towards the window.
func (p *pace) active() []time.Time {
	hanging, _ := slices.BinarySearchFunc(p.running, p.hangBefore, time.Time.Compare)
	return p.running[min(hanging, maxHanging):]
}

// room returns how many requests may start now.
func (p *pace) room(now time.Time) int {
	if now.Before(p.notBefore) {
		return 0
	}
	return max(p.window-len(p.active()), 0)
}

// nextScout returns when a scout may start. ok is false if a request must end first.
func (p *pace) nextScout() (at time.Time, ok bool) {
	at, active := p.scoutAt, p.active()
	if len(active) >= maxRequests { // they may all hang, and only a success can show that
		postpone(&at, active[maxRequests-1].Add(min(max(p.patience, minPatience), maxPause)))
	}
	return at, len(active) < 2*maxRequests
}

// scouted records a search for a scout. found is false if no untried message was waiting.
func (p *pace) scouted(now time.Time, found bool) {
	pause := firstScoutPause
	if found {
		p.scoutPause = min(max(p.scoutPause+p.scoutPause/4, firstScoutPause), maxPause)
		pause = p.scoutPause
		if p.scouts++; p.newest {
			p.newestAt = now
		}
		p.newest = !p.newest && p.scouts >= failing
	}
	postpone(&p.scoutAt, now.Add(pause))
}

// ended records the end of a request. f is nil after a success.
func (p *pace) ended(began, now time.Time, untried bool, f *failure) {
	at := slices.Index(p.running, began)
	p.running = slices.Delete(p.running, at, at+1)
	if f == nil {
		*p = pace{
			window: min(p.window+1, maxRequests), running: p.running, scoutAt: now.Add(firstScoutPause),
			patience: max(slowness*now.Sub(began), minPatience), hangBefore: p.hangBefore,
			newest: began.Equal(p.newestAt), // go on where it works
		}
		postpone(&p.hangBefore, now.Add(-p.patience))
		return
	}
	p.failures++
	p.unanswered++
	if f.status != 0 {
		p.unanswered = 0
	}
	if untried {
		p.untriedFailures++
	} else if p.failures < failing {
		return // a message that has failed before says little about the receiver
	}
	p.window = max(p.window/2, 1)
	var pause time.Duration
	switch {
	case p.failures < failing:
	case f.unavailable():
		pause = doubled(firstPause, p.failures-failing, maxPause)
	default:
		pause = firstPause // a few bad messages must not hold up the others
	}
	if f.unavailable() {
		asked := min(f.retryAfter, maxPause)
		pause = max(pause, asked)
		if untried && p.untriedFailures >= failing {
			postpone(&p.scoutAt, now.Add(asked))
		}
	}
	postpone(&p.notBefore, now.Add(pause))
}

func postpone(at *time.Time, until time.Time) {
	if until.After(*at) {
		*at = until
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
