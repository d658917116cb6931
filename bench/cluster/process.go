package cluster

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"lockstep/bench/await"
	"lockstep/bench/tamper"
	"lockstep/txlog/child"
)

const (
	// stopTime is how long a process may take to stop before it is killed.
	stopTime = 10 * time.Second
	// quitTime is how long a process may take to write its stack traces.
	quitTime = 5 * time.Second
	// tailBytes is how much of a node's log is shown if it ended by itself.
	tailBytes = 3000
)

// FindBinary finds the lockstep program, first in the folder of this program's file, then in PATH.
func FindBinary() (string, error) {
	const name = "lockstep"
	beside := "(unknown)"
	if own, err := os.Executable(); err == nil {
		beside = filepath.Join(filepath.Dir(own), name)
		if info, err := os.Stat(beside); err == nil && info.Mode().IsRegular() && info.Mode()&0o111 != 0 {
			return beside, nil
		}
	}
	path, err := exec.LookPath(name)
	if err != nil {
		return "", fmt.Errorf("no lockstep program, neither %s nor on PATH: build it there, or name a running cluster with --server", beside)
	}
	return filepath.Abs(path)
}

// Node is a process of a cluster that bench started.
type Node struct {
	Name string
	HTTP string // address
	raft string // address
	args []string
	dir  string
	log  string
	// binary is the node's own program; empty: the cluster's.
	binary string
	// within starts the process in the node's place; nil: start it normally.
	within func(func() error) error
	as     *syscall.Credential // the user it runs as; nil: the one that runs bench
	// clocked gives each run a clock of its own.
	clocked bool
	// shipping has the variables for continuous backups.
	shipping []string
	ticks    FastTicks

	mu     sync.Mutex
	run    *child.Process // the last one; nil: it was never started
	clock  *tamper.Clock  // of the current run
	memory int64          // its setting, in bytes
	more   []string       // additional environment for the next start
	wanted bool           // true: it should be running, so an end is the node's fault
	ended  error          // how it ended by itself
}

// endedError reports that a node ended by itself, which is always a failure.
type endedError struct {
	node string
	how  string
	tail string // of its log
}

func (e *endedError) Error() string {
	return fmt.Sprintf("%s ended by itself: %v; the end of its log:\n%s", e.node, e.how, e.tail)
}

// Is makes polling give up.
func (e *endedError) Is(target error) bool { return target == await.ErrFinal }

// start starts the node's process, which must not be running.
func (n *Node) start(l child.Launcher, binary string) (err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	cmd := exec.Command(binary, n.args...)
	if cmd.Path, err = filepath.Abs(cmd.Path); err != nil { // it is relative to our folder, not the node's
		return fmt.Errorf("finding %s: %w", binary, err)
	}
	cmd.Dir, cmd.SysProcAttr = n.dir, &syscall.SysProcAttr{Credential: n.as}
	cmd.Env = append(nodeEnvironment(os.Environ()), fmt.Sprint("LOCKSTEP_MEMORY=", n.memory)) // releases would refuse a flag
	cmd.Env = slices.Concat(cmd.Env, n.shipping, n.ticks.variables(), n.more)
	start := child.Start
	if n.clocked {
		start = n.startClocked
	}
	if n.within != nil {
		plain := start
		start = func(cmd *exec.Cmd) error { return n.within(func() error { return plain(cmd) }) }
	}
	run, err := l.Launch(cmd, n.log, start)
	if err != nil {
		return fmt.Errorf("starting %s: %w", n.Name, err)
	}
	n.want(true)
	n.run = run
	return nil
}

// startClocked starts the process with a clock of its own.
func (n *Node) startClocked(cmd *exec.Cmd) (err error) {
	tamper.Traced(cmd.SysProcAttr)
	if err := child.Start(cmd); err != nil {
		return err
	}
	if n.clock, err = tamper.OwnClock(cmd.Process.Pid); err != nil {
		// The process was just killed, so the errors don't matter.
		_, _ = cmd.Process.Kill(), cmd.Wait()
	}
	return err
}

// noteEnd records it if the process has ended although it was wanted. The caller holds the lock.
func (n *Node) noteEnd() {
	if n.wanted && n.ended == nil && n.run.Ended() {
		n.ended = &endedError{n.Name, n.run.State, n.logTail()}
	}
}

// want sets whether the process should run from now on. It excuses no earlier end. The caller holds the lock.
func (n *Node) want(running bool) {
	n.noteEnd()
	n.wanted = running
}

// nodeEnvironment removes the variables that would configure a node from the environment.
func nodeEnvironment(environment []string) []string {
	var kept []string
	for _, pair := range environment {
		if !strings.HasPrefix(pair, "LOCKSTEP_") {
			kept = append(kept, pair)
		}
	}
	return kept
}

// PID returns the process's id; 0 if it doesn't run.
func (n *Node) PID() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.running() {
		return 0
	}
	return n.run.Pid
}

// End returns how the last process has ended, such as "exit status 1"; empty: it hasn't.
func (n *Node) End() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.run == nil || n.running() {
		return ""
	}
	return n.run.State
}

// running reports whether the process runs. The caller holds the lock.
func (n *Node) running() bool { return n.run != nil && !n.run.Ended() }

// signal sends a signal to the process if it runs. final: the process is expected to end.
func (n *Node) signal(s syscall.Signal, final bool) (run *child.Process, sent bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.running() {
		return nil, false
	}
	if final {
		n.want(false)
	}
	// An error means that the process has just ended by itself. noteEnd records that.
	return n.run, n.run.Signal(s) == nil
}

// Stop asks the process to end, and kills it if it takes too long.
func (n *Node) Stop() { n.end(syscall.SIGTERM) }

// end is like Stop, with a given signal.
func (n *Node) end(ask syscall.Signal) {
	run, _ := n.signal(ask, true)
	n.Resume()
	if run == nil || run.EndsWithin(stopTime) {
		return
	}
	// A process that doesn't stop writes the stacks of all goroutines to its log, to show why.
	n.signal(syscall.SIGQUIT, true)
	if !run.EndsWithin(quitTime) {
		n.signal(syscall.SIGKILL, true)
		<-run.Done
	}
}

// fault returns an error if the node ever ended by itself.
func (n *Node) fault() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.noteEnd()
	return n.ended
}

func (n *Node) logTail() string { return strings.TrimSpace(n.run.LogTail(tailBytes)) }

// Pause stops the process until Resume is called. It reports whether the process runs.
func (n *Node) Pause() bool {
	_, sent := n.signal(syscall.SIGSTOP, false)
	return sent
}

// Resume ends a pause. It reports whether the process runs.
func (n *Node) Resume() bool {
	_, sent := n.signal(syscall.SIGCONT, false)
	return sent
}

// Interrupt stops the node with SIGINT, which Wine passes on as Ctrl-C. The node must exit with 0.
func (n *Node) Interrupt() error {
	n.end(syscall.SIGINT)
	if !n.run.Success {
		return fmt.Errorf("%s was asked to stop, and ended with %v; the end of its log:\n%s", n.Name, n.run.State, n.logTail())
	}
	return nil
}

// SetEnvironment sets additional variables for the next starts.
func (n *Node) SetEnvironment(pairs ...string) { n.more = pairs }

// LogSize returns how many bytes the node has logged.
func (n *Node) LogSize() (int64, error) {
	info, err := os.Stat(n.log)
	if err != nil {
		return 0, fmt.Errorf("reading the size of the log of %s: %w", n.Name, err)
	}
	return info.Size(), nil
}

// LogSince returns what the node has logged since its log had the given size.
func (n *Node) LogSince(size int64) (string, error) {
	text, err := os.ReadFile(n.log)
	if err != nil {
		return "", fmt.Errorf("reading the log of %s: %w", n.Name, err)
	}
	return string(text[min(size, int64(len(text))):]), nil
}

// MayEnd sets whether the node may end by itself.
func (n *Node) MayEnd(may bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.want(!may && n.running())
}

// SetClock sets the difference between a node's clock and the machine's, if the node runs.
func (n *Node) SetClock(ahead time.Duration) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.running() {
		return nil
	}
	return n.clock.Set(ahead)
}
