package node_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"lockstep/txlog/testkit/wait"
)

// patience is the timeout for events that normally take a second or two.
const patience = wait.Patience

// eventually retries until there is no error. The error describes the current state.
func eventually(t *testing.T, try func() error) {
	t.Helper()
	wait.Works(t, try)
}

// awaits waits for a condition on nodes, and shows their last answers on timeout.
func awaits(t *testing.T, what string, is func() bool) {
	t.Helper()
	wait.Until(t, what, func() (string, bool) { holds := is(); return answersIn(t), holds })
}

// answers holds each node's last answer, per test.
var answers sync.Map

func testOf(t *testing.T) string {
	name, _, _ := strings.Cut(t.Name(), "/")
	return name
}

// answered records a node's last answer.
func (m *member) answered(method, path string, status int, text string) {
	last := fmt.Sprintf("%s %s at %s: %d %.2000s", method, path, m.cfg.Name, status, text)
	of, _ := answers.LoadOrStore(testOf(m.t), new(sync.Map))
	of.(*sync.Map).Store(m.cfg.Name, last)
}

func answersIn(t *testing.T) string {
	of, ok := answers.Load(testOf(t))
	if !ok {
		return "no answer of any node"
	}
	var all strings.Builder
	of.(*sync.Map).Range(func(_, last any) bool { fmt.Fprintln(&all, last); return true })
	return all.String()
}

// awaitReady waits until the node is first ready for traffic.
func (m *member) awaitReady() {
	m.t.Helper()
	select {
	case <-m.Ready():
		return
	default:
	}
	select {
	case <-m.Ready():
	case err := <-m.Failed():
		m.t.Fatalf("%s can't go on: %v", m.cfg.Name, err)
	case <-time.After(patience):
		status, _, text := m.ask("GET", "/readyz", "", nil)
		m.t.Fatalf("timed out after %s waiting for %s to be ready: %d %s", patience, m.cfg.Name, status, text)
	}
}
