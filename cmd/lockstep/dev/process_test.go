package dev

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"lockstep/txlog/child"
)

// If one of three nodes was killed, Ctrl-C leaves the last node without a majority. It can't finish
// pending work, so dev neither waits for it nor reports an error.
func TestTheLastNodesAreNotWaitedFor(t *testing.T) {
	l := child.NewLauncher()
	defer l.Close()
	log := filepath.Join(t.TempDir(), "log")
	p, err := l.Launch(exec.Command("/bin/sh", "-c", `trap "" TERM; echo busy; while :; do sleep 0.1; done`), log, child.Start)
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
		if len(text) > 0 || p.Ended() {
			break
		}
	}
	left := newSurvivors(2, 3)
	left.ended()
	if stop(p, left.few) {
		t.Error("stop waited for the full timeout")
	}
	if took := time.Since(p.Began); took < minorityStopTime {
		t.Errorf("the process had only %v to exit", took)
	}
}
