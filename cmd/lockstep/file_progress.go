package main

import (
	"fmt"
	"sync"
	"time"

	"lockstep/router/client"
)

// fileMeter measures a transfer. Bytes of earlier runs don't count towards the rate.
type fileMeter struct {
	path  string
	size  int64 // 0: unknown
	began time.Time

	mu  sync.Mutex
	now client.FileProgress
}

func newFileMeter(path string, size int64) *fileMeter {
	return &fileMeter{path: path, size: size, began: time.Now()}
}

func (m *fileMeter) set(p client.FileProgress) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.now = p
}

// Write counts downloaded bytes.
func (m *fileMeter) Write(p []byte) (int, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.now.Bytes += int64(len(p))
	return len(p), nil
}

func (m *fileMeter) text() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	done := m.now.Bytes
	rate := (done - m.now.Skipped) * 1000 / max(time.Since(m.began).Milliseconds(), 1)
	text := fmt.Sprintf("%s: %s, %s/s", m.path, fileSize(done), fileSize(rate))
	if m.size >= done && rate > 0 {
		text += fmt.Sprintf(", %d%%, %s left", 100*done/m.size, time.Duration((m.size-done)/rate)*time.Second)
	}
	return text
}

// showFileProgress redraws a line on a terminal, and otherwise prints one now and then.
func showFileProgress(a *app, m *fileMeter) (stop func()) {
	return a.loggedProgress(m.text, func(line string) { fmt.Fprintln(a.err, plain(line)) })
}
