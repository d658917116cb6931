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

// ProgressEvery is the time between redraws.
const ProgressEvery = 500 * time.Millisecond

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
	tick := time.NewTicker(ProgressEvery)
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
	tick := time.NewTicker(ProgressEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		asked, cancel := context.WithTimeout(ctx, 2*ProgressEvery)
		text := progress(asked)
		cancel()
		l.mu.Lock()
		l.progress = text
		l.mu.Unlock()
	}
}
