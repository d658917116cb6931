package tasks

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/txlog/testkit/wait"
)

const (
	testToken  = "token-of-epoch-7"
	testSecret = "correct  horse" // two spaces, which a message on one line would lose
)

// deployment is a runner whose programs are shell scripts.
type deployment struct {
	*Runner
	t       *testing.T
	folders sync.Map // by version; others are pending
}

func newDeployment(t *testing.T, times Times) *deployment {
	d := &deployment{t: t}
	cfg := testConfig(times)
	cfg.Allow.Deployed, cfg.Secrets = true, map[string]string{"smtp": testSecret, "other": "not for this task"}
	cfg.CACert, cfg.Cert, cfg.Key = "/ca.crt", "/n1.crt", "/n1.key"
	cfg.Token = func(*Held) (string, error) { return testToken, nil }
	cfg.Program = func(h *Held) (string, error) {
		if folder, ok := d.folders.Load(h.Version); ok {
			return folder.(string), nil
		}
		return "", fmt.Errorf("the program is %w", ErrPending)
	}
	d.Runner = runnerOf(t, cfg)
	return d
}

// arrives writes a version's scripts, and returns their folder.
func (d *deployment) arrives(version uint64, scripts map[string]string) string {
	folder := d.t.TempDir()
	for name, text := range scripts {
		path := filepath.Join(folder, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte("#!/bin/sh\n"+text+"\n"), 0o700)); err != nil {
			d.t.Fatal(err)
		}
	}
	d.folders.Store(version, folder)
	d.Wake()
	return folder
}

// try puts a version on trial. fields has more members of its definition.
func (d *deployment) try(version uint64, fields string) Held {
	def, err := Parse([]byte(archive + `"run": ["bin/start"], "role": "mailer", "secrets": {"PASSWORD": "smtp"}, ` + fields + `}`))
	if err != nil {
		d.t.Fatal(err)
	}
	h := Held{Key: Key{"bank", "app#2"}, Epoch: 7, Reason: "normal", Version: version, Definition: def, OnTrial: true}
	d.Hold([]Held{h}, nil)
	return h
}

func (d *deployment) verdict(version uint64) State {
	d.t.Helper()
	d.until(d.t, "the trial has ended", func() bool { s := d.only(); return s.Version == version && s.Trial != TrialRunning })
	return d.only()
}

func TestAProgramAndItsChecksGetTheSameEnvironment(t *testing.T) {
	for _, name := range []string{"LOCKSTEP_TASKS_SECRETS", "LOCKSTEP_TOKEN", "LOCKSTEP_TOKEN_FILE", "AWS_SECRET_ACCESS_KEY", "OTEL_EXPORTER_OTLP_HEADERS", "MODE"} {
		t.Setenv(name, "of the node")
	}
	d := newDeployment(t, Times{})
	folder := d.arrives(1, map[string]string{
		"bin/start": "env >tmp; mv tmp start.env; exec sleep 1000", "check": "env >check.env; test -f start.env", "bin/verify": "env >verify.env",
	})
	d.try(1, `"env": {"MODE": "fast"}, "health": {"run": ["check"], "timeout": "1m", "delay": "1h"}, "verify": ["./bin/verify"], "healthy_for": "0s"`)
	if s := d.verdict(1); s.Trial != TrialPassed {
		t.Fatalf("%+v", s)
	}
	for _, file := range []string{"start.env", "check.env", "verify.env"} {
		env, err := os.ReadFile(filepath.Join(folder, file))
		if err != nil {
			t.Fatal(err)
		}
		for _, want := range []string{
			"MODE=fast", "PASSWORD=" + testSecret, "LOCKSTEP_TOKEN=" + testToken, "LOCKSTEP_GROUP=bank", "LOCKSTEP_SERVER=127.0.0.1:7400",
			"LOCKSTEP_CACERT=/ca.crt", "LOCKSTEP_CERT=/n1.crt", "LOCKSTEP_KEY=/n1.key", "PATH=" + os.Getenv("PATH"),
		} {
			if !strings.Contains("\n"+string(env), "\n"+want+"\n") {
				t.Errorf("%s lacks %s", file, want)
			}
		}
		if strings.Contains(string(env), "of the node") || strings.Contains(string(env), "not for this task") {
			t.Errorf("%s has a secret of the node", file)
		}
	}
}

// A listed command keeps the variables that it has always had, and gets no certificate without a role.
func TestAListedCommandInheritsAllButTheNodesSettings(t *testing.T) {
	t.Setenv("AWS_SECRET_ACCESS_KEY", "shared")
	t.Setenv("LOCKSTEP_TOKEN", "of the node")
	h := heldOf("sweep", 1)
	env := strings.Join(newDeployment(t, Times{}).environment(&h, Setup{}), "\n")
	if !strings.Contains(env, "AWS_SECRET_ACCESS_KEY=shared") || strings.Contains(env, "LOCKSTEP_TOKEN") || strings.Contains(env, "LOCKSTEP_KEY") {
		t.Error("the environment is wrong")
	}
}

func TestAFailedVersionShowsItsOwnOutputWithoutSecrets(t *testing.T) {
	d := newDeployment(t, Times{})
	d.arrives(1, map[string]string{"bin/start": "echo old; exec sleep 1000"})
	h := d.try(1, `"healthy_for": "0s"`)
	pid := d.verdict(1).PID
	d.until(t, "it has written", func() bool { return strings.Contains(texts(d.Output(h.Key)), "\nold") })
	d.try(2, `"healthy_for": "0s", "verify": ["verify"]`)
	d.until(t, "it waits for the program", func() bool { return strings.Contains(d.only().TrialDetail, "not ready") })
	if !alive(pid) || !d.Serves("app") {
		t.Error("the old version has stopped early")
	}
	d.arrives(2, map[string]string{
		"bin/start": `printf 'new %s' "$LOCKSTEP_TOKEN"; touch written; exec sleep 1000`,
		"verify":    `until test -f written; do sleep 0.01; done; echo "wrong password $PASSWORD"; exit 4`,
	})
	// Those who may not read the output can read the verdict.
	if s := d.verdict(2); s.Trial != TrialFailed || s.TrialDetail != "verify has failed: exit code 4" || s.Epoch != 7 {
		t.Errorf("%+v", s)
	}
	d.until(t, "it has stopped", func() bool { return d.only().Phase == PhaseFinished })
	own := slices.DeleteFunc(d.Output(h.Key), func(l Line) bool { return l.Version != 2 })
	if out := texts(own); strings.Contains(out, "old") || !strings.Contains(out, "\nnew ***\n") || !strings.Contains(out, "\nwrong password ***\n") {
		t.Errorf("the output of the new version is\n%s", out)
	}
	if d.Serves("app") || len(d.Failures()) > 0 {
		t.Errorf("it serves, or reports %+v", d.Failures())
	}
}

func TestAMissingFileFailsATrial(t *testing.T) {
	d := newDeployment(t, Times{})
	d.arrives(1, nil)
	d.try(1, `"healthy_for": "1s"`)
	if s := d.verdict(1); s.Trial != TrialFailed || !strings.Contains(s.TrialDetail, "bin/start: no such file") || len(d.Failures()) > 0 {
		t.Errorf("%+v, %+v", s, d.Failures())
	}
}

func TestReportsOfFailuresHaveNoSecrets(t *testing.T) {
	d := newDeployment(t, Times{})
	d.arrives(1, map[string]string{"bin/start": `echo "$PASSWORD and $LOCKSTEP_TOKEN"; exit 1`})
	h := d.try(1, `"healthy_for": "1s"`)
	h.Version, h.OnTrial = 2, false
	folder, _ := d.folders.Load(uint64(1))
	d.folders.Store(h.Version, folder)
	d.Hold([]Held{h}, nil)
	d.until(t, "it is reported", func() bool { f := d.Failures(); return len(f) == 1 && fmt.Sprint(f[0].Output) == "[*** and ***]" })
}

func TestAHealthCommandsLastLineHasNoSecrets(t *testing.T) {
	d := newDeployment(t, Times{})
	d.arrives(1, map[string]string{"bin/start": "exec sleep 1000", "check": `echo "no login with $PASSWORD"; exit 1`})
	h := d.try(1, `"health": {"run": ["check"], "delay": "0s", "timeout": "1m", "failures": 1}`)
	if s := d.verdict(1); s.TrialDetail != "its health check has failed: exit code 1 (the task's output has more)" {
		t.Errorf("%+v", s)
	}
	if lines := fmt.Sprint(d.Output(h.Key)); !strings.Contains(lines, "health check: no login with ***") {
		t.Error(lines)
	}
}

// Readers see why a check has failed, and a program may put its variables anywhere in an answer.
func TestOnlyTheOutputQuotesAHealthCheck(t *testing.T) {
	for _, answer := range []string{"HTTP/1.1 500 Oops\r\n\r\natlantis", "HTTP/1.1 500 atlantis\r\n\r\n", "atlantis\r\n\r\n"} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
				fmt.Fprint(conn, answer)
				conn.Close()
			}
		}))
		defer server.Close()
		r, h := runnerOf(t, Config{}), Held{Key: Key{"bank", "web"}, Definition: &Definition{Health: &Health{HTTP: server.URL}}}
		for range 3 {
			if how := r.probe(t.Context(), &Probe{Held: h, Timeout: time.Minute}); !strings.Contains(how, server.URL) || strings.Contains(how, "atlantis") {
				t.Errorf("%q: %s", answer, how)
			}
		}
		if lines := r.Output(h.Key); len(lines) != 1 || !strings.Contains(lines[0].Text, "atlantis") {
			t.Errorf("%q: the output is %v", answer, lines)
		}
	}
}

// The health URL of a deployed program needs no entry in the list of hosts. The first check that counts
// is an hour away, so only an early probe can find the program.
func TestANodeServesSoonAfterItsProgramListens(t *testing.T) {
	var listens atomic.Bool
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if !listens.Load() {
			http.Error(w, "no login with "+testSecret, http.StatusServiceUnavailable)
		}
	}))
	defer app.Close()
	d := newDeployment(t, Times{})
	folder := d.arrives(1, map[string]string{"bin/start": "trap '' TERM; echo deaf; until test -f end; do sleep 0.01; done"})
	h := d.try(1, `"stop_timeout": "1h", "health": {"http": "`+app.URL+`", "delay": "1h"}`)
	d.until(t, "a probe has failed", func() bool { return strings.Contains(d.only().TrialDetail, "answered 503") })
	if lines := texts(d.Output(h.Key)); !strings.Contains(lines, "no login with ***") {
		t.Errorf("the output lacks the answer: %s", lines)
	}
	if d.Serves("app") || d.only().Health != "" {
		t.Errorf("an early failure counts: %+v", d.only())
	}
	listens.Store(true)
	d.until(t, "it serves", func() bool { return d.Serves("app") && strings.Contains(texts(d.Output(h.Key)), "deaf") })
	d.Hold(nil, nil)
	d.until(t, "it is stopping", func() bool { return d.only().Phase == PhaseStopping })
	if d.Serves("app") {
		t.Error("it serves while it stops")
	}
	if err := os.WriteFile(filepath.Join(folder, "end"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	d.until(t, "it has ended", func() bool { return len(d.States()) == 0 })
}

// A node that wakes from a pause may answer a request before its runner has noticed the time.
func TestServingEndsWithTheLeaseEvenIfTheRunnerStalls(t *testing.T) {
	d := newDeployment(t, Times{Lease: 500 * time.Millisecond})
	d.Hold([]Held{heldOf("sweep", 1, "polite")}, nil)
	d.until(t, "it serves", func() bool { return d.Serves("sweep") })
	resume := make(chan struct{})
	defer close(resume)
	d.send(func(time.Time) { <-resume })
	wait.Until(t, "it no longer serves", func() (State, bool) { return d.only(), !d.Serves("sweep") })
}

// Not every event makes the machine look at the time.
func TestAStepIsTakenEvenIfItFallsDueDuringAnotherEvent(t *testing.T) {
	d := newDeployment(t, Times{Lease: time.Hour}) // no renewal wakes the machine
	d.arrives(1, map[string]string{"bin/start": "exec sleep 1000"})
	d.try(1, `"healthy_for": "300ms", "healthy_within": "1h"`)
	d.until(t, "it serves", func() bool { return d.Serves("app") })
	d.send(func(time.Time) { <-time.After(300 * time.Millisecond) })
	if s := d.verdict(1); s.Trial != TrialPassed {
		t.Errorf("%+v", s)
	}
}

// The keeper is a Go program, which doesn't start with such a limit.
func TestATasksVariablesDoNotActOnItsKeeper(t *testing.T) {
	d := newDeployment(t, Times{})
	d.arrives(1, map[string]string{"bin/start": "exec sleep 1000", "verify": `test "$GOMEMLIMIT" = plenty && ! env | grep FOR_COMMAND`})
	d.try(1, `"env": {"GOMEMLIMIT": "plenty"}, "verify": ["verify"], "healthy_for": "0s"`)
	if s := d.verdict(1); s.Trial != TrialPassed {
		t.Errorf("%+v", s)
	}
}

func TestAShortJobIsToldWhatKeepsItOnTrial(t *testing.T) {
	d, version := newDeployment(t, Times{}), uint64(0)
	for fields, want := range map[string]string{
		`"healthy_for": "0s", "restart": "never", "verify": ["wait"]`:        "remove verify",
		`"healthy_for": "0s", "restart": "never", "health": {"run": ["no"]}`: "remove health",
		`"healthy_for": "1m"`: "set healthy_for to 0s, and set restart to on-failure",
	} {
		version++
		d.arrives(version, map[string]string{"bin/start": "exit 0", "wait": "exec sleep 1000", "no": "exit 1"})
		d.try(version, fields)
		if s := d.verdict(version); !strings.HasSuffix(s.TrialDetail, "for a short job, "+want) {
			t.Errorf("%s: %s", fields, s.TrialDetail)
		}
	}
}
