package record

import (
	"context"
	"slices"
	"sync"
	"time"

	"lockstep/bench/await"
	"lockstep/bench/report"
)

const (
	// sampleEvery is the interval of the samples of a run's course; a report must show a failover of
	// 50 ms. If there are maxSamples samples, every second one is removed.
	sampleEvery = 100 * time.Millisecond
	maxSamples  = 600
)

// Course records a run over time: the work done at each moment, and the events. Events may be added
// from any goroutine.
type Course struct {
	Began   time.Time
	samples []sample

	mu     sync.Mutex
	events []report.Event
}

// sample is the amount of work done at a moment.
type sample struct {
	at   time.Duration
	done int64
}

// NewCourse returns a course that begins now.
func NewCourse() *Course { return &Course{Began: time.Now()} }

// at returns a moment in seconds since the beginning.
func (c *Course) at(t time.Time) float64 { return t.Sub(c.Began).Seconds() }

// Note adds an event.
func (c *Course) Note(e report.Event, from, until time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e.At, e.Until = c.at(from), c.at(until)
	c.events = append(c.events, e)
}

// sample samples a count until ctx ends. The number of samples is limited, so they are further
// apart in a long run.
func (c *Course) sample(ctx context.Context, done func() int64) {
	every := sampleEvery
	for {
		c.samples = append(c.samples, sample{time.Since(c.Began), done()})
		if len(c.samples) > maxSamples {
			c.samples = thin(c.samples)
			every *= 2
		}
		if !await.Sleep(ctx, every) {
			return
		}
	}
}

// thin removes every second sample.
func thin(samples []sample) []sample {
	kept := samples[:0]
	for i, l := range samples {
		if i%2 == 0 {
			kept = append(kept, l)
		}
	}
	return kept
}

// Follow samples a count in the background until stop is called.
func (c *Course) Follow(ctx context.Context, done func() int64) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		c.sample(ctx, done)
	}()
	return func() {
		cancel()
		<-ended
	}
}

// timeline returns the rate between each two samples.
func (c *Course) timeline() []report.Moment {
	var all []report.Moment
	for i := 1; i < len(c.samples); i++ {
		a, b := c.samples[i-1], c.samples[i]
		if b.at > a.at {
			all = append(all, report.Moment{
				At:        ((a.at + b.at) / 2).Seconds(),
				PerSecond: float64(b.done-a.done) / (b.at - a.at).Seconds(),
			})
		}
	}
	return all
}

// happened returns the events so far.
func (c *Course) happened() []report.Event {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.events)
}
