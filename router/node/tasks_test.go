package node_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"sync"
	"testing"

	"lockstep/engine/entry"
	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/router/node/catalog"
	"lockstep/router/tasks"
)

// defineOwnTask defines a task of the bank whose name no other test uses.
func (m *member) defineOwnTask() (name, path string) {
	m.t.Helper()
	name = m.bank + "-sweep"
	path = "/v1/tasks/" + name
	m.must("PUT", path, fmt.Sprintf(`{"group": %q}`, m.bank))
	return name, path
}

// assign assigns a task of the bank, as a supervisor would.
func (m *member) assign(task string, holder *member, reason entry.Reason) {
	m.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	var to *node.Node
	if holder != nil {
		to = holder.Node
	}
	if err := node.Assign(ctx, m.Node, m.bank, task, to, reason); err != nil {
		m.t.Fatal(err)
	}
}

// Task definitions are idempotent. Application task names are unique in the cluster. Built-in tasks
// exist in every group and take ?group=.
func TestSlowTasksAreDefinedAtAnyNode(t *testing.T) {
	t.Parallel()
	nodes := three(t)
	n1, n2, n3 := nodes[0], nodes[1], nodes[2]
	n1.must("POST", "/v1/groups", `{"name": "alone", "nodes": ["n1"]}`)
	doc := `{"group": "bank", "labels": {"team": "ops"}, "payload": {"every": 3}}`
	status, head, text := n2.ask("PUT", "/v1/tasks/sweep", "application/json", []byte(doc))
	version := head.Get("ETag")
	if status != 201 || version == "" || !strings.Contains(text, `"payload":{"every":3}`) {
		t.Fatalf("%d %v %s", status, head, text)
	}
	if status, head, text := n3.ask("PUT", "/v1/tasks/sweep", "application/json", []byte(`{"payload": {"every": 3.0}, "labels": {"team": "ops"}, "group": "bank"}`)); status != 200 || head.Get("ETag") != version {
		t.Errorf("the same again: %d %v %s", status, head, text)
	}
	const relabelled = "group: bank\nlabels: {team: night}\n"
	n3.send("PUT", "/v1/tasks/sweep", relabelled, `If-Match: "1"`).is(http.StatusPreconditionFailed)
	if a := n3.send("PUT", "/v1/tasks/sweep", relabelled, "If-Match: "+version).is(http.StatusOK); a.header.Get("ETag") == version {
		t.Errorf("the changed task still has the version %s", version)
	}
	n1.refuses("PUT", "/v1/tasks/sweep", `{"group": "alone"}`, 409, "already_exists", "task of the group bank")
	n1.refuses("PUT", "/v1/tasks/other", `{"group": "nowhere"}`, 404, "unknown_group", "nowhere")
	n1.refuses("PUT", "/v1/tasks/primary", `{"group": "bank"}`, 422, "invalid", "choose another name")
	n1.refuses("PUT", "/v1/tasks/other", `{"group": "bank", "webhook": "mailto:me"}`, 422, "invalid", "/webhook")
	n1.refuses("PUT", "/v1/tasks/other", `{"group": "bank", "cmd": ["x"]}`, 400, "malformed", "/cmd")
	n1.refuses("GET", "/v1/tasks/primary", "", 400, "ambiguous", "?group=")
	n1.refuses("GET", "/v1/tasks/other", "", 404, "not_found", "other")
	n1.refuses("GET", "/v1/tasks/sweep?group=alone", "", 404, "not_found", "alone")
	n1.refuses("DELETE", "/v1/tasks/primary", "", 422, "invalid", "every group has")
	// The suggested alternative to deleting it works.
	n1.must("PUT", "/v1/policies/nightly", `{"policy": "nightly", "task": "verify", "schedule": "0 3 * * *"}`)
	if s := n1.task("/v1/tasks/verify?group=bank"); s.Schedule != "0 3 * * *" {
		t.Errorf("with a schedule: %+v", s)
	}
	n1.refuses("DELETE", "/v1/tasks/verify", "", 422, "invalid", "store that policy without its schedule")
	n1.must("PUT", "/v1/policies/nightly", `{"policy": "nightly", "task": "verify"}`)
	if s := n1.task("/v1/tasks/verify?group=bank"); s.Schedule != "" {
		t.Errorf("without a schedule: %+v", s)
	}
	n1.refuses("POST", "/v1/tasks/sweep/release", `{"epoch": 9999}`, 409, "fenced", "not held under epoch 9999")
	n1.refuses("POST", "/v1/tasks/sweep/release", `{}`, 422, "invalid", "/epoch")

	// A node without a replica reports the group's tasks too.
	for _, m := range nodes {
		if s := m.task("/v1/tasks/primary?group=alone"); s.Holder != "n1" || s.Kind != "primary" || s.Epoch == 0 || len(s.History) == 0 {
			t.Errorf("%s: %+v", m.cfg.Name, s)
		}
		var list struct{ Tasks []api.TaskStatus }
		decode(t, m.must("GET", "/v1/tasks", ""), &list)
		var names []string
		for _, s := range list.Tasks {
			names = append(names, s.Group+"/"+s.Task)
		}
		if got := strings.Join(names, " "); !strings.Contains(got, "alone/primary") || !strings.Contains(got, "bank/primary") || !strings.Contains(got, "bank/sweep") {
			t.Errorf("%s lists %s", m.cfg.Name, got)
		}
	}
	// Deleting a group deletes its tasks.
	n3.must("PUT", "/v1/tasks/solo", `{"group": "alone"}`)
	n2.must("DELETE", "/v1/groups/alone", "")
	n1.refuses("GET", "/v1/tasks/solo", "", 404, "not_found", "solo")
	if err := node.EditCatalog(t.Context(), n2.Node, catalog.CreatedCounter+"solo",
		json.RawMessage(`{"get": {"table": "counters", "key": ["params.row"], "as": "left", "optional": true}}`),
		json.RawMessage(`{"require": {"expr": "left == null", "code": "left"}}`)); err != nil {
		t.Errorf("the catalog keeps the counter of a deleted group's task: %v", err)
	}
	n1.must("PUT", "/v1/tasks/solo", `{"group": "bank"}`)
	n2.must("DELETE", "/v1/tasks/sweep", "")
	n3.refuses("GET", "/v1/tasks/sweep", "", 404, "not_found", "sweep")
	n3.refuses("DELETE", "/v1/tasks/sweep", "", 404, "not_found", "sweep")
}

// Redefining a task returns the new definition, even if the node must ask another for the holder.
func TestATaskIsAnsweredAsItWasPut(t *testing.T) {
	t.Parallel()
	nodes := sharedCluster(t, 3, 1)
	for i := range 60 {
		m := nodes[1+i%2]
		var s api.TaskStatus
		decode(t, m.must("PUT", "/v1/tasks/"+m.bank+"-sweep", fmt.Sprintf(`{"group": %q, "payload": %d}`, m.bank, i)), &s)
		if s.Definition == nil || string(s.Payload) != fmt.Sprint(i) {
			t.Fatalf("%s answers the definition %d with version %d: %s", m.cfg.Name, i, s.Version, s.Payload)
		}
	}
}

// At any node, a former holder's transaction aborts with fenced, and the current holder's commits.
func TestAStaleHolderIsFenced(t *testing.T) {
	t.Parallel()
	nodes := sharedCluster(t, 3, 3)
	group := nodes[0].bankPath()
	n1, n2, n3 := nodes[0], nodes[1], nodes[2]
	n1.must("POST", group+"/transactions", `{"procedure": "open", "params": {"id": "a", "owner": "A", "balance": 100}}`)
	task, path := n1.defineOwnTask()
	write := func(m *member, epoch uint64) string {
		doc := fmt.Sprintf(`{"steps": [{"expect_task": {"task": %q, "epoch": %d}}, {"update": {"table": "accounts", "key": ["'a'"], "set": {"balance": "row.balance - 1"}}}]}`, task, epoch)
		_, _, text := m.ask("POST", group+"/transactions", "application/json", []byte(doc))
		return text
	}
	n1.assign(task, n2, entry.ReasonNormal)
	first := n2.task(path)
	if first.Holder != "n2" || first.Reason != "normal" {
		t.Fatalf("%+v", first)
	}
	if text := write(n2, first.Epoch); !strings.Contains(text, `"status":"committed"`) {
		t.Errorf("the holder's transaction: %s", text)
	}
	// A waiting client gets the next assignment and its reason.
	told := make(chan api.TaskStatus)
	go func() { told <- n3.task(fmt.Sprint(path, "?after_epoch=", first.Epoch)) }()
	n1.assign(task, n3, entry.ReasonRecovery)
	second := <-told
	if second.Holder != "n3" || second.Reason != "recovery" || second.Epoch <= first.Epoch || len(second.History) < 2 {
		t.Errorf("%+v", second)
	}
	for _, m := range nodes {
		if text := write(m, first.Epoch); !strings.Contains(text, `"code":"fenced"`) || !strings.Contains(text, `"status":409`) {
			t.Errorf("the stale holder's transaction at %s: %s", m.cfg.Name, text)
		}
		if text := write(m, second.Epoch); !strings.Contains(text, `"status":"committed"`) {
			t.Errorf("the new holder's transaction at %s: %s", m.cfg.Name, text)
		}
	}
	// A released task has no holder. Releasing it again is not an error.
	release := fmt.Sprintf(`{"epoch": %d}`, second.Epoch)
	n1.must("POST", path+"/release", release)
	n2.must("POST", path+"/release", release)
	n1.refuses("POST", path+"/release", fmt.Sprintf(`{"epoch": %d}`, first.Epoch), 409, "fenced", "not held under epoch")
	if text := write(n3, second.Epoch); !strings.Contains(text, `"code":"fenced"`) {
		t.Errorf("after the release: %s", text)
	}
}

// At the request's deadline, a wait returns the current state.
func TestAWaitForATaskEndsInTime(t *testing.T) {
	t.Parallel()
	n := cluster(t, 1, 0)[0]
	n.must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n1"]}`)
	n.must("PUT", "/v1/tasks/sweep", `{"group": "bank"}`)
	if s := n.task("/v1/tasks/sweep?after_epoch=1000&timeout=300ms"); s.Epoch >= 1000 {
		t.Errorf("%+v", s)
	}
	// A task without a candidate is unassigned, with a reason for each node.
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	if err := node.PutPolicy(ctx, n.Node, "far", `{"policy":"far","require":["node.labels.zone == 'far'"],"task":"lonely"}`); err != nil {
		t.Fatal(err)
	}
	n.must("PUT", "/v1/tasks/lonely", `{"group": "bank"}`)
	if s := n.task("/v1/tasks/lonely"); s.Status != "unassigned" || !strings.Contains(s.Why, "n1") || !strings.Contains(s.Why, "zone") {
		t.Errorf("%+v", s)
	}
}

// A webhook is called when its node gains or loses a task. Any node reports a forbidden webhook,
// with the fix. A deleted task is revoked.
func TestTheHolderDoesWhatATaskSays(t *testing.T) {
	t.Parallel()
	var deliveries sync.Map // a busy machine may briefly make the holder suspect, causing more calls
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, rq *http.Request) {
		deliveries.Store(path.Base(rq.Header.Get("X-Lockstep-Delivery")), true)
	}))
	defer hook.Close()
	nodes := three(t)
	n1, n2, n3 := nodes[0], nodes[1], nodes[2]
	n1.stop()
	n1.cfg.WebhookHosts = []string{"127.0.0.1"}
	n1.start()
	n1.awaitReady()
	n1.must("PUT", "/v1/tasks/sweep", `{"group": "bank", "webhook": "`+hook.URL+`/told"}`)
	n2.assign("sweep", n1, entry.ReasonMaintenance)
	told := func(event string) func() error {
		return func() error {
			if _, ok := deliveries.Load(event); !ok {
				return fmt.Errorf("the webhook never received %s", event)
			}
			return nil
		}
	}
	eventually(t, told("assigned"))
	eventually(t, func() error {
		s := n3.task("/v1/tasks/sweep")
		if s.Holder != "n1" { // a busy machine may have briefly made it suspect
			n2.assign("sweep", n1, entry.ReasonMaintenance)
		}
		if s.Execution == nil || s.Execution.Phase != tasks.PhaseTold {
			return fmt.Errorf("%+v", s.Execution)
		}
		return nil
	})
	deliveries.Clear()
	// Without a policy the task would leave the node that may not call the webhook.
	n2.must("PUT", "/v1/policies/second", `{"policy": "second", "task": "sweep", "require": ["node.name == 'n2'"]}`)
	eventually(t, told("released"))
	eventually(t, func() error {
		if s := n3.task("/v1/tasks/sweep"); s.Execution == nil || s.Execution.Phase != tasks.PhaseRefused || !strings.Contains(s.Execution.Detail, "tasks.webhook_hosts") {
			return fmt.Errorf("%+v", s.Execution)
		}
		return nil
	})
	held := n3.task("/v1/tasks/sweep").Epoch
	n3.must("DELETE", "/v1/tasks/sweep", "")
	eventually(t, func() error {
		status, _, text := n3.ask("POST", "/v1/groups/bank/transactions", "application/json",
			[]byte(fmt.Sprintf(`{"steps": [{"expect_task": {"task": "sweep", "epoch": %d}}]}`, held)))
		if status != http.StatusConflict {
			return fmt.Errorf("%d %s", status, text)
		}
		return nil
	})
	n3.must("PUT", "/v1/tasks/sweep", `{"group": "bank"}`)
	eventually(t, func() error {
		s := n3.task("/v1/tasks/sweep")
		for _, h := range s.History {
			if h.Epoch > held && h.Holder == "" && h.Reason == "shutdown" {
				return nil
			}
		}
		return fmt.Errorf("%+v", s)
	})
}

// Each slot of a task has its own name and epoch, which its holder uses to write.
func TestATaskMayHaveSeveralHolders(t *testing.T) {
	t.Parallel()
	nodes := three(t)
	n1, n2, n3 := nodes[0], nodes[1], nodes[2]
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	if err := node.PutPolicy(ctx, n2.Node, "two", `{"count":2,"policy":"two","task":"work"}`); err != nil {
		t.Fatal(err)
	}
	n1.must("PUT", "/v1/tasks/work", `{"group": "bank"}`)
	var s api.TaskStatus
	eventually(t, func() error {
		if s = n3.task("/v1/tasks/work"); len(s.Holders) != 2 || s.Holders[0].Holder == "" || s.Holders[1].Holder == "" {
			return fmt.Errorf("%+v", s)
		}
		return nil
	})
	first, second := s.Holders[0], s.Holders[1]
	if first.Slot != "work" || second.Slot != "work#2" || first.Holder == second.Holder || first.Epoch == second.Epoch {
		t.Errorf("the holders are %+v", s.Holders)
	}
	for _, c := range []struct {
		slot  string
		epoch uint64
		want  int
	}{{"work", first.Epoch, 200}, {"work#2", second.Epoch, 200}, {"work", second.Epoch, 409}, {"work#2", first.Epoch, 409}} {
		doc := fmt.Sprintf(`{"steps": [{"expect_task": {"task": %q, "epoch": %d}}]}`, c.slot, c.epoch)
		if got, _, text := n2.ask("POST", "/v1/groups/bank/transactions", "application/json", []byte(doc)); got != c.want {
			t.Errorf("%s: %d %s", doc, got, text)
		}
	}
	// Releasing an epoch frees only its slot.
	n1.must("POST", "/v1/tasks/work/release", fmt.Sprintf(`{"epoch": %d}`, second.Epoch))
	eventually(t, func() error {
		if s = n3.task("/v1/tasks/work"); s.Holders[1].Epoch <= second.Epoch+1 || s.Holders[1].Holder == "" || s.Holders[0].Epoch != first.Epoch {
			return fmt.Errorf("%+v", s.Holders)
		}
		return nil
	})
}
