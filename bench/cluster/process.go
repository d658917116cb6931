package cluster

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"time"

	"lockstep/bench/await"
	"lockstep/bench/tamper"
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

	mu     sync.Mutex
	run    *exec.Cmd
	clock  *tamper.Clock // of the current run
	more   []string      // additional environment for the next start
	done   chan struct{} // closed when the current run has ended
	wanted bool          // true: it should be running, so an end is the node's fault
	ended  error         // how it ended by itself
}

// endedError reports that a node ended by itself, which is always a failure.
type endedError struct {
	node string
	how  error
	tail string // of its log
}

func (e *endedError) Error() string {
	return fmt.Sprintf("%s ended by itself: %v; the end of its log:\n%s", e.node, e.how, e.tail)
}

// Is makes polling give up.
func (e *endedError) Is(target error) bool { return target == await.ErrFinal }

// launcher starts all nodes from one thread that lives as long as the cluster. The kernel kills a
// child when its parent dies (PDEATHSIG), and "parent" means the thread that started it.
type launcher chan func()

func newLauncher() launcher {
	l := make(launcher)
	go func() {
		runtime.LockOSThread() // never unlocked, so the thread ends with the loop
		for job := range l {
			job()
		}
	}()
	return l
}

func (l launcher) start(start func() error) error {
	result := make(chan error)
	l <- func() { result <- start() }
	return <-result
}

// start starts the node's process, which must not be running.
func (n *Node) start(l launcher, binary string) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	log, err := os.OpenFile(n.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("opening the log of %s: %w", n.Name, err)
	}
	defer log.Close()
	cmd := exec.Command(binary, n.args...)
	if cmd.Path, err = filepath.Abs(cmd.Path); err != nil { // it is relative to our folder, not the node's
		return fmt.Errorf("finding %s: %w", binary, err)
	}
	cmd.Dir, cmd.Stdout, cmd.Stderr = n.dir, log, log
	cmd.Env = append(nodeEnvironment(os.Environ()), n.more...)
	cmd.SysProcAttr = nodeAttributes()
	cmd.SysProcAttr.Credential = n.as
	start := cmd.Start
	if n.clocked {
		start = func() error { return n.startClocked(cmd) }
	}
	if n.within != nil {
		plain := start
		start = func() error { return n.within(plain) }
	}
	if err := l.start(start); err != nil {
		return fmt.Errorf("starting %s: %w", n.Name, err)
	}
	done := make(chan struct{})
	n.run, n.done, n.wanted = cmd, done, true
	go n.await(cmd, done)
	return nil
}

// startClocked starts the process with a clock of its own.
func (n *Node) startClocked(cmd *exec.Cmd) (err error) {
	tamper.Traced(cmd.SysProcAttr)
	if err := cmd.Start(); err != nil {
		return err
	}
	if n.clock, err = tamper.OwnClock(cmd.Process.Pid); err != nil {
		// The process was just killed, so the errors don't matter.
		_, _ = cmd.Process.Kill(), cmd.Wait()
	}
	return err
}

// await waits for the end of a run and records it.
func (n *Node) await(cmd *exec.Cmd, done chan struct{}) {
	err := cmd.Wait()
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.wanted && n.ended == nil {
		if err == nil {
			err = errors.New("exit status 0")
		}
		n.ended = &endedError{n.Name, err, logTail(n.log)}
	}
	n.wanted = false
	close(done)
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
	if n.run == nil || !n.running() {
		return 0
	}
	return n.run.Process.Pid
}

// running reports whether the process runs. The caller holds the lock.
func (n *Node) running() bool {
	select {
	case <-n.done:
		return false
	default:
		return true
	}
}

// signal sends a signal to the process if it runs. final: the process is expected to end.
func (n *Node) signal(s syscall.Signal, final bool) (done <-chan struct{}, sent bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.run == nil || !n.running() {
		return nil, false
	}
	if final {
		n.wanted = false
	}
	// An error means that the process has just ended by itself. await records that.
	return n.done, n.run.Process.Signal(s) == nil
}

// Stop asks the process to end, and kills it if it takes too long.
func (n *Node) Stop() { n.end(syscall.SIGTERM) }

// end is like Stop, with a given signal.
func (n *Node) end(ask syscall.Signal) {
	done, _ := n.signal(ask, true)
	if done == nil {
		return
	}
	n.signal(syscall.SIGCONT, true)
	timer := time.NewTimer(stopTime)
	defer timer.Stop()
	select {
	case <-done:
		return
	case <-timer.C:
	}
	// A process that doesn't stop writes the stacks of all goroutines to its log, to show why.
	n.signal(syscall.SIGQUIT, true)
	timer.Reset(quitTime)
	select {
	case <-done:
	case <-timer.C:
		n.signal(syscall.SIGKILL, true)
		<-done
	}
}

// fault returns an error if the node ever ended by itself.
func (n *Node) fault() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.ended
}

// logTail returns the end of a log. It ignores errors, because the result only supplements another
// error.
func logTail(path string) string {
	f, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer f.Close()
	if info, err := f.Stat(); err == nil && info.Size() > tailBytes {
		if _, err := f.Seek(-tailBytes, io.SeekEnd); err != nil {
			return ""
		}
	}
	text, err := io.ReadAll(io.LimitReader(f, tailBytes))
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(text))
}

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
	if !n.run.ProcessState.Success() {
		return fmt.Errorf("%s was asked to stop, and ended with %v; the end of its log:\n%s", n.Name, n.run.ProcessState, logTail(n.log))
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
	n.wanted = !may && n.run != nil && n.running()
}

// SetClock sets the difference between a node's clock and the machine's, if the node runs.
func (n *Node) SetClock(ahead time.Duration) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.run == nil || !n.running() {
		return nil
	}
	return n.clock.Set(ahead)
}
