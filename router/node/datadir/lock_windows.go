package datadir

import (
	"os"

	"golang.org/x/sys/windows"
)

// tryLock locks a file until this process ends, or fails at once.
func tryLock(f *os.File) error {
	const now = windows.LOCKFILE_EXCLUSIVE_LOCK | windows.LOCKFILE_FAIL_IMMEDIATELY
	return windows.LockFileEx(windows.Handle(f.Fd()), now, 0, 1, 0, &windows.Overlapped{})
}
