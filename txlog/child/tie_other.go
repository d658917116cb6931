//go:build unix && !linux

package child

import "syscall"

// tie leaves a child in its parent's process group. On these systems it outlives a killed parent,
// so Ctrl-C should still reach it.
func tie(*syscall.SysProcAttr) {}
