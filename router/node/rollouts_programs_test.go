//go:build unix

package node_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"lockstep/engine/access"
	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/router/node/datadir"
	"lockstep/router/tasks"
	"lockstep/txlog/testkit/wait"
)

// storeProgram stores a script for a task of the bank, and returns the task's definition.
func (m *member) storeProgram(task, script, more string) string {
	m.t.Helper()
	m.files(m.t).put(tasks.ProgramPath(task, hashOfFile(script)), script).is(201)
	return fmt.Sprintf(`{"group": "bank", "run": ["start"], "program": {"sha256": %q}, "healthy_for": "100ms"%s}`, hashOfFile(script), more)
}

func (m *member) awaitPrograms(count int) (found []string) {
	m.t.Helper()
	return wait.Until(m.t, fmt.Sprintf("%s has %d programs", m.cfg.Name, count), func() ([]string, bool) {
		found, _ := filepath.Glob(filepath.Join(m.cfg.Data, datadir.DeployedDir, "*", "start"))
		return found, len(found) == count
	})
}

// Only n2 and n3 run deployed programs, and only n3 has the secret (patent, paragraph 49).
func TestSlowAProgramIsReadyWhereItCanRun(t *testing.T) {
	t.Parallel()
	nodes := three(t, func(cfg *node.Config) {
		runsPrograms(cfg)
		cfg.Deployed = cfg.Name != "n1"
		// This keeper only claims that its command runs.
		cfg.Keeper = []string{"/bin/sh", "-c", `test -x "$1" && echo "pid $$" && while read order && [ "$order" = hold ]; do :; done`}
		if cfg.Name == "n3" {
			cfg.Secrets = map[string]string{"smtp": "correct-horse-battery"}
		}
	})
	n1, n2, n3 := nodes[0], nodes[1], nodes[2]
	runsOn := func(holders, rollout string) api.TaskStatus {
		t.Helper()
		return wait.Until(t, "web runs on "+holders, func() (api.TaskStatus, bool) {
			s := n1.task("/v1/tasks/web")
			return s, slices.Contains(strings.Split(holders, " or "), s.Holder) && s.Execution != nil && s.Execution.PID != 0 && s.Rollout.Status == rollout
		})
	}
	script := "#!/bin/sh\n#" + strings.Repeat("x", 3*filePiece)
	n1.must("PUT", "/v1/tasks/web", n1.storeProgram("web", script, ""))
	first := runsOn("n2 or n3", api.RolloutDone) // n2, unless its heartbeat is late
	other := map[string]*member{"n2": n3, "n3": n2}[first.Holder]
	wait.Until(t, "the other node has the program in advance", func() (int, bool) {
		got, _ := os.ReadFile(other.awaitPrograms(1)[0])
		return len(got), string(got) == script
	})
	n1.awaitPrograms(0)
	if text := n1.must("POST", "/v1/placements/explain", `{"group": "bank", "task": "web"}`); !strings.Contains(text, "set tasks.deployed to true") {
		t.Errorf("the explanation lacks the reason of n1: %s", text)
	}

	n1.must("PUT", "/v1/tasks/web", n1.storeProgram("web", "#!/no/python\n", ""))
	s := runsOn("n2 or n3", api.RolloutFailed)
	if s.Epoch == first.Epoch && s.Execution.PID != first.Execution.PID || s.Deployed != first.Deployed || !strings.Contains(s.Rollout.Why, `needs "/no/python"`) {
		t.Errorf("a version that nobody can run leaves %+v after %+v: %s", s.Execution, first.Execution, s.Rollout.Why)
	}

	n1.must("PUT", "/v1/tasks/web", n1.storeProgram("web", "#!/bin/sh\n", `, "secrets": {"PASSWORD": "smtp"}`))
	runsOn("n3", api.RolloutDone)

	// A name that no node has may be a value.
	mistaken := `{"group": "bank", "run": ["mail"], "secrets": {"A": "smtp", "DB": "hunter2"}}`
	if text := n1.answers("", "PUT", "/v1/tasks/other", mistaken, 422, "/secrets/DB"); strings.Contains(text, "hunter2") {
		t.Errorf("the refusal repeats the value: %s", text)
	}
	n1.answers("", "GET", "/v1/tasks/other", "", 404)

	n1.must("DELETE", "/v1/tasks/web", "")
	n2.awaitPrograms(0)
	n3.awaitPrograms(0)

	// A name that the task has already needs no node.
	known := `{"group": "bank", "run": ["mail"], "secrets": {"A": "smtp"}}`
	n1.must("PUT", "/v1/tasks/kept", known)
	n3.stop()
	n1.must("PUT", "/v1/tasks/kept", strings.Replace(known, "mail", "send", 1))
	n1.answers("", "PUT", "/v1/tasks/other", known, 422, "n3 did not answer")
}

func TestOnlyAdminsUseTheFilesOfVersions(t *testing.T) {
	t.Parallel()
	if tasks.Folder != access.Versions {
		t.Fatalf("tasks keep their versions in %s, and the engine guards %s", tasks.Folder, access.Versions)
	}
	m := cluster(t, 1, 1)[0]
	files, path := m.files(t), tasks.ProgramPath("web", hashOfFile("a"))
	files.put(path, "b").is(422, "SHA-256 of its content")
	files.put(path+"?retain=1h", "a").is(422, "no retention")
	files.put(path, "a").is(201)
	files.put("notes", "a").is(201)
	token := m.grant("", "ann", "admin")
	admin, writer := bearer(token), bearer(m.grant("", "bob", "writer"))
	m.enableAuthentication(token)
	files.put(path, "a", writer).is(403, "needs the role admin")
	files.send("DELETE", path, "", writer).is(403, "needs the role admin")
	files.get(path, writer).is(403, "needs the role admin")
	if list := files.list("limit=1", writer); len(list.Files) != 1 || list.Files[0].Path != "notes" || list.Next != "" {
		t.Errorf("a writer sees %+v", list)
	}
	files.get(path, admin).has(200, "a")
	files.send("DELETE", path, "", admin).is(200)
}
