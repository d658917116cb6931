package tasks

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"lockstep/txlog/testkit/wait"
)

// escapes start "$@" in the background. All but the first leave the command's process group.
var escapes = map[string]string{
	"a plain child": `"$@" &`,
	"timeout":       `timeout 1h "$@" &`,
	"setsid":        `setsid "$@" &`,
	"a double fork": `(setsid "$@" &) &`,
	"without env":   `(setsid env -i "$@" &) &`,
}

// worker notes SIGTERM, and then needs the file go to finish.
const worker = `trap ': >"$0/asked"' TERM; echo $$ >"$0/new"; mv "$0/new" "$0/pid"
until [ -e "$0/go" ] || [ ! -d "$0" ]; do sleep 0.02; done; : >"$0/finished"`

// scene is a start script with a worker. The script ends at SIGTERM, or with exit code 3 at the file exit.
type scene struct {
	*Runner
	t      *testing.T
	folder string
	worker int
}

func startScript(escape, folder string) []string {
	return []string{"sh", "-c", escape + ` until [ -e "$0/exit" ]; do sleep 0.02; done; exit 3`, folder, "/bin/sh", "-c", worker, folder}
}

func shellConfig() Config {
	cfg := testConfig(Times{Lease: wait.Patience})
	cfg.Allow.Commands = []string{"/bin/sh"}
	return cfg
}

func newScene(t *testing.T, escape, stopTimeout string) *scene {
	s := &scene{t: t, folder: t.TempDir(), Runner: runnerOf(t, shellConfig())}
	h := heldOf("sweep", 1)
	h.Definition.Run, h.Definition.StopTimeout, h.Definition.Restart = startScript(escape, s.folder), stopTimeout, RestartNever
	s.Hold([]Held{h}, nil)
	s.worker = pids(t, filepath.Join(s.folder, "pid"))[0]
	s.until(t, "the script runs", func() bool { return s.only().PID != 0 })
	return s
}

func (s *scene) create(name string) {
	if err := os.WriteFile(filepath.Join(s.folder, name), nil, 0o600); err != nil {
		s.t.Fatal(err)
	}
}

func (s *scene) has(name string) bool {
	_, err := os.Stat(filepath.Join(s.folder, name))
	return err == nil
}

// finishes lets a worker finish that has got SIGTERM and has outlasted its script.
func (s *scene) finishes(script int) {
	s.t.Helper()
	untilGone(s.t, []int{script})
	s.until(s.t, "the worker is asked to end", func() bool {
		return s.has("asked") || !alive(s.worker) || s.only().Phase != PhaseStopping && s.only().PID == 0
	})
	if !s.has("asked") || s.only().Phase != PhaseStopping {
		s.t.Fatalf("the task has ended before its worker: %+v", s.only())
	}
	s.create("go")
	s.until(s.t, "the command has ended", func() bool { return s.only().PID == 0 })
	if !s.has("finished") || alive(s.worker) {
		s.t.Error("the worker has not finished")
	}
}

func TestAllProcessesGetTheStopTimeout(t *testing.T) {
	for name, escape := range escapes {
		t.Run(name, func(t *testing.T) {
			s := newScene(t, escape, "1h")
			script := s.only().PID
			s.Hold(nil, nil)
			s.finishes(script)
		})
	}
}

func TestAScriptThatEndsTakesItsProcessesAlong(t *testing.T) {
	s := newScene(t, escapes["a double fork"], "1h")
	script := s.only().PID
	s.create("exit")
	s.finishes(script)
	if got := s.only(); got.Phase != PhaseFinished || got.Exit != "exit code 3" {
		t.Errorf("the script's exit is lost: %+v", got)
	}
}

func TestNoProcessOutlastsTheStopTimeout(t *testing.T) {
	bystander := newScene(t, escapes["setsid"], "0s")
	for name, escape := range escapes {
		s := newScene(t, escape, "20ms")
		s.Hold(nil, nil)
		s.until(t, "the task is released", func() bool { return len(s.States()) == 0 })
		if alive(s.worker) {
			t.Errorf("%s: the worker still runs", name)
		}
	}
	if !alive(bystander.worker) || bystander.has("asked") {
		t.Error("another task got a signal")
	}
}

func TestDetachedProcessesDieWithTheirNode(t *testing.T) {
	for name, escape := range escapes {
		t.Run(name, func(t *testing.T) {
			folder, self := t.TempDir(), testConfig(Times{}).Keeper
			keeper := exec.Command(self[0], slices.Concat(self[1:], []string{"0s"}, startScript(escape, folder))...)
			orders, err := keeper.StdinPipe()
			if err != nil || keeper.Start() != nil {
				t.Fatal("the keeper doesn't start", err)
			}
			worker := pids(t, filepath.Join(folder, "pid"))[0]
			_ = orders.Close() // as the kernel does for a killed node
			if err := keeper.Wait(); err != nil || alive(worker) {
				t.Errorf("the worker has outlasted its keeper: %v", err)
			}
		})
	}
}

func TestDetachedProcessesDieWithTheirKeeper(t *testing.T) {
	bystander, s := newScene(t, escapes["setsid"], "0s"), newScene(t, escapes["a double fork"], "1h")
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", s.only().PID))
	var state string
	var keeper int
	if _, unread := fmt.Sscan(strings.Split(string(stat), ") ")[1], &state, &keeper); err != nil || unread != nil {
		t.Fatal(err, unread)
	}
	if err := syscall.Kill(keeper, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	untilGone(t, []int{s.worker})
	if !alive(bystander.worker) {
		t.Error("another task was killed")
	}
}

// In a new namespace, /proc has the wrong ids. The keeper then works as it does on macOS and BSD.
func TestWithoutProcTheProcessGroupIsStopped(t *testing.T) {
	for _, last := range []string{"finishes", "is killed"} {
		t.Run("the worker "+last, func(t *testing.T) {
			s, self := &scene{t: t, folder: t.TempDir()}, testConfig(Times{}).Keeper
			keeper := exec.Command(self[0], slices.Concat(self[1:], []string{"0s"}, startScript(`setsid sleep 3600 & "$@" &`, s.folder))...)
			keeper.SysProcAttr = &syscall.SysProcAttr{
				Cloneflags: syscall.CLONE_NEWUSER | syscall.CLONE_NEWPID, UidMappings: []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}},
			}
			var output strings.Builder
			keeper.Stderr = &output
			orders, _ := keeper.StdinPipe()
			reports, _ := keeper.StdoutPipe()
			if err := keeper.Start(); err != nil {
				t.Skip("this system allows no namespaces:", err)
			}
			defer time.AfterFunc(wait.Patience, func() { _ = keeper.Process.Kill() }).Stop()
			defer orders.Close()
			lines := bufio.NewScanner(reports)
			expect := func(want string) {
				t.Helper()
				if lines.Scan(); lines.Text() != want {
					t.Fatalf("the keeper reports %q, not %q", lines.Text(), want)
				}
			}
			lines.Scan() // the pid
			pids(t, filepath.Join(s.folder, "pid"))
			fmt.Fprintln(orders, keepTerm)
			expect(keptLeft + "signal: terminated")
			if last == "finishes" {
				s.create("go")
			} else {
				fmt.Fprintln(orders, keepKill)
			}
			expect(keptExit + "signal: terminated")
			if err := keeper.Wait(); err != nil || strings.Count(output.String(), "can't be listed") != 1 {
				t.Errorf("the keeper has ended with %v, and said %q", err, &output)
			}
			if last == "finishes" && !(s.has("asked") && s.has("finished")) {
				t.Error("the worker has not finished")
			}
		})
	}
}

func TestACheckLeavesNoProcessBehind(t *testing.T) {
	folder, h := t.TempDir(), heldOf("sweep", 1)
	h.Definition.Health = &Health{Run: []string{"sh", "-c", `setsid "$@" >/dev/null 2>&1 & until [ -e "$0/pid" ]; do sleep 0.02; done`, folder, "sh", "-c", worker, folder}}
	how := runnerOf(t, shellConfig()).probe(t.Context(), &Probe{Held: h, Timeout: wait.Patience})
	if left := pids(t, filepath.Join(folder, "pid"))[0]; how != "" || alive(left) {
		t.Errorf("the check says %q, and its child runs: %t", how, alive(left))
	}
}

func TestTheKernelKillsAProgramBeforeItsNode(t *testing.T) {
	s := newScene(t, escapes["a double fork"], "0s")
	score := func(pid any) string {
		text, err := os.ReadFile(fmt.Sprintf("/proc/%v/oom_score_adj", pid))
		if err != nil {
			t.Fatal(err)
		}
		return strings.TrimSpace(string(text))
	}
	keeper := s.runOf(1).cmd.Process.Pid
	if score(s.worker) != "1000" || score(keeper) != score("self") {
		t.Errorf("the worker has %s, the keeper %s and the node %s", score(s.worker), score(keeper), score("self"))
	}
}

func TestAReusedProcessIDGetsNoSignal(t *testing.T) {
	all := []procEntry{
		{pid: 10, parent: 1, began: 100}, {pid: 11, parent: 10, began: 200}, {pid: 12, parent: 11, began: 200},
		{pid: 13, parent: 11, began: 150}, // listed before its parent ended and 11 got that id
		{pid: 14, parent: 13, began: 300}, {pid: 15, parent: 1, began: 300},
	}
	if got := descendants(all, 10); !slices.Equal(got, all[1:3]) {
		t.Errorf("the descendants are %v", got)
	}
	name := filepath.Join(t.TempDir(), "a) S 1 (b")
	if err := os.Symlink("/bin/sh", name); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(name, "-c", "read line")
	cmd.Args[0] = "sh" // BusyBox goes by this, and /proc by the file's name
	if _, err := cmd.StdinPipe(); err != nil || cmd.Start() != nil {
		t.Fatal("the shell doesn't start", err)
	}
	p, _ := readProcess(cmd.Process.Pid)
	earlier := p
	earlier.began--
	earlier.signal(syscall.SIGKILL, 0)
	p.signal(syscall.SIGTERM, 0)
	if err := cmd.Wait(); p.parent != os.Getpid() || fmt.Sprint(err) != "signal: terminated" {
		t.Errorf("%+v has ended with %v", p, err)
	}
}
