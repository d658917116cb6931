package dev

import (
	"fmt"
	"math"
	"os"
	"syscall"

	"golang.org/x/sys/windows"
)

// lockFile takes a lock that ends with this process, or fails at once. It locks a byte far beyond
// the end, because other processes can't read locked bytes.
func lockFile(path string) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	const now = windows.LOCKFILE_EXCLUSIVE_LOCK | windows.LOCKFILE_FAIL_IMMEDIATELY
	if err := windows.LockFileEx(windows.Handle(f.Fd()), now, 0, 1, 0, &windows.Overlapped{OffsetHigh: math.MaxInt32}); err != nil {
		f.Close()
		return nil, fmt.Errorf("locking %s: %w", path, err)
	}
	return f, nil
}

// askToEnd kills the process, because Windows has no SIGTERM. Acknowledged transactions are safe.
func askToEnd(p *os.Process) { _ = p.Kill() }

// childAttributes makes a console's Ctrl-C reach only dev.
func childAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{CreationFlags: windows.CREATE_NEW_PROCESS_GROUP}
}

// keepDescriptors has nothing to do: children inherit only what they are given.
func keepDescriptors() error { return nil }
