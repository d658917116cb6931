package main

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/client"
	"lockstep/txlog/testkit/wait"
)

// gated is a program whose verify command waits for a file, so that a test decides when a rollout ends.
const gated = `#!/bin/sh
case $1 in
verify) until [ -e "$GATE" ]; do sleep 0.05; done ;;
crash) printf 'no \033[31mdatabase\n'; exit 7 ;;
*) exec sleep 1000 ;;
esac
`

// ends waits until a command has ended by itself, and checks its exit code and its output.
func (p *process) ends(code int, want string) {
	p.t.Helper()
	got := p.end(0)
	if !strings.Contains(p.errs.String(), want) || got != code {
		p.t.Fatalf("exit code %d, want %d and %q:\n%s", got, code, want, &p.errs)
	}
}

func TestSlowDeployFollowsItsRolloutToAnyEnd(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	_, info := startDev(t, "--port", fmt.Sprint(freePort(t, 3)), "--data", filepath.Join(dir, "data"), "--allow-deploy")
	program := writeFileIn(t, dir, "app", gated)
	task := func(verb string, more ...string) []string {
		return append([]string{"task", verb, "app", "--server", addresses(info)}, more...)
	}
	state := func() (s client.Task) {
		decode(t, must(t, task("get", "-o", "json")...), &s)
		return s
	}
	// deploy returns while the version waits for its gate.
	deploy := func(gate string) *process {
		gate = filepath.Join(dir, gate)
		p := begin(t, task("deploy", program, "--env", "GATE="+gate)...)
		wait.Until(t, "the rollout has begun", func() (string, bool) { return p.errs.String(), state().Env["GATE"] == gate })
		return p
	}
	says := func(want string, args ...string) {
		t.Helper()
		if out := must(t, args...); !strings.Contains(out, want) {
			t.Fatalf("%q: want %q, got:\n%s", args, want, out)
		}
	}

	says("app runs version", task("deploy", program, "--group", "bank", "--healthy-for", "200ms", "--verify", "app verify", "--env", "GATE="+dir)...)
	first := client.ShortVersion(state().Deployed)
	says("app already runs version "+first, task("deploy", program)...)
	says(first, task("apply", writeFileIn(t, dir, "app.yaml", must(t, task("get", "-o", "yaml")...)), "--wait")...)

	crash := begin(t, task("deploy", program, "--verify", "app crash")...)
	crash.ends(cli.ExitRefused, "  | no \\x1b[31mdatabase\n")
	says("has failed", task("get")...)

	replaced, interrupted := deploy("never"), deploy("later")
	replaced.ends(cli.ExitRefused, "was replaced by version")
	// The command may not have the node's answer yet.
	if code := interrupted.end(syscall.SIGINT); code != cli.ExitUnavailable || !strings.Contains(interrupted.errs.String(), "lockstep: interrupted") {
		t.Fatalf("exit code %d: %s", code, &interrupted.errs)
	}
	says("is rolling out)", "task", "list", "--server", addresses(info))
	says("app runs version "+first, task("rollback")...)

	surviving := deploy("open")
	kill(t, info.Nodes[0].PID)
	writeFileIn(t, dir, "open", "")
	out, _ := io.ReadAll(surviving.out)
	if surviving.ends(cli.ExitDone, "~ env.GATE"); !strings.Contains(string(out), client.ShortVersion(state().Deployed)) {
		t.Fatalf("it says %s", out)
	}
	says(first+"  former", task("versions")...)

	must(t, task("delete", "--yes")...)
	says("app runs version "+first, task("rollback", first[:6], "--group", "bank")...)
}

func TestASignalEndsADeployThatWaitsForItsInput(t *testing.T) {
	t.Parallel()
	node := startServer(t, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "{}") })
	input := filepath.Join(t.TempDir(), "input")
	if err := syscall.Mkfifo(input, 0o600); err != nil {
		t.Fatal(err)
	}
	p := begin(t, "task", "deploy", "app", writeFileIn(t, t.TempDir(), "app", gated), "--definition", input, "--server", node.URL)
	writer, err := os.OpenFile(input, os.O_WRONLY, 0) // returns once the command reads
	if err != nil {
		t.Fatal(err)
	}
	defer writer.Close()
	var ended atomic.Bool
	go func() {
		_, _ = io.Copy(io.Discard, p.out)
		ended.Store(true)
	}()
	wait.Until(t, "the command has ended", func() (string, bool) {
		_ = p.cmd.Process.Signal(syscall.SIGTERM) // it may have ended already
		return p.errs.String(), ended.Load()
	})
}

// mailer appends a message, and leaves its token where the test can use it as a former holder.
const mailer = `#!/bin/sh
lockstep tx "$LOCKSTEP_GROUP" welcome to=ann || exit
echo "$LOCKSTEP_TOKEN" >"$OUT.new" && mv "$OUT.new" "$OUT.$LOCKSTEP_EPOCH"
exec sleep 1000
`

func TestSlowATasksCommandLineNeedsOnlyItsEnvironment(t *testing.T) {
	t.Parallel()
	c := newSecureCluster(t)
	for _, args := range [][]string{{"ca"}, {"node", "n1"}, {"client", "alice"}} {
		must(t, append([]string{"cert"}, append(args, "--dir", c.dir)...)...)
	}
	c.flags = []string{"--client-cert-auth", "--config", writeFileIn(t, c.dir, "node.yaml", "tasks: {deployed: true}\n")}
	c.start("n1")
	admin := func(args ...string) string {
		t.Helper()
		return must(t, slices.Concat(args, c.trust("alice"), []string{"--server", c.http["n1"]})...)
	}
	wait.Until(t, "the node serves", func() (string, bool) {
		code, _, errs := c.as("alice", "group", "create", "jobs", "--copies", "1")
		return errs + c.nodes["n1"].errs.String(), code == 0
	})
	admin("schema", "apply", "jobs", project+"/testdata/jobs/schema.yaml")
	admin("consumer", "put", "jobs", "mail", "senders")
	admin("role", "apply", writeFileIn(t, c.dir, "role.yaml", "{role: mailer, group: jobs, call: [welcome], consume: [mail]}"))
	deploy := []string{"task", "deploy", "mailer", writeFileIn(t, c.dir, "mailer", mailer), "--group", "jobs", "--role", "mailer", "--env", "OUT=" + c.file("token"), "--healthy-for", "0s"}
	if code, _, errs := c.as("alice", deploy...); code != cli.ExitRefused || !strings.Contains(errs, "auth enable") || strings.Contains(admin("file", "list", "jobs"), "$tasks") {
		t.Fatalf("without authentication: exit code %d: %s", code, errs)
	}
	admin("auth", "enable", "--out", c.file("admin"))
	admin(append(deploy, "--token-file", c.file("admin"))...)
	former := wait.Until(t, "the task has committed a transaction", func() ([]string, bool) {
		tokens, _ := filepath.Glob(c.file("token.[0-9]*"))
		return tokens, len(tokens) > 0
	})[0]

	work := []string{"consumer", "work", "jobs", "mail", "senders", "--server", c.http["n1"], "--token-file", former}
	worker := begin(t, slices.Concat(work, c.trust("alice"), []string{"--", "sh", "-c", "echo working >&2"})...)
	worker.errs.await(t, "working")
	admin("task", "release", "mailer", "--token-file", c.file("admin"))
	worker.ends(cli.ExitRefused, "lockstep: fenced")

	// The version starts in a fork, under its id, once it has a role for that group.
	token := []string{"--token-file", c.file("admin")}
	root := func(line string, more ...string) string {
		t.Helper()
		return admin(slices.Concat(strings.Fields(line), more, token)...)
	}
	refused := func(line, want string) {
		t.Helper()
		if code, _, errs := c.as("alice", append(strings.Fields(line), token...)...); code != cli.ExitRefused || !strings.Contains(errs, want) {
			t.Fatalf("%s: exit code %d, want %q:\n%s", line, code, want, errs)
		}
	}
	_, versions, _ := strings.Cut(root("task versions mailer"), "\n")
	id := strings.Fields(versions)[0]
	root("group fork jobs copy --with-history --copies 1")
	start := "task rollback mailer " + id + " --group copy"
	refused(start, "first run lockstep task delete mailer")
	root("task delete mailer --yes")
	refused("task rollback mailer --group copy", id+"  stored")
	refused(start, "version "+id+" of mailer has failed on n1: the role mailer is for the group jobs, not for copy: give the task another, with --role")
	root("role apply", writeFileIn(t, c.dir, "role.yaml", "{role: copier, group: copy, call: [welcome]}"))
	root(start+" --role copier --env", "OUT="+c.file("forked"))
	wait.Until(t, "the task has committed a transaction in the fork", func() ([]string, bool) {
		tokens, _ := filepath.Glob(c.file("forked.[0-9]*"))
		return tokens, len(tokens) > 0
	})
}
