package dedup

// Entries move the clock by at most a second each, so it lags in a quiet group. From format 9 on, the
// primary makes up for that with ticks, which have the time that has passed on its monotonic clock.

const (
	// MaxTickMillis limits what one tick adds. It is part of the meaning of the log.
	MaxTickMillis = 30 * 60 * 1000
	// longestWaitMillis is the most that a primary waits between ticks. A failover loses that time.
	longestWaitMillis = MaxTickMillis / 2
)

// Tick moves the clock to some milliseconds after an earlier reading, and reports whether it was behind that.
// So a repeated tick has no effect, and neither has the time that other entries have counted.
func (r *Retention) Tick(reading, millis int64) bool {
	// The next entry may count the last second again.
	target := reading + min(millis, MaxTickMillis) - maxClockStepMillis
	if reading > r.clock || target <= r.clock {
		return false
	}
	r.ticked += target - r.clock
	r.clock = target
	// A bucket that began after the reading may have done so a moment ago. Its predecessor must not age by the tick.
	for i := range r.buckets {
		if r.buckets[i].start > reading {
			r.buckets[i].start = r.clock
		}
	}
	return true
}

// Ticked returns the part of the clock that ticks have added, in milliseconds.
func (r *Retention) Ticked() int64 { return r.ticked }

// SetTicked completes a decoded Retention, because the stored form of older formats has no place for it.
func (r *Retention) SetTicked(millis int64) { r.ticked = millis }

// Age returns how many milliseconds have passed at least since a reading of the clock.
func (r *Retention) Age(reading int64) int64 {
	// The first tick after the reading may include time from before it.
	return max(r.clock-reading-min(r.ticked, MaxTickMillis), 0)
}

// KeepMillis returns how long other ids stay that have only a reading of the clock. After ticks
// they go with the bucket of that reading, because only a bucket knows when it has really ended.
func (r *Retention) KeepMillis() int64 {
	if r.ticked == 0 {
		return r.Span()
	}
	return max(r.Span(), r.clock-r.keptSince+1)
}

// TickWait returns the milliseconds after which a tick helps outcomes to end. It is 0 if there are none.
func (r *Retention) TickWait() int64 {
	for _, b := range r.buckets {
		if b.bytes > 0 {
			untilRoll := max(r.current().start+r.Span()/bucketsKept-r.clock, 0)
			return min(untilRoll+2*maxClockStepMillis, longestWaitMillis)
		}
	}
	return 0
}
