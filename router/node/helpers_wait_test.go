package node_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"lockstep/router/api"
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

func awaitsAll(t *testing.T, all []*member, what string, is func(*member) bool) {
	t.Helper()
	for _, n := range all {
		awaits(t, what+" at "+n.cfg.Name, func() bool { return is(n) })
	}
}

// answerHas waits until a caller's answer contains a text. Refusals count as answers.
func (m *member) answerHas(token, path, text string) {
	m.t.Helper()
	awaits(m.t, path+" has "+text, func() bool { _, got := m.as(token, "GET", path, ""); return strings.Contains(got, text) })
}

// untilStatus waits until a node's cluster status meets a condition.
func (m *member) untilStatus(what string, is func(s *api.ClusterStatus) bool) api.ClusterStatus {
	m.t.Helper()
	return wait.Until(m.t, m.cfg.Name+" finds that "+what, func() (api.ClusterStatus, bool) { s := m.status(); return s, is(&s) })
}

// until waits for a state of the bank as this node sees it.
func (m *member) until(what string, is func(api.GroupStatus) bool) api.GroupStatus {
	m.t.Helper()
	return wait.Until(m.t, what+" at "+m.cfg.Name, func() (api.GroupStatus, bool) { g := m.group(); return g, is(g) })
}

// awaitMetric waits until a node's metrics contain a line.
func (m *member) awaitMetric(line string) {
	m.t.Helper()
	m.awaitText("/metrics", line)
}

// awaitText waits until the answer to a GET contains a text. Each request must succeed.
func (m *member) awaitText(path, text string) {
	m.t.Helper()
	awaits(m.t, path+" has "+text, func() bool { return strings.Contains(m.must("GET", path, ""), text) })
}

func (m *member) awaitFormat(format uint32) {
	m.t.Helper()
	awaits(m.t, "the cluster has its format", func() bool { return m.format().Version == format })
}
