package child

import (
	"os/exec"

	"lockstep/txlog/system"
)

// Start starts a child that a console's Ctrl-C doesn't reach, and that ends when its parent dies.
func Start(cmd *exec.Cmd) error { return system.StartFamily(cmd) }

// AskToEnd asks the process to exit cleanly.
func (p *Process) AskToEnd() { system.AskFamily(p.Pid) }

// release frees what Start took, after the child has ended.
func (p *Process) release() { system.KillFamily(p.Pid) }
