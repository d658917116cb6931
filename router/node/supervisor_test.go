package node_test

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/router/api"
)

// untilTask waits until a task meets a condition.
func (m *member) untilTask(name, what string, is func(s *api.TaskStatus) bool) (s api.TaskStatus) {
	m.t.Helper()
	eventually(m.t, func() error {
		if s = m.task("/v1/tasks/" + name + "?group=bank"); !is(&s) {
			return fmt.Errorf("%s finds the task %s not %s: %+v", m.cfg.Name, name, what, s)
		}
		return nil
	})
	return s
}

// Tasks are assigned automatically. If a holder stops, its tasks move with a reason and don't move
// back. Transactions continue throughout.
func TestSlowTheSupervisorAssignsTasks(t *testing.T) {
	nodes := three(t)
	nodes[0].must("PUT", "/v1/tasks/sweep", `{"group": "bank"}`)
	for _, name := range []string{"sweep", "verify", "backup"} {
		s := nodes[1].untilTask(name, "assigned", func(s *api.TaskStatus) bool { return s.Holder != "" })
		if s.Reason != "normal" || s.Epoch == 0 || s.Why == "" {
			t.Errorf("%s: %+v", name, s)
		}
	}
	primary := nodes[1].status().Groups[0].Primary
	if s := nodes[1].task("/v1/tasks/backup?group=bank"); s.Holder == primary {
		t.Errorf("backup is held by the primary: %+v", s)
	}
	first := nodes[1].task("/v1/tasks/sweep?group=bank")
	var gone *member
	var left []*member
	for _, n := range nodes {
		if n.cfg.Name == first.Holder {
			gone = n
		} else {
			left = append(left, n)
		}
	}
	gone.must("GET", "/v1/groups/bank/schema", "") // it can give back only what its replica knows that it holds
	gone.stop()
	s := left[0].untilTask("sweep", "held by another", func(s *api.TaskStatus) bool { return s.Holder != "" && s.Holder != first.Holder })
	reasons := ""
	for _, a := range s.History {
		reasons += a.Reason + ":" + a.Holder + " "
		if a.Epoch > first.Epoch && a.Holder == first.Holder {
			t.Errorf("the node that was stopping got the task again: %+v", a)
		}
	}
	if !strings.Contains(reasons, "shutdown: ") || s.Epoch <= first.Epoch {
		t.Errorf("the node that stopped gave it back, and the history is %s; the task %+v", reasons, s)
	}
	left[0].must("POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "a", "owner": "A", "balance": 100}}`)
	gone.start()
	gone.awaitReady()
	gone.untilStatus("all are there", func(s *api.ClusterStatus) bool { return s.Groups[0].GroupHealth.Status == api.HealthAvailable })
	if now := gone.task("/v1/tasks/sweep?group=bank"); now.Epoch != s.Epoch || now.Holder != s.Holder {
		t.Errorf("the first holder is back, and the task went from %+v to %+v", s, now)
	}
}

// A settings update at any node changes only the given keys. A new heartbeat interval applies
// immediately.
func TestSlowGroupSettings(t *testing.T) {
	t.Parallel()
	nodes := three(t)
	if text := nodes[0].must("GET", "/v1/groups/bank/settings", ""); !strings.Contains(text, `"heartbeat":"100ms"`) || !strings.Contains(text, `"key_retention":"24h"`) {
		t.Errorf("the defaults are %s", text)
	}
	nodes[1].must("PUT", "/v1/groups/bank/settings", `{"heartbeat": "50ms"}`)
	nodes[2].must("PUT", "/v1/groups/bank/settings", `{"last_copy": "serve"}`)
	want := `"heartbeat":"50ms","heartbeat_retries":3,"heartbeat_timeout":"300ms","key_retention":"24h","last_copy":"serve"`
	for _, n := range nodes {
		if text := n.must("GET", "/v1/groups/bank/settings", ""); !strings.Contains(text, want) {
			t.Errorf("%s has %s", n.cfg.Name, text)
		}
	}
	for body, pointer := range map[string]string{
		`{"heartbeats": "1s"}`:   `"pointer":"/heartbeats"`,
		`{"heartbeat": "1h"}`:    `"pointer":"/heartbeat"`,
		`{"heartbeat": "250ms"}`: `"pointer":"/heartbeat_timeout"`,
	} {
		status, _, text := nodes[0].ask("PUT", "/v1/groups/bank/settings", "application/json", []byte(body))
		if status != 422 || !strings.Contains(text, pointer) {
			t.Errorf("%s: %d %s", body, status, text)
		}
	}
	// Repeating a definition gets 200. A different one with the same name gets 409 already_exists.
	for rest, want := range map[string]string{
		``: "",
		`, "settings": {"last_copy": "serve", "heartbeat": "50ms"}`:                       "",
		`, "settings": {"replace_after": "1m"}`:                                           "", // the default
		`, "settings": {"last_copy": "stop", "heartbeat": "50ms", "replace_after": "2m"}`: "last_copy, replace_after",
		`, "settings": {"heartbeat": null}`:                                               "heartbeat",
		`, "labels": {"app": "bank"}`:                                                     "labels",
	} {
		status, _, text := nodes[0].ask("POST", "/v1/groups", "application/json", []byte(`{"name": "bank", "nodes": ["n1", "n2", "n3"]`+rest+`}`))
		if want == "" && status != 200 || want != "" && (status != 409 || !strings.Contains(text, `"code":"already_exists"`) || !strings.Contains(text, want)) {
			t.Errorf("made again with %s: %d %s", rest, status, text)
		}
	}
	if status, _, text := nodes[0].ask("PUT", "/v1/groups/none/settings", "application/json", []byte(`{}`)); status != 404 {
		t.Errorf("an unknown group: %d %s", status, text)
	}
	// Settings that affect execution go through the group's log, so all replicas keep keys equally
	// long.
	nodes[0].must("PUT", "/v1/groups/bank/settings", `{"key_retention": "1h"}`)
	for _, n := range nodes {
		n.until("keys are kept for an hour", func(g api.GroupStatus) bool { return g.KeyWindowSeconds == 3600 })
	}
}
