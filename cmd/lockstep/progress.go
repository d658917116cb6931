package main

import (
	"context"
	"fmt"
	"io"
	"sync"
	"time"
)

// progressAfter is the delay before progress appears.
const progressAfter = 2 * time.Second

// progressEvery is the time between redraws.
const progressEvery = 500 * time.Millisecond

// logEvery is the time between progress lines if standard error is not a terminal.
const logEvery = 5 * time.Second

// progress shows a progress line on standard error if that is a terminal. stop erases it. Another
// goroutine calls text for each redraw.
func (a *app) progress(text func() string) (stop func()) {
	if !isTerminal(a.err) {
		return func() {}
	}
	done := make(chan struct{})
	var finished sync.WaitGroup
	finished.Go(func() { drawProgress(unescaped(a.err), text, done) })
	return sync.OnceFunc(func() {
		close(done)
		finished.Wait()
	})
}

// loggedProgress is progress for long transfers. If standard error is not a terminal, it passes a line
// to log now and then.
func (a *app) loggedProgress(text func() string, log func(line string)) (stop func()) {
	if isTerminal(a.err) {
		return a.progress(text)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var logging sync.WaitGroup
	logging.Go(func() {
		for pause(ctx, logEvery) {
			log(text())
		}
	})
	return func() { cancel(); logging.Wait() }
}

// waiting shows a progress line with a fixed text.
func (a *app) waiting(what string) (stop func()) {
	return a.progress(func() string { return what })
}

func drawProgress(w io.Writer, text func() string, done <-chan struct{}) {
	const wipe = "\r\x1b[K"
	began := time.Now()
	select {
	case <-done:
		return
	case <-time.After(progressAfter):
	}
	tick := time.NewTicker(progressEvery)
	defer tick.Stop()
	for {
		fmt.Fprintf(w, "%s%s … %d s", wipe, plain(text()), int(time.Since(began).Seconds()))
		select {
		case <-done:
			fmt.Fprint(w, wipe)
			return
		case <-tick.C:
		}
	}
}
