package dev

import (
	"fmt"
	"os"
	"strconv"
	"syscall"
)

// childAttributes gives a child its own process group, so that Ctrl-C only reaches dev, and makes
// the kernel kill it when dev dies.
func childAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}

// keepDescriptors prevents children from inheriting the descriptors that this process inherited.
func keepDescriptors() error {
	entries, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		return fmt.Errorf("listing the open descriptors: %w", err)
	}
	for _, e := range entries {
		if fd, err := strconv.Atoi(e.Name()); err == nil && fd > 2 {
			syscall.CloseOnExec(fd)
		}
	}
	return nil
}
