package main

import (
	"fmt"
	"sync"
	"time"

	"lockstep/cmd/lockstep/importer"
)

// importMeter measures an import. Rows of earlier runs don't count towards the rate.
type importMeter struct {
	table string

	mu         sync.Mutex
	began      time.Time
	start, now importer.Progress
}

func newImportMeter(table string) *importMeter { return &importMeter{table: table, began: time.Now()} }

func (m *importMeter) set(p importer.Progress) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.now = p; p.Comparing {
		m.start, m.began = p, time.Now()
	}
}

func (m *importMeter) rate() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return (m.now.Records - m.start.Records) * 1000 / max(time.Since(m.began).Milliseconds(), 1)
}

func (m *importMeter) text() string {
	rate := m.rate()
	m.mu.Lock()
	defer m.mu.Unlock()
	text := m.table + ": " + counted(uint64(m.now.Records), "row")
	if m.now.Comparing {
		return text + " compared with the earlier run"
	}
	text += fmt.Sprintf(", %d rows/s", rate)
	if m.now.WaitsFor != "" {
		return text + ", waiting for the copy on " + m.now.WaitsFor
	}
	if gained := m.now.Share - m.start.Share; gained > 0 {
		left := time.Duration(float64(time.Since(m.began)) * (1 - m.now.Share) / gained)
		text += fmt.Sprintf(", %d%%, %s left", int(100*m.now.Share), left.Round(time.Second))
	}
	return text
}

// say prints a line on standard error. On a terminal it replaces the progress line.
func (r *importRun) say(text string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if text = plain(text); isTerminal(r.err) {
		text = "\r\x1b[K" + text
	}
	fmt.Fprintln(unescaped(r.err), text)
}

// note prints a remark and keeps it for the report.
func (r *importRun) note(text string) {
	r.say("note: " + text)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.notes = append(r.notes, text)
}
