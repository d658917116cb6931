package dev

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"lockstep/router/client"
	"lockstep/txlog/child"
	"lockstep/txlog/testkit/wait"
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

// The failed request would only say that the connection was refused.
func TestANodeThatEndsDuringTheSetupIsNamed(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, `{"status": "ok", "nodes": [{"name": "n1"}]}`)
	}))
	defer node.Close()
	m := &member{name: "n1", http: node.Listener.Addr().String(), data: t.TempDir(), log: filepath.Join(t.TempDir(), "log"), args: []string{"-c", "echo no space; exit 4"}}
	c := &Cluster{members: []*member{m}, launcher: child.NewLauncher()}
	defer c.launcher.Close()
	c.o = Options{Executable: "/bin/sh", Setup: func(context.Context, *client.Client, Options) error {
		if err := c.launch(m); err != nil || !m.proc.EndsWithin(wait.Patience) {
			t.Fatal("it has not ended:", err)
		}
		return errors.New("connection refused")
	}}
	ctx, cancel := context.WithTimeout(t.Context(), wait.Patience)
	defer cancel()
	if err := c.createGroup(ctx); err == nil || !strings.Contains(err.Error(), "n1 ended") || !strings.Contains(err.Error(), "no space") {
		t.Errorf("got %v", err)
	}
}
