//go:build unix

package tasks

import (
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"sync"
	"syscall"
	"time"
)

// groupPoll is how often a keeper looks whether a process group is empty. No signal tells it that.
const groupPoll = 10 * time.Millisecond

// keeperAttributes put a keeper into a process group of its own, so that a signal
// from the node's terminal does not reach it.
func keeperAttributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }

// discardSignals catches signals and does nothing with them. It must not ignore them: the command
// would inherit that, and never get SIGTERM.
func discardSignals() {
	signal.Notify(make(chan os.Signal, 1), syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGPIPE)
}

// tree is a command with all its descendants, or only with its process group if they can't be found.
type tree struct {
	groupOnly bool
	changed   chan os.Signal
	// mu keeps processes from being reaped during a signal to the group. Its id is reused only when it is empty.
	mu    sync.Mutex
	group int // the id of the first process; 0 once the group is no longer watched
}

// start needs a command that gets a process group of its own.
func (t *tree) start(cmd *exec.Cmd) error {
	t.changed = make(chan os.Signal, 1)
	signal.Notify(t.changed, syscall.SIGCHLD)
	err := cmd.Start()
	if err == nil {
		t.group = cmd.Process.Pid
	}
	return err
}

// wait returns the exit text of the first process when all have ended. If others outlast it, it calls left before.
func (t *tree) wait(left func(how string)) (how string) {
	for first, told := t.group, false; ; {
		var status syscall.WaitStatus
		t.mu.Lock()
		pid, err := syscall.Wait4(-1, &status, syscall.WNOHANG|anyChild, nil)
		if pid > 0 && pid == first {
			first, how = 0, statusText(status)
		}
		if first == 0 && t.group != 0 && (!t.groupOnly || syscall.Kill(-t.group, 0) != nil) {
			t.group = 0
		}
		t.mu.Unlock()
		switch {
		case pid > 0 || err == syscall.EINTR:
		case t.groupOnly && t.group == 0, !t.groupOnly && err != nil: // no process is left
			return how
		case first == 0 && !told:
			told = true
			left(how)
		case first == 0 && t.groupOnly:
			time.Sleep(groupPoll)
		default:
			<-t.changed
		}
	}
}

// statusText is empty for exit code 0.
func statusText(s syscall.WaitStatus) string {
	switch {
	case s.CoreDump():
		return fmt.Sprintf("signal: %v (core dumped)", s.Signal())
	case s.Signaled():
		return fmt.Sprintf("signal: %v", s.Signal())
	case s.ExitStatus() != 0:
		return fmt.Sprint("exit code ", s.ExitStatus())
	}
	return ""
}

func (t *tree) terminate() { t.signal(syscall.SIGTERM) }
func (t *tree) kill()      { t.signal(syscall.SIGKILL) }

// signalGroup returns the group that it has reached, or 0.
func (t *tree) signalGroup(s syscall.Signal) int {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.group != 0 {
		_ = syscall.Kill(-t.group, s)
	}
	return t.group
}
