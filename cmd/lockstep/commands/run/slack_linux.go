package run

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// The timer slack is how much later than asked the kernel may end a thread's sleep.
const (
	defaultSlack = 50 * time.Microsecond
	// nodeSlack is about the precision of Go's timers. Its odd value tells it from an operator's choice.
	nodeSlack = time.Millisecond - 1
)

// fewestSignals is far below the usual limit of pending signals. Go sends one to each thread to change
// its slack, and would wait forever for one that the kernel has refused.
const fewestSignals = 1024

// relaxTimers makes the monitor of Go's scheduler sleep longer. Each sync of the log wakes that
// thread, and it then polls every 20 µs. On two busy cores, that interrupts the work all the time.
// With more cores it can run beside the work. With one, all work waits for it during a system call.
func relaxTimers(cores, used int) {
	if cores == 2 && used == 2 {
		replaceSlack(defaultSlack, nodeSlack)
	}
}

// restoreTimers undoes what a process has inherited from relaxTimers.
func restoreTimers() { replaceSlack(nodeSlack, defaultSlack) }

// replaceSlack leaves any other slack than from alone. It has no effect with cgo, which only costs speed.
func replaceSlack(from, to time.Duration) {
	var signals unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_SIGPENDING, &signals) != nil || signals.Cur < fewestSignals {
		return
	}
	if slack, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0); err == nil && time.Duration(slack) == from {
		_, _, _ = syscall.AllThreadsSyscall(unix.SYS_PRCTL, unix.PR_SET_TIMERSLACK, uintptr(to), 0)
	}
}
