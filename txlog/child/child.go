package child

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"time"
)

// Launcher starts all children from one thread that outlives them. The kernel kills a child when
// its parent dies (PDEATHSIG), and "parent" means the thread that started it.
type Launcher chan func()

// NewLauncher starts the thread.
func NewLauncher() Launcher {
	l := make(Launcher)
	go func() {
		runtime.LockOSThread() // never unlocked, so the thread ends with the loop
		for job := range l {
			job()
		}
	}()
	return l
}

// Do runs a job on the thread.
func (l Launcher) Do(job func() error) error {
	result := make(chan error)
	l <- func() { result <- job() }
	return <-result
}

// Close ends the thread. The children must have ended.
func (l Launcher) Close() { close(l) }

// Process is one run of a child.
type Process struct {
	*os.Process
	Began time.Time
	Done  chan struct{} // closed when it has ended

	// These are set before Done is closed.
	State   string // how it ended, such as "exit status 1"
	Success bool

	logPath string
	logFrom int64 // size of the log when it began
}

// Launch starts a child whose output goes to the end of a log file. start runs on the thread. It
// is Start, or a function that calls Start.
func (l Launcher) Launch(cmd *exec.Cmd, logPath string, start func(*exec.Cmd) error) (*Process, error) {
	log, err := os.OpenFile(logPath, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, fmt.Errorf("opening its log: %w", err)
	}
	defer log.Close()
	cmd.Stdout, cmd.Stderr = log, log
	p := &Process{Began: time.Now(), Done: make(chan struct{}), logPath: logPath}
	if info, err := log.Stat(); err == nil {
		p.logFrom = info.Size()
	}
	if err := l.Do(func() error { return start(cmd) }); err != nil {
		return nil, err
	}
	p.Process = cmd.Process
	go func() {
		defer close(p.Done)
		err := cmd.Wait()
		p.release()
		p.State, p.Success = cmd.ProcessState.String(), err == nil
		if err != nil && !errors.As(err, new(*exec.ExitError)) {
			p.State = err.Error()
		}
	}()
	return p, nil
}

// Ended reports whether the process has ended.
func (p *Process) Ended() bool {
	select {
	case <-p.Done:
		return true
	default:
		return false
	}
}

// EndsWithin waits for the end of the process, and reports whether it came in time.
func (p *Process) EndsWithin(limit time.Duration) bool {
	select {
	case <-p.Done:
		return true
	case <-time.After(limit):
		return false
	}
}

// LogTail returns the last bytes that this run has logged. It ignores errors, because the result
// only supplements another error.
func (p *Process) LogTail(bytes int64) string {
	f, err := os.Open(p.logPath)
	if err != nil {
		return ""
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return ""
	}
	text := make([]byte, bytes)
	n, _ := f.ReadAt(text, max(p.logFrom, info.Size()-bytes))
	return string(text[:n])
}
