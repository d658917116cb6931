package main

import (
	"context"
	"sync"
	"time"
)

// polledProgress is a progress line that is updated by polling.
type polledProgress struct {
	mu       sync.Mutex
	what     string
	progress string
}

func newPolledProgress(what string) *polledProgress { return &polledProgress{what: what} }

func (l *polledProgress) text() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.progress == "" {
		return l.what
	}
	return l.what + ": " + l.progress
}

// poll polls until the context ends.
func (l *polledProgress) poll(ctx context.Context, progress func(ctx context.Context) string) {
	tick := time.NewTicker(progressEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		asked, cancel := context.WithTimeout(ctx, 2*progressEvery)
		text := progress(asked)
		cancel()
		l.mu.Lock()
		l.progress = text
		l.mu.Unlock()
	}
}
