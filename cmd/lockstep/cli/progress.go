package cli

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

// pollWait limits a request for progress, which delays the redraw.
const pollWait = time.Second

// logEvery is the time between progress lines if standard error is not a terminal.
const logEvery = 5 * time.Second

// Progress shows a progress line on standard error if that is a terminal. stop erases it. Another
// goroutine calls text for each redraw.
func (a *App) Progress(text func() string) (stop func()) {
	if !IsTerminal(a.Err) {
		return func() {}
	}
	done := make(chan struct{})
	var finished sync.WaitGroup
	finished.Go(func() { drawProgress(Unescaped(a.Err), text, done) })
	return sync.OnceFunc(func() {
		close(done)
		finished.Wait()
	})
}

// LoggedProgress is Progress for long transfers. If standard error is not a terminal, it passes a line
// to log now and then.
func (a *App) LoggedProgress(text func() string, log func(line string)) (stop func()) {
	if IsTerminal(a.Err) {
		return a.Progress(text)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var logging sync.WaitGroup
	logging.Go(func() {
		for Pause(ctx, logEvery) {
			log(text())
		}
	})
	return func() { cancel(); logging.Wait() }
}

// PolledProgress is Progress for work that the cluster does. Each redraw shows what, and the detail
// that poll returns, if any.
func (a *App) PolledProgress(ctx context.Context, what string, poll func(context.Context) string) (stop func()) {
	ctx, end := context.WithCancel(ctx)
	erase := a.Progress(func() string {
		ctx, cancel := context.WithTimeout(ctx, pollWait)
		defer cancel()
		if detail := poll(ctx); detail != "" {
			return what + ": " + detail
		}
		return what
	})
	return func() { end(); erase() }
}

// Waiting shows a progress line with a fixed text.
func (a *App) Waiting(what string) (stop func()) {
	return a.Progress(func() string { return what })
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
		fmt.Fprintf(w, "%s%s … %d s", wipe, Plain(text()), int(time.Since(began).Seconds()))
		select {
		case <-done:
			fmt.Fprint(w, wipe)
			return
		case <-tick.C:
		}
	}
}
