package node_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/router/node/catalog"
	"lockstep/router/node/remote"
	"lockstep/router/tasks"
	"lockstep/txlog/testkit/wait"
)

// sleeper is a program that runs until it is stopped.
const sleeper = "#!/bin/sh\nexec sleep 3600\n"

// deployment returns the definition of a task with a program. more has further members.
func deployment(group, program string, more ...string) string {
	return fmt.Sprintf(`{"group": %q, "run": ["app"], "program": {"sha256": %q}, "healthy_for": "300ms"%s}`,
		group, tasks.VersionID([]byte(program)), strings.Join(append([]string{""}, more...), ", "))
}

func programURL(group, task, program string) string {
	return "/v1/groups/" + group + "/files/" + tasks.ProgramPath(task, tasks.VersionID([]byte(program)))
}

// deploy uploads a program and begins its rollout.
func (m *member) deploy(group, task, program string, more ...string) api.TaskStatus {
	m.t.Helper()
	m.must("PUT", programURL(group, task, program), program)
	return m.define(task, deployment(group, program, more...))
}

func (m *member) define(task, definition string) (s api.TaskStatus) {
	m.t.Helper()
	decode(m.t, m.must("PUT", "/v1/tasks/"+task, definition), &s)
	return s
}

// rolledOut waits for the end of the rollout that a task had, which must have a status.
func (m *member) rolledOut(began api.TaskStatus, status string) (s api.TaskStatus) {
	m.t.Helper()
	wait.Until(m.t, "the rollout ends", func() (*api.TaskRollout, bool) {
		s = m.task("/v1/tasks/" + began.Task)
		return s.Rollout, s.Rollout != nil && s.Rollout.ID == began.Rollout.ID && !s.Rollout.Ended.IsZero()
	})
	if s.Rollout.Status != status {
		m.t.Fatalf("the rollout is not %s: %+v", status, s.Rollout)
	}
	return s
}

func (m *member) versions(group, task string) (list []api.TaskVersion, statuses string) {
	m.t.Helper()
	var all api.TaskVersions
	decode(m.t, m.must("GET", "/v1/tasks/"+task+"/versions?group="+group, ""), &all)
	for _, v := range all.Versions {
		statuses += " " + v.Status
	}
	return all.Versions, strings.TrimSpace(statuses)
}

// rolloutActions returns the audit log's entries about rollouts.
func (m *member) rolloutActions(token string) (lines []string) {
	m.t.Helper()
	var log struct{ Actions []api.Action }
	decode(m.t, m.answers(token, "GET", "/v1/audit", "", 200), &log)
	for _, a := range log.Actions {
		if what, ok := strings.CutPrefix(a.Action, "rollout "); ok {
			lines = append(lines, strings.TrimSpace(a.Caller+" "+what))
		}
	}
	return lines
}

// No node has tasks.deployed here, so every rollout fails.
func TestVersionsAreStoredAndPruned(t *testing.T) {
	t.Parallel()
	nodes := cluster(t, 2, 1, func(cfg *node.Config) { cfg.OpenDeploy = true })
	m := nodes[1] // without a copy
	m.refuses("PUT", "/v1/tasks/app", deployment("bank", sleeper), 404, "unknown_file", "upload it as the file $tasks/app/programs/")
	m.refuses("GET", "/v1/tasks/app/versions", "", 404, "not_found", "?group=")
	const early = sleeper + "# its definition comes last\n"
	m.must("PUT", programURL("bank", "app", early), early)
	for i := range 6 {
		s := m.rolledOut(m.deploy("bank", "app", fmt.Sprint(sleeper, "#", i)), api.RolloutFailed)
		if s.Deployed != s.Rollout.To || s.Rollout.Why == "" {
			t.Fatalf("after a first version has failed: %+v, %+v", s, s.Rollout)
		}
	}
	if list, statuses := m.versions("bank", "app"); statuses != "failed failed failed" || list[0].Bytes != int64(len(sleeper))+2 {
		t.Errorf("the versions are %+v", list)
	}
	m.refuses("PUT", "/v1/tasks/app", deployment("bank", sleeper+"#0"), 404, "unknown_file", "")
	first := m.rolledOut(m.define("app", deployment("bank", early)), api.RolloutFailed)
	again := m.rolledOut(m.define("app", deployment("bank", early)), api.RolloutFailed)
	if again.Rollout.ID <= first.Rollout.ID {
		t.Errorf("a failed version was not tried again: %+v", again.Rollout)
	}
	m.answers("", "GET", "/v1/status", "", 200, "the task is not running, because it has no former version")
	if text := nodes[0].must("GET", "/v1/status", ""); strings.Count(text, "the task is not running") != 1 {
		t.Errorf("one failure is not one warning: %s", text)
	}
	m.answers("", "GET", "/metrics", "", 200, `lockstep_rollout_failed{group="bank",task="app"} 1`)

	// Slow requests have stored their versions, and have yet to reach the catalog. A removal that was
	// decided before them arrives now.
	ask := func(q remote.Question) any {
		q.Group, q.Task = "bank", "app"
		answer, err := nodes[0].AnswerAboutTasks(t.Context(), q)
		if err != nil {
			t.Fatal(err)
		}
		return answer
	}
	before, _ := m.versions("bank", "app")
	decided, _ := ask(remote.Question{Op: "store_version", Document: deployment("bank", early)}).(uint64)
	for i := range 6 {
		ask(remote.Question{Op: "store_version", Document: deployment("bank", early, fmt.Sprintf(`"payload": %d`, i))})
	}
	ask(remote.Question{Op: "prune", After: &decided})

	m.must("DELETE", "/v1/tasks/app", "")
	if _, statuses := m.versions("bank", "app"); statuses+" " != strings.Repeat("stored ", len(before)+6) {
		t.Errorf("the versions of a deleted task are %s", statuses)
	}
}

// A released client that reads a task and stores it again leaves out the program.
func TestAForgottenProgramIsRefused(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 1, func(cfg *node.Config) { cfg.OpenDeploy = true })[0]
	const plain = `{"group": "bank", "run": ["app"]}`
	before := m.deploy("bank", "app", sleeper)
	m.refuses("PUT", "/v1/tasks/app", plain, 422, "invalid", "lockstep task delete app")
	if s := m.task("/v1/tasks/app"); s.Deployed != before.Deployed {
		t.Errorf("the task was %+v, and is %+v", before, s)
	}
	m.must("DELETE", "/v1/tasks/app", "")
	m.define("app", plain)
}

func TestStatusNamesNodesThatAnybodyCouldDeployTo(t *testing.T) {
	t.Parallel()
	const trouble = "tasks.deployed is set on n2, and authentication is off"
	m := cluster(t, 3, 1, func(cfg *node.Config) {
		cfg.Deployed, cfg.OpenDeploy = cfg.Name != "n1", cfg.Name == "n3" // n3 is like dev --allow-deploy
	})[0]
	awaits(t, "the status names the node", func() bool { return strings.Contains(m.must("GET", "/v1/status", ""), trouble) })
	admin := m.grant("", "ann", "admin")
	m.answers(admin, "PUT", "/v1/auth", `{"enabled": true}`, 200)
	if text := m.answers(admin, "GET", "/v1/status", "", 200); strings.Contains(text, "tasks.deployed") {
		t.Errorf("with authentication, the status is %s", text)
	}
}

// Released versions have no columns for rollouts. Their tasks stay as they are when the catalog gets them.
func TestTasksOutlastTheUpgradeOfTheCatalog(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 1, func(cfg *node.Config) {
		node.KnowFormat(cfg, engine.FormatGuards-1)
		cfg.OpenDeploy = true
		cfg.Overrides.CatalogSchema = regexp.MustCompile(`(?m)^ +rollout(_id)?:.*\n`).ReplaceAll(catalog.Schema, nil)
		cfg.Overrides.CatalogVersion = catalog.RolloutsVersion - 1
	})[0]
	const plain = `{"group": "bank", "payload": 1}`
	before := m.define("app", plain)
	m.stop()
	node.KnowFormat(&m.cfg, 0)
	m.cfg.Overrides.CatalogSchema = nil
	m.start()
	m.awaitReady()
	awaits(t, "the catalog has the new schema", func() bool { is, latest := m.CatalogVersion(); return is == latest })
	if s := m.define("app", plain); s.Version != before.Version || s.Rollout != nil || s.Deployed != "" {
		t.Errorf("the task was %+v, and is %+v", before, s)
	}
	m.refuses("PUT", "/v1/tasks/app", deployment("bank", sleeper), 422, "invalid", "lockstep cluster format 7")
	m.must("PUT", "/v1/format", `{"version": 7}`)
	if s := m.rolledOut(m.deploy("bank", "app", sleeper), api.RolloutFailed); s.Version != before.Version || !strings.Contains(s.Rollout.Why, "no node can run it (n1: ") {
		t.Errorf("after a version that no node may run: %+v, %+v", s, s.Rollout)
	}
}
