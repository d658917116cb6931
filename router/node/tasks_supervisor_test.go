package node_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/engine/entry"
	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/router/tasks"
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
	nodes[2].must("PUT", "/v1/groups/bank/settings", `{"last_copy": "serve", "moves": "manual"}`)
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

// fenced reports whether the holder of a task's epoch can no longer write.
func (m *member) fenced(group, task string, epoch uint64) error {
	doc := fmt.Sprintf(`{"steps": [{"expect_task": {"task": %q, "epoch": %d}}]}`, task, epoch)
	status, _, text := m.ask("POST", "/v1/groups/"+group+"/transactions", "application/json", []byte(doc))
	if status != http.StatusConflict || !strings.Contains(text, `"code":"fenced"`) {
		return fmt.Errorf("%d %s", status, text)
	}
	return nil
}

// A deleted task is revoked even if it is first redefined in another group.
func TestSlowATaskThatMovesToAnotherGroupIsTakenBack(t *testing.T) {
	t.Parallel()
	nodes := three(t)
	n1, n2 := nodes[0], nodes[1]
	n1.must("POST", "/v1/groups", `{"name": "alone", "nodes": ["n1"]}`)
	n1.must("PUT", "/v1/tasks/sweep", `{"group": "bank"}`)
	n1.assign("sweep", n2, entry.ReasonNormal)
	held := n2.task("/v1/tasks/sweep")
	if held.Holder != "n2" {
		t.Fatalf("%+v", held)
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	// Delete and define in one step, so that no node sees the state in between.
	row := map[string]string{"name": "sweep", "group": "alone", "definition": `{"group":"alone"}`}
	if err := node.EditCatalog(ctx, n1.Node, row, map[string]any{"update": map[string]any{"table": "tasks", "key": []string{"params.row.name"},
		"set": map[string]string{"group": "params.row.group", "definition": "params.row.definition", "version": "tx.revision"}}}); err != nil {
		t.Fatal(err)
	}
	eventually(t, func() error { return n2.fenced("bank", "sweep", held.Epoch) })
}

// Tasks keep working without a catalog majority. A deleted task that can't be revoked yet doesn't
// delay the notifications of others.
func TestSlowADeletedTaskKeepsNoOtherWaiting(t *testing.T) {
	t.Parallel()
	var told atomic.Int64
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, rq *http.Request) {
		if strings.HasSuffix(rq.Header.Get("X-Lockstep-Delivery"), "/assigned") {
			told.Add(1)
		}
	}))
	t.Cleanup(hook.Close) // after the nodes, which tell it that they stop
	nodes := three(t)
	n1 := nodes[0]
	n1.stop()
	n1.cfg.WebhookHosts = []string{"127.0.0.1"}
	n1.start()
	n1.awaitReady()
	n1.must("POST", "/v1/groups", `{"name": "alone", "nodes": ["n1"]}`)
	n1.must("PUT", "/v1/tasks/sweep", `{"group": "alone", "webhook": "`+hook.URL+`"}`)
	eventually(t, func() error {
		if told.Load() == 0 {
			return fmt.Errorf("no notification of the first assignment")
		}
		return nil
	})
	nodes[1].crash()
	nodes[2].crash()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	assign := func(task string) {
		t.Helper()
		if err := node.Assign(ctx, n1.Node, "alone", task, n1.Node, entry.ReasonNormal); err != nil {
			t.Fatal(err)
		}
	}
	for i := range 20 { // the test would time out if each waited for the catalog
		assign(fmt.Sprintf("gone-%d", i))
	}
	for range 3 {
		before := told.Load()
		assign("sweep")
		eventually(t, func() error {
			if told.Load() == before {
				return fmt.Errorf("no notification of the assignment")
			}
			return nil
		})
	}
}

// trouble finds a problem in a status.
func trouble(s *api.ClusterStatus, what string) *api.Trouble {
	i := slices.IndexFunc(s.Troubles, func(x api.Trouble) bool { return strings.Contains(x.What, what) })
	if i < 0 {
		return nil
	}
	return &s.Troubles[i]
}

// Status reports a task that has no candidate, is not allowed on its holder, or keeps failing
// (patent, paragraph 39). It omits deleted tasks and surplus slots.
func TestSlowStatusReportsTaskProblems(t *testing.T) {
	t.Parallel()
	hook := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTeapot) }))
	defer hook.Close()
	nodes := three(t, func(cfg *node.Config) {
		// A stopping node would try to tell the failing webhook of the release for a long time.
		cfg.Overrides.TaskTimes = tasks.Times{FirstPause: 50 * time.Millisecond, TellLoss: 100 * time.Millisecond}
	})
	n1 := nodes[0]
	n1.stop()
	n1.cfg.WebhookHosts = []string{"127.0.0.1"}
	n1.start()
	n1.awaitReady()
	n1.must("POST", "/v1/groups", `{"name": "alone", "nodes": ["n1"]}`)
	n1.must("PUT", "/v1/policies/nowhere", `{"policy": "nowhere", "task": "ghost", "require": ["node.name == 'n9'"]}`)
	n1.must("PUT", "/v1/policies/many", `{"policy": "many", "task": "mailer", "count": 9}`)
	n1.must("PUT", "/v1/tasks/ghost", `{"group": "bank"}`)
	n1.must("PUT", "/v1/tasks/mailer", `{"group": "bank"}`)
	n1.must("PUT", "/v1/tasks/refused", `{"group": "bank", "run": ["sweep"]}`)
	n1.must("PUT", "/v1/tasks/failing", fmt.Sprintf(`{"group": "alone", "webhook": %q}`, hook.URL))
	for i := range 5 {
		n1.must("PUT", fmt.Sprintf("/v1/tasks/a%d", i), `{"group": "bank"}`)
	}
	n1.untilStatus("tasks are not done", func(s *api.ClusterStatus) bool {
		ghost, refused, failing, many := trouble(s, "nobody holds the task ghost of bank"), trouble(s, "holds the task refused of bank, but can't run it"),
			trouble(s, "the task failing of alone fails on n1"), trouble(s, "the task mailer of bank has 3 holders, and its policy wants 9")
		return ghost != nil && refused != nil && failing != nil && many != nil && strings.Contains(refused.What, "can start no commands") && strings.Contains(failing.What, "418") &&
			slices.ContainsFunc(s.Groups, func(g api.GroupStatus) bool { return len(g.Tasks) >= 3+1+9+1+5 })
	})
	for _, path := range []string{"policies/many", "policies/nowhere", "tasks/refused", "tasks/failing", "tasks/a0", "tasks/a1", "tasks/a2", "tasks/a3", "tasks/a4"} {
		n1.must("DELETE", "/v1/"+path, "")
	}
	n1.untilStatus("all is well", func(s *api.ClusterStatus) bool {
		i := slices.IndexFunc(s.Groups, func(g api.GroupStatus) bool { return g.Name == "bank" })
		var names []string
		for _, t := range s.Groups[i].Tasks {
			names = append(names, t.Task)
		}
		slices.Sort(names)
		return len(s.Troubles) == 0 && slices.Equal(names, []string{"backup", "ghost", "mailer", "primary", "verify"})
	})
}
