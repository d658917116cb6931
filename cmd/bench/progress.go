package main

import (
	"fmt"
	"io"
	"os"
	"sync"
	"time"
)

// progressEvery is the interval between redraws.
const progressEvery = 200 * time.Millisecond

// progress shows a status line if the output is a terminal.
type progress struct {
	w       io.Writer
	done    chan struct{}
	stopped sync.WaitGroup

	mu   sync.Mutex
	text string
}

func newProgress(w io.Writer) *progress {
	p := &progress{done: make(chan struct{})}
	if !isTerminal(w) {
		return p
	}
	p.w = w
	p.stopped.Go(p.draw)
	return p
}

func isTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0 && os.Getenv("TERM") != "dumb"
}

// set changes the line. It is fast and safe for concurrent use.
func (p *progress) set(text string) {
	if p.w == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.text = text
}

// wipe erases the line.
const wipe = "\r\x1b[K"

// keep prints a permanent line above the status line.
func (p *progress) keep(line string) {
	if p.w == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	fmt.Fprintf(p.w, "%s%s\n", wipe, line)
}

func (p *progress) draw() {
	began := time.Now()
	tick := time.NewTicker(progressEvery)
	defer tick.Stop()
	for {
		select {
		case <-p.done:
			fmt.Fprint(p.w, wipe)
			return
		case <-tick.C:
		}
		p.mu.Lock()
		fmt.Fprintf(p.w, "%s%4.0f s  %s", wipe, time.Since(began).Seconds(), p.text)
		p.mu.Unlock()
	}
}

// stop wipes the line.
func (p *progress) stop() {
	close(p.done)
	p.stopped.Wait()
}
