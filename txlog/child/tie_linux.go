package child

import "syscall"

// tie gives a child its own process group, so that Ctrl-C reaches only the parent, and makes the
// kernel kill it when the parent dies.
func tie(a *syscall.SysProcAttr) { a.Setpgid, a.Pdeathsig = true, syscall.SIGKILL }
