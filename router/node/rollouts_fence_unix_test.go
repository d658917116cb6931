//go:build unix

package node_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/txlog/testkit/wait"
)

const withRole = `"role": "writer"`

// teller returns a version that notes its token. After SIGTERM it works until the test releases it.
func (d diary) teller(name string) string {
	return fmt.Sprintf(`#!/bin/sh
if [ "$1" = verify ]; then until [ -e %[2]q.%[1]s-token ]; do sleep 0.05; done; exit 1; fi
trap 'until [ -e %[2]q.%[1]s ]; do sleep 0.05; done; exit 0' TERM
echo "$LOCKSTEP_TOKEN" >%[2]q.new; mv %[2]q.new %[2]q.%[1]s-token
sleep 3600 & wait
`, name, d.path)
}

// token waits until a version has a token other than the one before.
func (d diary) token(name, before string) (token string) {
	d.t.Helper()
	awaits(d.t, name+" has a new token", func() bool {
		text, _ := os.ReadFile(d.path + "." + name + "-token")
		token = strings.TrimSpace(string(text))
		return token != "" && token != before
	})
	return token
}

func (m *member) admits(token string) {
	m.t.Helper()
	m.answers(token, "POST", transactions, `{"steps": []}`, 200, "committed")
}

func (m *member) fences(token string) {
	m.t.Helper()
	m.answers(token, "POST", transactions, `{"steps": []}`, 409, `"code":"fenced"`)
}

func (m *member) untilStopping() {
	m.t.Helper()
	m.untilTask("app", "stopping", func(s *api.TaskStatus) bool { return s.Execution != nil && s.Execution.Phase == "stopping" })
}

func TestSlowAFormerVersionIsFencedWhenItHasStopped(t *testing.T) {
	t.Parallel()
	d, nodes := newDiary(t), cluster(t, 3, 3, runsPrograms)
	m := nodes[0]
	first := m.rolledOut(m.deploy("bank", "app", d.teller("one"), withRole, `"stop_timeout": "1h"`), api.RolloutDone)
	one := d.token("one", "")

	// It may finish its work, and is fenced before the next version starts.
	began := m.deploy("bank", "app", d.teller("two"), withRole, `"stop_timeout": "100ms"`)
	m.untilStopping()
	m.admits(one)
	d.release("one")
	two := d.token("two", "")
	for _, n := range nodes {
		n.fences(one)
		n.admits(two)
	}
	m.rolledOut(began, api.RolloutDone)

	// Two uses up its stop_timeout, three fails, and two returns with a token of its own.
	s := m.rolledOut(m.deploy("bank", "app", d.teller("three"), withRole, verified, `"stop_timeout": "0s"`), api.RolloutFailed)
	m.fences(two)
	m.fences(d.token("three", ""))
	m.admits(d.token("two", two))
	if s.Holder != first.Holder || len(s.History) != len(first.History)+3 {
		t.Errorf("three changes of versions have made the history %+v", s.History)
	}
}

func TestSlowNoFormerVersionKeepsItsToken(t *testing.T) {
	t.Parallel()
	d, m := newDiary(t), cluster(t, 1, 1, runsPrograms)[0]
	const brief = `"stop_timeout": "0s"`

	// No version follows a first one that fails.
	m.rolledOut(m.deploy("bank", "app", d.teller("one"), withRole, verified, brief), api.RolloutFailed)
	awaits(t, "the failed version is fenced", func() bool {
		status, _ := m.as(d.token("one", ""), "POST", transactions, `{"steps": []}`)
		return status == 409
	})

	// The node dies while a version stops.
	m.rolledOut(m.deploy("bank", "app", d.teller("two"), withRole, `"stop_timeout": "1h"`), api.RolloutDone)
	two := d.token("two", "")
	began := m.deploy("bank", "app", d.teller("three"), withRole, brief)
	m.untilStopping()
	m.crash()
	m.start()
	m.awaitReady()
	three := d.token("three", "")
	m.fences(two)
	s := m.rolledOut(began, api.RolloutDone)
	m.admits(three)

	// A prepared expect_task delays the next epoch, and with it the next version.
	m.must("POST", transactions, fmt.Sprintf(`{"id": "held", "hold": "5m", "parts": [{"group": "bank", "steps": [{"expect_task": {"task": "app", "epoch": %d}}]}]}`, s.Epoch))
	began = m.deploy("bank", "app", d.teller("four"), withRole, brief)
	m.untilTask("app", "waiting for the hold", func(s *api.TaskStatus) bool { return strings.Contains(s.Rollout.Why, "can't be fenced yet") })
	m.must("POST", transactions+"/held/abort", "")
	four := d.token("four", "")
	m.fences(three)
	m.rolledOut(began, api.RolloutDone)

	// A barrier doesn't.
	m.rolledOut(m.deploy("bank", "app", d.teller("five"), withRole, `"stop_timeout": "1h"`), api.RolloutDone)
	five := d.token("five", "")
	m.fences(four)
	began = m.deploy("bank", "app", d.teller("six"), withRole, brief)
	m.must("POST", transactions, `{"id": "cut", "hold": "1m", "parts": [{"group": "bank", "barrier": true}]}`)
	d.release("five")
	m.rolledOut(began, api.RolloutDone)
	m.must("POST", transactions+"/cut/abort", "")
	m.fences(five)
}

// sharedEpoch runs two versions in format 7, and then raises the format. The command is installed on the
// node, so only its definition changes.
func sharedEpoch(t *testing.T, d diary) (m *member, run func(version string) string, token string) {
	m = cluster(t, 1, 1, runsPrograms, func(cfg *node.Config) {
		node.KnowFormat(cfg, engine.FormatUpkeep-1)
		cfg.Commands = []string{"/bin/sh"}
	})[0]
	run = func(name string) string {
		m.define("app", fmt.Sprintf(`{"group": "bank", "run": ["sh", "-c", %q], "stop_timeout": "0s", %s}`, d.teller(name), withRole))
		return d.token(name, "")
	}
	m.stop()
	node.KnowFormat(&m.cfg, 0)
	m.start()
	m.awaitReady()
	token = run("one")
	if run("two") != token {
		t.Error("the epoch has changed in format 7")
	}
	m.must("PUT", "/v1/format", `{"version": 8}`)
	m.awaitFormat(engine.FormatUpkeep)
	m.admits(token) // the running program has it too
	return m, run, token
}

func TestSlowAChangedDefinitionGetsANewEpochFromFormat8On(t *testing.T) {
	t.Parallel()
	m, run, one := sharedEpoch(t, newDiary(t))
	m.admits(run("three"))
	m.fences(one)
}

func TestSlowTheManualsStepEndsTheTokensFromBeforeFormat8(t *testing.T) {
	t.Parallel()
	if page, err := os.ReadFile("../docs/upgrading.md"); !strings.Contains(string(page), "`lockstep task release TASK`") {
		t.Error("upgrading.md lacks the step", err)
	}
	d := newDiary(t)
	m, _, one := sharedEpoch(t, d)
	s := m.untilTask("app", "held", func(s *api.TaskStatus) bool { return s.Holder != "" })
	m.must("POST", "/v1/tasks/app/release", fmt.Sprintf(`{"epoch": %d}`, s.Epoch))
	m.fences(one)
	m.admits(d.token("two", one))
}

func TestSlowAReturnThatDoesNotStayUpIsReportedUntilItDoes(t *testing.T) {
	t.Parallel()
	d := newDiary(t)
	m := cluster(t, 1, 1, runsPrograms)[0]
	former := fmt.Sprintf("#!/bin/sh\nif [ -e %q ]; then sleep 0.2; exit 9; fi\nexec sleep 3600\n", d.path)
	m.must("PUT", programURL("bank", "app", former), former)
	m.rolledOut(m.define("app", strings.Replace(deployment("bank", former), "300ms", "2s", 1)), api.RolloutDone)
	migrates := fmt.Sprintf("#!/bin/sh\nif [ \"$1\" = verify ]; then : >%q; exit 1; fi\nexec sleep 3600\n", d.path)
	m.rolledOut(m.deploy("bank", "app", migrates, verified), api.RolloutFailed)
	const down = "app is down on n1: exit code 9"
	m.answers("", "GET", "/v1/tasks/app", "", 200, `"down":"`+down)
	m.answers("", "GET", "/v1/status", "", 200, down)
	if err := os.Remove(d.path); err != nil {
		t.Fatal(err)
	}
	wait.Until(t, "the task is up again", func() (string, bool) {
		text := m.must("GET", "/v1/tasks/app", "") + m.must("GET", "/v1/status", "")
		return text, !strings.Contains(text, "is down")
	})
}
