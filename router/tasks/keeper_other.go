//go:build !unix

package tasks

import (
	"os"
	"syscall"
)

// Without process groups, a keeper can kill only the command and not its children.

func keeperAttributes() *syscall.SysProcAttr { return nil }
func keptAttributes() *syscall.SysProcAttr   { return nil }
func discardSignals()                        {}

func terminateGroup(pid int) { killGroup(pid) }

func killGroup(pid int) {
	if p, err := os.FindProcess(pid); err == nil {
		_ = p.Kill()
	}
}
