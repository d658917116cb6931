package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/dev"
	"lockstep/router/client"
	"lockstep/txlog/testkit/ports"
	"lockstep/txlog/testkit/wait"
)

// These tests run the program as a user does: real processes, real ports, real
// folders.

// patience is the timeout for things that normally take a second or two.
const patience = wait.Patience

// process is a running lockstep.
type process struct {
	t    testing.TB
	cmd  *exec.Cmd
	out  *bufio.Reader
	errs outputBuffer
}

// outputBuffer collects a process's output.
type outputBuffer struct {
	mu   sync.Mutex
	text []byte
}

func (s *outputBuffer) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.text = append(s.text, b...)
	return len(b), nil
}

func (s *outputBuffer) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return string(s.text)
}

// await waits until the output contains text.
func (s *outputBuffer) await(t *testing.T, text string) {
	t.Helper()
	wait.Until(t, fmt.Sprintf("the output has %q", text), func() (string, bool) {
		output := s.String()
		return output, strings.Contains(output, text)
	})
}

func command(t testing.TB, args ...string) *exec.Cmd {
	t.Helper()
	path, err := exec.LookPath("lockstep")
	if err != nil {
		t.Fatal(err)
	}
	return exec.Command(path, args...)
}

// begin starts the program and ends it with the test.
func begin(t testing.TB, args ...string) *process {
	t.Helper()
	return beginCommand(t, command(t, args...))
}

func beginCommand(t testing.TB, cmd *exec.Cmd) *process {
	t.Helper()
	p := &process{t: t, cmd: cmd}
	pipe, err := p.cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	p.out = bufio.NewReader(pipe)
	p.cmd.Stderr = &p.errs
	if err := p.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.end(syscall.SIGTERM) })
	return p
}

// end sends a signal and returns the exit code.
func (p *process) end(s syscall.Signal) int {
	p.t.Helper()
	_ = p.cmd.Process.Signal(s) // it may have ended already
	if p.cmd.ProcessState == nil {
		timer := time.AfterFunc(patience, func() { p.cmd.Process.Kill() })
		defer timer.Stop()
		_ = p.cmd.Wait() // only the exit code matters
	}
	return p.cmd.ProcessState.ExitCode()
}

// outcome runs the program until it exits.
func outcome(t testing.TB, args ...string) (code int, out, errs string) {
	t.Helper()
	cmd := command(t, args...)
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	err := cmd.Run()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	return cmd.ProcessState.ExitCode(), stdout.String(), stderr.String()
}

// must runs a command that must succeed.
func must(t testing.TB, args ...string) string {
	t.Helper()
	code, out, errs := outcome(t, args...)
	if code != 0 {
		t.Fatalf("lockstep %s: exit code %d\n%s", strings.Join(args, " "), code, errs)
	}
	return out
}

// freePort returns the first of enough free ports for n nodes.
func freePort(t testing.TB, n int) int {
	t.Helper()
	offsets := []int{100 + n}
	for i := range n {
		offsets = append(offsets, i, 100+i)
	}
	port, err := ports.Hold(t, offsets...)
	if err != nil {
		t.Fatal(err)
	}
	return port
}

// startDev starts a cluster and waits for its JSON line.
func startDev(t testing.TB, args ...string) (*process, dev.Info) {
	t.Helper()
	return startDevWith(t, nil, args...)
}

// startOneNode starts a cluster of one node in a new folder.
func startOneNode(t testing.TB, args ...string) dev.Info {
	t.Helper()
	_, info := startDev(t, append(args, "--nodes", "1", "--data", t.TempDir(), "--port", fmt.Sprint(freePort(t, 1)))...)
	return info
}

// startDevWith gives the nodes more variables. With t.Setenv, no other test could run meanwhile.
func startDevWith(t testing.TB, env []string, args ...string) (*process, dev.Info) {
	t.Helper()
	cmd := command(t, append([]string{"dev", "--json"}, args...)...)
	cmd.Env = append(cmd.Environ(), env...)
	p := beginCommand(t, cmd)
	line, err := p.out.ReadString('\n')
	if err != nil {
		t.Fatalf("no line from dev: %v\n%s", p.end(syscall.SIGTERM), p.errs.String())
	}
	var info dev.Info
	decode(t, line, &info)
	return p, info
}

func addresses(info dev.Info) string {
	var list []string
	for _, n := range info.Nodes {
		list = append(list, n.HTTP)
	}
	return strings.Join(list, ",")
}

// gone waits until a process has ended.
func gone(t *testing.T, pid int) {
	t.Helper()
	wait.Until(t, fmt.Sprintf("process %d has ended", pid), func() (string, bool) {
		return "it runs", syscall.Kill(pid, 0) != nil || zombie(pid)
	})
}

// zombie reports whether a process has exited but was not reaped.
func zombie(pid int) bool {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	return err == nil && bytes.Contains(stat, []byte(") Z "))
}

// Once dev is ready, every node answers /readyz and accepts writes. Killed nodes stay down until
// dev restart. A restarted cluster keeps its data.
func TestDevLifecycle(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "cluster")
	port := freePort(t, 3)
	p, info := startDev(t, "--data", dir, "--port", fmt.Sprint(port))
	if info.Group != "bank" || info.Data != dir || len(info.Nodes) != 3 || info.Nodes[1].Name != "n2" || info.Nodes[2].HTTP != fmt.Sprintf("127.0.0.1:%d", port+2) {
		t.Fatalf("told %+v", info)
	}
	for i, owner := range []string{"alice", "bob", "carol"} {
		must(t, "tx", "bank", "open", "id="+owner, "owner="+owner, "balance:=100", "--server", info.Nodes[i].HTTP)
	}
	all := addresses(info)
	if out := must(t, "status", "--server", all); !strings.Contains(out, "primary") {
		t.Errorf("status shows no primary:\n%s", out)
	}
	// The schema shows result types, and can be applied again with them.
	if out := must(t, "schema", "show", "bank", "--server", all); !strings.Contains(out, "{from: int, to: int}") {
		t.Errorf("the schema is shown without the type of a result:\n%s", out)
	}
	typed := tempFile(t, "typed.yaml", must(t, "schema", "get", "bank", "--types", "-o", "yaml", "--server", all))
	if out := must(t, "schema", "apply", "bank", typed, "--server", all); !strings.Contains(out, "this is the schema that the group has") {
		t.Errorf("applying the schema with its types changed it:\n%s", out)
	}

	kill(t, info.Nodes[0].PID)
	must(t, "tx", "bank", "transfer", "from=alice", "to=bob", "amount:=30", "--id", "t1", "--server", all)
	if code, out, _ := outcome(t, "verify", "bank", "--server", all, "--timeout", "1s", "-o", "json"); code != cli.ExitUnavailable || !strings.Contains(out, `"error"`) {
		t.Errorf("with a node down verify ends with %d: %s", code, out)
	}
	var again dev.Node
	decode(t, must(t, "dev", "restart", "n1", "--data", dir, "--json"), &again)
	if again.Name != "n1" || again.HTTP != info.Nodes[0].HTTP || again.PID == info.Nodes[0].PID {
		t.Errorf("after the restart: %+v", again)
	}
	var verified client.Verification
	decode(t, must(t, "verify", "bank", "--server", all, "-o", "json"), &verified)
	if !verified.Equal || len(verified.Partitions) != 3 {
		t.Errorf("verified %+v", verified)
	}

	// A handover against a policy prints a warning.
	wish := tempFile(t, "wish.yaml", `{policy: to-first, task: primary, prefer: [{expr: "node.name == 'n1'", weight: 10}]}`)
	must(t, "policy", "apply", wish, "--server", all)
	for limit, warned := time.Now().Add(patience), false; !warned; { // not every node may have the policy yet
		code, _, errs := outcome(t, "group", "handover", "bank", "--to", "n2", "--server", all)
		if warned = strings.Contains(errs, "the policy to-first will move the primary to n1"); code != 0 || time.Now().After(limit) {
			t.Fatalf("a handover against a policy ends with %d: %s", code, errs)
		}
	}

	if code := p.end(syscall.SIGINT); code != 0 {
		t.Fatalf("dev ended with %d\n%s", code, p.errs.String())
	}
	if more, _ := p.out.ReadString('\n'); more != "" {
		t.Errorf("after its line dev also wrote %q", more)
	}
	gone(t, again.PID)

	p, info = startDev(t, "--data", dir)
	if out := must(t, "tx", "bank", "--outcome", "t1", "--server", addresses(info), "-o", "json"); !strings.Contains(out, `"from":70`) {
		t.Errorf("the outcome is %s", out)
	}
	if out := must(t, "query", "bank", `{"procedure": "balance", "params": {"id": "bob"}}`, "--server", info.Nodes[2].HTTP); out != "130\n" {
		t.Errorf("bob has %s", out)
	}

	// The nodes exit even if dev is killed.
	p.end(syscall.SIGKILL)
	for _, n := range info.Nodes {
		gone(t, n.PID)
	}
}

// --restart restarts killed nodes. The group's replicas are on the first --copies nodes.
func TestDevRestartFlag(t *testing.T) {
	t.Parallel()
	schema := tempFile(t, "schema.yaml", "tables: {notes: {columns: {id: {type: int}}, key: [id]}}\n")
	port := freePort(t, 2)
	p, info := startDev(t, "--data", t.TempDir(), "--port", fmt.Sprint(port), "--nodes", "2", "--copies", "1", "--group", "notes", "--schema", schema, "--restart")
	if info.Group != "notes" || len(info.Nodes) != 2 {
		t.Fatalf("told %+v", info)
	}
	var s client.Status
	decode(t, must(t, "status", "--server", info.Nodes[1].HTTP, "-o", "json"), &s)
	if len(s.Groups) != 1 || len(s.Groups[0].Partitions) != 1 || s.Groups[0].Partitions[0].Node != "n1" {
		t.Errorf("the replicas are %+v", s.Groups)
	}
	kill(t, info.Nodes[0].PID)
	// The other node keeps the request until the first is back.
	must(t, "tx", "notes", `{"steps": [{"insert": {"table": "notes", "row": {"id": 1}}}]}`, "--server", info.Nodes[1].HTTP)
	if code := p.end(syscall.SIGTERM); code != 0 {
		t.Errorf("dev ended with %d", code)
	}
	if !strings.Contains(p.errs.String(), "n1 was started again") {
		t.Errorf("dev printed\n%s", p.errs.String())
	}
}

func TestDevRefusesUsedFoldersAndPorts(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	port := freePort(t, 1)
	_, info := startDev(t, "--data", dir, "--port", fmt.Sprint(port), "--nodes", "1")
	code, _, errs := outcome(t, "dev", "--data", dir)
	if code != cli.ExitRefused || !strings.Contains(errs, "is in use by another lockstep dev (process ") {
		t.Errorf("a second dev on the folder ended with %d: %s", code, errs)
	}
	code, _, errs = outcome(t, "dev", "--data", t.TempDir(), "--port", fmt.Sprint(port))
	if code != cli.ExitRefused || !strings.Contains(errs, fmt.Sprintf("port %d is in use, and node n1 needs it", port)) {
		t.Errorf("a second dev on the port ended with %d: %s", code, errs)
	}
	free := freePort(t, 1)
	code, _, errs = outcome(t, "serve", "--name", "n1", "--data", filepath.Join(dir, "n1"), "--bootstrap",
		"--http", fmt.Sprintf("127.0.0.1:%d", free), "--raft", fmt.Sprintf("127.0.0.1:%d", free+100))
	if code != cli.ExitRefused || !strings.Contains(errs, "the data folder is in use") {
		t.Errorf("a second node on the data ended with %d: %s", code, errs)
	}
	code, _, errs = outcome(t, "serve", "--name", "n1", "--data", t.TempDir(), "--bootstrap",
		"--http", info.Nodes[0].HTTP, "--raft", fmt.Sprintf("127.0.0.1:%d", free+100))
	if code != cli.ExitRefused || !strings.Contains(errs, "address already in use") || !strings.Contains(errs, "--http") {
		t.Errorf("a node on a port in use ended with %d: %s", code, errs)
	}
}

// ready waits until a node reports that it is ready.
func ready(t *testing.T, address string) {
	t.Helper()
	cl := connect(t, address)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	wait.Works(t, func() error { return cl.Ready(ctx, address) })
}

// A node stops gracefully on SIGTERM in any state.
func TestServeStopsGracefully(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	port := freePort(t, 1)
	http, raft := fmt.Sprintf("127.0.0.1:%d", port), fmt.Sprintf("127.0.0.1:%d", port+100)
	file := writeFileIn(t, dir, "node.yaml", "http: "+http+"\nraft: "+raft+"\nbootstrap: true\nlabels: {zone: eu-1}\n")
	p := begin(t, "serve", "--config", file, "--name", "n1", "--data", filepath.Join(dir, "data"), "--log-format", "json")
	ready(t, http)
	must(t, "group", "create", "g", "--nodes", "n1", "--server", http)
	if code := p.end(syscall.SIGTERM); code != 0 {
		t.Fatalf("ended with %d\n%s", code, p.errs.String())
	}
	for _, line := range strings.Split(strings.TrimSpace(p.errs.String()), "\n") {
		if !json.Valid([]byte(line)) {
			t.Errorf("the log has the line %q, which is not JSON", line)
		}
	}
	// A node that waits for a cluster that never answers stops as well.
	p = begin(t, "serve", "--name", "n2", "--data", filepath.Join(dir, "other"), "--http", http, "--raft", raft, "--join", fmt.Sprintf("127.0.0.1:%d", freePort(t, 1)))
	p.errs.await(t, "waiting to join")
	if code := p.end(syscall.SIGTERM); code != 0 {
		t.Errorf("a node that waits to join ended with %d\n%s", code, p.errs.String())
	}
	// Another node's folder is refused, and the error names its owner.
	code, _, errs := outcome(t, "serve", "--name", "n3", "--data", filepath.Join(dir, "data"), "--http", http, "--raft", raft)
	if code != cli.ExitFinal || !strings.Contains(errs, "belongs to node n1, not n3") {
		t.Errorf("another node's folder: %d, %s", code, errs)
	}
}
