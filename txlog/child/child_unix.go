//go:build unix

package child

import (
	"cmp"
	"os/exec"
	"syscall"
)

// Start starts a child, and ties it to this process as far as the system allows.
func Start(cmd *exec.Cmd) error {
	cmd.SysProcAttr = cmp.Or(cmd.SysProcAttr, &syscall.SysProcAttr{})
	tie(cmd.SysProcAttr)
	return cmd.Start()
}

// AskToEnd asks the process to exit cleanly, and resumes it if it is paused. An error means that it
// has just exited.
func (p *Process) AskToEnd() {
	_ = p.Signal(syscall.SIGTERM)
	_ = p.Signal(syscall.SIGCONT)
}

// release has nothing to free after a child has ended.
func (p *Process) release() {}
