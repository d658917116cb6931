//go:build unix && !linux

package tasks

import (
	"os/exec"
	"syscall"
)

// anyChild is a flag that only Linux needs.
const anyChild = 0

func startTree(cmd *exec.Cmd) (*tree, error) {
	t := &tree{groupOnly: true}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	return t, t.start(cmd)
}

func (t *tree) signal(s syscall.Signal) { t.signalGroup(s) }

// killMarked needs Linux's /proc.
func killMarked(string) {}
