package node_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"lockstep/txlog/testkit/wait"
)

// patience bounds what should come within a second or two.
const patience = wait.Patience

// eventually tries until it works: the error is what is seen instead.
func eventually(t *testing.T, try func() error) {
	t.Helper()
	wait.Works(t, try)
}

// awaits waits for a condition that nodes are asked for, and shows their last answers if it
// does not come.
func awaits(t *testing.T, what string, is func() bool) {
	t.Helper()
	wait.Until(t, what, func() (string, bool) { holds := is(); return answersIn(t), holds })
}

// answers are the last ones of each node, by the test that asked.
var answers sync.Map

func testOf(t *testing.T) string {
	name, _, _ := strings.Cut(t.Name(), "/")
	return name
}

// answered notes what a node answered last.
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
		m.t.Fatalf("waited %s in vain: %s is ready. It answers %d %s", patience, m.cfg.Name, status, text)
	}
}
