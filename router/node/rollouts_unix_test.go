//go:build unix

package node_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/router/tasks"
	"lockstep/txlog/testkit/wait"
)

const (
	crasher = "#!/bin/sh\necho \"no database at $PLACE\"\nexit 3\n"
	// verified makes a trial last until the test releases it.
	verified = `"verify": ["app", "verify"]`
)

// runsPrograms lets a node run deployed programs. The long lease keeps a busy machine from restarting them.
func runsPrograms(cfg *node.Config) {
	self, _ := os.Executable()
	cfg.Keeper, cfg.Deployed, cfg.OpenDeploy = []string{self, "keep"}, true, true
	cfg.Overrides.TaskTimes.Lease = time.Minute
}

// diary is a file in which programs note when they start and stop.
type diary struct {
	t    *testing.T
	path string
}

func newDiary(t *testing.T) diary { return diary{t, filepath.Join(t.TempDir(), "diary")} }

// program returns a version that keeps running. Its verify passes once the test has called release.
func (d diary) program(name string) string {
	return fmt.Sprintf(`#!/bin/sh
if [ "$1" = verify ]; then until [ -e %[2]q.%[1]s ]; do sleep 0.05; done; exit 0; fi
trap 'echo "$LOCKSTEP_SLOT stops" >>%[2]q; kill $!; exit 0' TERM
echo "$LOCKSTEP_SLOT starts %[1]s" >>%[2]q
sleep 3600 & wait
`, name, d.path)
}

func (d diary) release(name string) {
	if err := os.WriteFile(d.path+"."+name, nil, 0o600); err != nil {
		d.t.Fatal(err)
	}
}

// has waits until the diary has exactly these new lines.
func (d diary) has(lines ...string) {
	d.t.Helper()
	wait.Until(d.t, fmt.Sprintf("the programs have noted %q", lines), func() (string, bool) {
		text, _ := os.ReadFile(d.path)
		return string(text), string(text) == strings.Join(lines, "\n")+"\n"
	})
	if err := os.Truncate(d.path, 0); err != nil {
		d.t.Fatal(err)
	}
}

// verifies waits until a slot's trial has reached the command verify.
func (m *member) verifies(task, slot string) api.TaskStatus {
	m.t.Helper()
	return m.untilTask(task, "verifying", func(s *api.TaskStatus) bool {
		return s.Rollout.Slot == slot && s.Rollout.Why == "verify is running"
	})
}

func TestSlowARolloutReplacesOneHolderAtATime(t *testing.T) {
	t.Parallel()
	d := newDiary(t)
	nodes := cluster(t, 3, 3, runsPrograms)
	m := nodes[1]
	m.must("PUT", "/v1/policies/two", `{"policy": "two", "task": "app", "count": 2}`)
	m.define("app", `{"group": "bank", "payload": 1}`)
	before := m.untilTask("app", "held twice", func(s *api.TaskStatus) bool { return len(s.Holders) == 2 })

	// A task without a program gets its definition back.
	if s := m.rolledOut(m.deploy("bank", "app", crasher), api.RolloutFailed); s.Program != nil || s.Deployed != "" || s.Version != before.Version {
		t.Errorf("after a failure: %+v", s)
	}
	one := m.rolledOut(m.deploy("bank", "app", d.program("one")), api.RolloutDone)
	d.has("app starts one", "app#2 starts one")
	if again := nodes[2].deploy("bank", "app", d.program("one")); again.Rollout.ID != one.Rollout.ID || again.Version != one.Version {
		t.Errorf("the same request has begun another rollout: %+v", again.Rollout)
	}
	two := m.rolledOut(m.deploy("bank", "app", d.program("two")), api.RolloutDone)
	d.has("app stops", "app starts two", "app#2 stops", "app#2 starts two")

	s := m.rolledOut(m.deploy("bank", "app", crasher, `"env": {"PLACE": "home"}`), api.RolloutFailed)
	d.has("app stops", "app starts two")
	if r := s.Rollout; s.Deployed != two.Deployed || r.Node != s.Holder || !strings.Contains(r.Why, "exit code 3") || !slices.Contains(r.Output, "no database at home") {
		t.Errorf("after a failure: %+v, %+v", s, r)
	}
	if _, statuses := m.versions("bank", "app"); statuses != "failed current former failed" {
		t.Errorf("the versions are %s", statuses)
	}

	// A fix takes over the slot on trial, and a rollback restarts no other.
	m.deploy("bank", "app", d.program("three"), verified)
	m.verifies("app", "app")
	m.answers("", "GET", "/v1/status", "", 200, "is being rolled out: verify is running")
	m.deploy("bank", "app", d.program("four"), verified)
	d.has("app stops", "app starts three", "app stops", "app starts four")
	back := m.define("app", deployment("bank", d.program("two")))
	s = m.rolledOut(back, api.RolloutDone)
	d.has("app stops", "app starts two")
	if back.Version != two.Version || s.Version != two.Version || s.Holders[0].Epoch != before.Holders[0].Epoch || s.Holders[1].Epoch != before.Holders[1].Epoch {
		t.Errorf("the task was %+v, and is %+v", before, s)
	}

	// The rollout continues without the primary and the holder on trial.
	began := m.deploy("bank", "app", d.program("five"), verified)
	victim := slices.IndexFunc(nodes, func(n *member) bool { return n.cfg.Name == s.Holder })
	m = nodes[(victim+1)%3]
	m.verifies("app", "app")
	nodes[victim].lead()
	nodes[victim].crash()
	d.release("five")
	s = m.rolledOut(began, api.RolloutDone)
	m.untilTask("app", "running the new version twice", func(s *api.TaskStatus) bool {
		return !slices.ContainsFunc(s.Holders, func(h api.TaskHolder) bool {
			return h.Execution == nil || h.Execution.Version != began.Version || h.Execution.Phase != tasks.PhaseRunning
		})
	})
	want := "begun failed returned begun done begun done begun failed returned begun begun begun done begun done"
	if got := strings.Join(m.rolloutActions(""), " "); got != want {
		t.Errorf("the audit log has %s", got)
	}
}

func TestSlowWhatEndsOrDelaysARollout(t *testing.T) {
	t.Parallel()
	d := newDiary(t)
	m := cluster(t, 1, 1, runsPrograms)[0]
	onTrial := func(name string) api.TaskStatus {
		t.Helper()
		m.must("PUT", programURL("bank", "app", d.program(name)), d.program(name))
		var clients sync.WaitGroup
		for range 4 { // only one of them begins a rollout
			clients.Go(func() {
				if status, text := m.as("", "PUT", "/v1/tasks/app", deployment("bank", d.program(name), verified)); status/100 != 2 {
					t.Errorf("%d %s", status, text)
				}
			})
		}
		clients.Wait()
		d.has("app starts " + name)
		return m.verifies("app", "app")
	}
	m.define("app", `{"group": "bank"}`)
	onTrial("one")
	m.refuses("PUT", "/v1/tasks/app", `{"group": "bank", "payload": 1}`, 422, "invalid", "has a program")
	if s := m.define("app", `{"group": "bank"}`); s.Rollout != nil || s.Deployed != "" {
		t.Errorf("without a program: %+v", s)
	}
	d.has("app stops")
	onTrial("two")
	m.must("DELETE", "/v1/tasks/app", "")
	d.has("app stops")
	if got := strings.Join(m.rolloutActions(""), " "); got != "begun cancelled begun cancelled" {
		t.Errorf("the audit log has %s", got)
	}

	// A barrier keeps a version from being stored, but delays no rollout.
	began := onTrial("three")
	m.must("POST", transactions, `{"id": "cut", "hold": "1m", "parts": [{"group": "bank", "barrier": true}]}`)
	m.answers("", "PUT", "/v1/tasks/app?timeout=1", deployment("bank", d.program("one")), 409, "the task is unchanged")
	d.release("three")
	m.rolledOut(began, api.RolloutDone)

	// A rollout without a holder says why it waits, and continues when there is one.
	m.must("POST", "/v1/groups", `{"name": "shop", "nodes": ["n1"]}`)
	m.must("PUT", "/v1/groups/shop/schema", "tables: {t: {columns: {id: {type: int}}, key: [id]}}")
	m.must("PUT", "/v1/policies/none", `{"policy": "none", "task": "web", "require": ["node.name == 'n9'"]}`)
	m.deploy("shop", "web", d.program("four"), verified)
	awaits(t, "the rollout says why it waits", func() bool {
		return strings.HasPrefix(m.task("/v1/tasks/web").Rollout.Why, "no node holds the task: ")
	})
	m.must("DELETE", "/v1/policies/none", "")
	d.has("web starts four")
	m.must("DELETE", "/v1/groups/shop", "")
	d.has("web stops")
	if text := m.must("GET", "/metrics", "") + m.must("GET", "/v1/status", ""); strings.Contains(text, `task="web"`) || strings.Contains(text, "rolled out") {
		t.Errorf("the rollout of a deleted group is still reported: %s", text)
	}
}

// The former definition changes nothing while the holders return to it, so it cancels nothing.
func TestTheAuditLogHasNoCancelThatDidNotHappen(t *testing.T) {
	t.Parallel()
	d := newDiary(t)
	m := cluster(t, 1, 1, runsPrograms)[0]
	// This version fails verify, and keeps the rollout returning until the test lets it stop.
	program := fmt.Sprintf(`#!/bin/sh
if [ "$1" = verify ]; then until [ -e %[1]q ]; do sleep 0.05; done; exit 1; fi
trap '' TERM
: >%[1]q
until [ -e %[1]q.stop ]; do sleep 0.05; done
`, d.path)
	const plain = `{"group": "bank"}`
	m.define("app", plain)
	began := m.deploy("bank", "app", program, verified, `"stop_timeout": "1m"`)
	m.untilTask("app", "returning", func(s *api.TaskStatus) bool { return s.Rollout.Status == api.RolloutReturning })
	m.define("app", plain)
	d.release("stop")
	m.rolledOut(began, api.RolloutFailed)
	if got := strings.Join(m.rolloutActions(""), " "); got != "begun failed returned" {
		t.Errorf("the audit log has %s", got)
	}
}

func TestSlowForksAndRestoredGroupsHaveVersionsAndStartNothing(t *testing.T) {
	t.Parallel()
	d := newDiary(t)
	m := cluster(t, 1, 1, runsPrograms)[0]
	original := m.rolledOut(m.deploy("bank", "app", d.program("one")), api.RolloutDone)
	m.restore("/v1/groups/restored/restore?nodes=n1", []byte(m.must("GET", "/v1/groups/bank/export", "")))
	m.restore("/v1/groups/fork/restore?history=true&from=bank&nodes=n1", nil)
	d.has("app starts one")
	for _, group := range []string{"restored", "fork"} {
		list, statuses := m.versions(group, "app")
		if statuses != "stored" || list[0].ID != original.Deployed || strings.Contains(m.must("GET", "/v1/tasks?group="+group, ""), `"task":"app"`) {
			t.Fatalf("%s has the versions %+v, or the task", group, list)
		}
		definition, _ := json.Marshal(list[0].Definition)
		m.refuses("PUT", "/v1/tasks/app", string(definition), 409, "already_exists", "delete that one first")
		m.must("DELETE", "/v1/tasks/app", "")
		d.has("app stops")
		if s := m.rolledOut(m.define("app", string(definition)), api.RolloutDone); s.Group != group {
			t.Errorf("the version of %s runs in %s", group, s.Group)
		}
		d.has("app starts one")
	}
}

func TestOnlyOperatorsSeeVariablesAndTheOutputOfRollouts(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 1, runsPrograms)[0]
	m.must("PUT", programURL("bank", "app", crasher), crasher)
	admin := m.grant("", "ann", "admin")
	m.answers(admin, "PUT", "/v1/auth", `{"enabled": true}`, 200)
	// With the race detector, a keeper needs a second to end.
	m.answers(admin, "PUT", "/v1/tasks/app", strings.Replace(deployment("bank", crasher, `"env": {"PLACE": "atlantis"}`), "300ms", "30s", 1), 201)
	awaits(t, "the rollout fails", func() bool {
		return strings.Contains(m.answers(admin, "GET", "/v1/tasks/app", "", 200), `"status":"failed"`)
	})
	operator, reader := m.grant(admin, "olga", "operator@bank"), m.grant(admin, "rita", "reader@bank")
	for _, path := range []string{"/v1/tasks/app", "/v1/tasks", "/v1/tasks/app/versions", "/v1/status"} {
		m.answers(operator, "GET", path, "", 200, "atlantis")
		if text := m.answers(reader, "GET", path, "", 200, "app"); strings.Contains(text, "atlantis") {
			t.Errorf("a reader gets %s", text)
		}
	}
	stranger := m.grant(admin, "sam", "admin@shop")
	for _, path := range []string{"/app", "/app?after_epoch=0", "/app/versions", "?group=bank", "/none?group=bank", "/backup?group=bank", "/push:a:b?group=bank"} {
		m.answers(stranger, "GET", "/v1/tasks"+path, "", 403, "in the group bank")
	}
	question := `{"group": "bank", "task": "app"}`
	m.answers(stranger, "POST", "/v1/placements/explain", question, 403, "in the group bank")
	m.answers(reader, "POST", "/v1/placements/explain", question, 200)
	m.answers(stranger, "GET", "/v1/tasks", "", 200, `"tasks":[]`)
	if text := m.answers(stranger, "GET", "/v1/status", "", 200, "n1"); strings.Contains(text, "bank") {
		t.Errorf("the admin of another group gets %s", text)
	}
	if text := m.answers(admin, "GET", "/v1/audit", "", 200, "nothing runs"); strings.Contains(text, "atlantis") {
		t.Errorf("the audit log has a variable: %s", text)
	}
	if got := m.rolloutActions(admin); !slices.Equal(got, []string{"ann begun", "ann failed"}) {
		t.Errorf("the audit log has %q", got)
	}
}

// Other tasks wait for a missing role. A version on trial must not, or the rollout would hang.
func TestAVersionWhoseRoleIsMissingFails(t *testing.T) {
	t.Parallel()
	m, d := cluster(t, 1, 1, runsPrograms)[0], newDiary(t)
	m.rolledOut(m.deploy("bank", "app", d.program("one"), `"role": "writer"`), api.RolloutDone)
	d.has("app starts one")
	m.must("PUT", programURL("bank", "app", d.program("two")), d.program("two"))
	admin := m.grant("", "ann", "admin")
	m.answers(admin, "PUT", "/v1/auth", `{"enabled": true}`, 200)
	m.answers(admin, "PUT", "/v1/tasks/app", deployment("bank", d.program("two"), `"role": "sender"`), 200)
	wait.Until(t, "the rollout fails for the role", func() (string, bool) {
		text := m.answers(admin, "GET", "/v1/tasks/app", "", 200)
		return text, strings.Contains(text, `"status":"failed"`) && strings.Contains(text, "there is no role sender")
	})
	if text, err := os.ReadFile(d.path); err != nil || len(text) > 0 {
		t.Errorf("the former version has not kept running: %q, %v", text, err)
	}
}
