package dev

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

// If one of three nodes was killed, Ctrl-C leaves the last node without a majority. It can't finish
// pending work, so dev neither waits for it nor reports an error.
func TestTheLastNodesAreNotWaitedFor(t *testing.T) {
	l := newLauncher()
	defer l.close()
	log := filepath.Join(t.TempDir(), "log")
	p, err := l.launch("/bin/sh", []string{"-c", `trap "" TERM; echo busy; while :; do sleep 0.1; done`}, t.TempDir(), log)
	if err != nil {
		t.Fatal(err)
	}
	poll := time.NewTicker(pollEvery)
	defer poll.Stop()
	for range poll.C {
		text, err := os.ReadFile(log)
		if err != nil {
			t.Fatal(err)
		}
		if len(text) > 0 || p.ended() {
			break
		}
	}
	left := newSurvivors(2, 3)
	left.ended()
	if p.stop(left.few) {
		t.Error("stop waited for the full timeout")
	}
	if took := time.Since(p.began); took < minorityStopTime {
		t.Errorf("the process had only %v to exit", took)
	}
}
