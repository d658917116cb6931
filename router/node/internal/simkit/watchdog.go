package simkit

import (
	"fmt"
	"runtime/debug"
	"sync/atomic"
	"time"
)

const (
	// clockStep is the smallest move of the simulated clock that the watchdog sees.
	clockStep = 20 * time.Millisecond
	// maxIdleLooks is how often in a row the watchdog may find that the clock hasn't moved. It counts
	// looks instead of seconds, so that the time in which the process can't run doesn't count.
	maxIdleLooks = 600
)

// lookEvery is in real time. Only the watchdog's own test changes it.
var lookEvery = 100 * time.Millisecond

// watchdog ends the process if the simulated clock stands still.
type watchdog struct {
	moved atomic.Bool // set inside the bubble, and cleared outside
	stop  func()
}

// startWatchdog must be called outside the bubble.
func startWatchdog() *watchdog {
	w := new(watchdog)
	idleLooks := 0
	w.stop = every(lookEvery, func() {
		idleLooks++
		if w.moved.Swap(false) {
			idleLooks = 0
		}
		if idleLooks == maxIdleLooks {
			debug.SetTraceback("all")
			panic(fmt.Sprintf("the simulated clock has stood still for %s: look for a goroutine in the bubble that is not marked (durable)",
				maxIdleLooks*lookEvery))
		}
	})
	return w
}

// followClock must be called inside the bubble.
func (w *watchdog) followClock() (stop func()) {
	return every(clockStep, func() { w.moved.Store(true) })
}

// every repeats a call in the background, by its caller's clock.
func every(interval time.Duration, call func()) (stop func()) {
	stopped := make(chan struct{})
	go func() {
		ticks := time.Tick(interval)
		for {
			select {
			case <-ticks:
				call()
			case <-stopped:
				return
			}
		}
	}()
	return func() { close(stopped) }
}
